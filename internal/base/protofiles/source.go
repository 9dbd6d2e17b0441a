package protofiles

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// compile returns the descriptors of .proto files and of their imports.
func (l *loader) compile(names []string) (descriptors []*descriptorpb.FileDescriptorProto, err error) {
	c := compilation{loader: l, parsed: make(map[string]parser.Result), missing: make(map[string]bool)}
	for _, name := range names {
		if err := c.add(name, nil); err != nil {
			return nil, err
		}
	}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(c), MaxParallelism: 1}
	files, err := compiler.Compile(context.Background(), slices.Sorted(maps.Keys(c.parsed))...)
	if err != nil && len(c.missing) > 0 {
		missing := slices.Sorted(maps.Keys(c.missing))
		err = fmt.Errorf("%w; these imports were not found, so proto-paths may lack their directory: %.300s", err,
			strings.Join(missing, ", "))
		return nil, missingImports{err, missing}
	}
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		descriptors = append(descriptors, protodesc.ToFileDescriptorProto(file))
	}
	return descriptors, nil
}

// compilation holds the parsed files and the imports that were not found, both by their names.
type compilation struct {
	*loader
	parsed  map[string]parser.Result
	missing map[string]bool
}

// FindFileByPath implements [protocompile.Resolver]. A missing import counts as an empty file.
func (c compilation) FindFileByPath(name string) (protocompile.SearchResult, error) {
	switch {
	case c.parsed[name] != nil:
		return protocompile.SearchResult{ParseResult: c.parsed[name]}, nil
	case c.missing[name]:
		return protocompile.SearchResult{Source: strings.NewReader("")}, nil
	}
	return protocompile.SearchResult{}, fs.ErrNotExist
}

// add parses a file and its imports. importers is the chain of files that has led to it, which MaxFiles bounds.
func (c compilation) add(name string, importers []string) error {
	chain := append(slices.Clip(importers), name)
	if first := slices.Index(importers, name); first >= 0 {
		return fmt.Errorf("the imports form a cycle: %s", strings.Join(chain[first:], " imports "))
	}
	if c.parsed[name] != nil {
		return nil
	}
	text, err := c.read(name)
	if err != nil {
		return err
	}
	c.parsed[name], err = parse(name, text)
	if err != nil {
		return err
	}
	imports := c.parsed[name].FileDescriptorProto().GetDependency()
	for i, imported := range imports {
		if len(c.parsed)+len(c.missing) > MaxFiles {
			return fmt.Errorf("%s: %w", name, errTooManyFiles)
		}
		if IsStandard(imported) {
			continue
		}
		found := c.findImport(imported, name)
		if found == "" {
			c.missing[imported] = true
			continue
		}
		imports[i] = found
		if err := c.add(found, chain); err != nil {
			return err
		}
	}
	return nil
}

// findImport returns the name of the file that an import refers to, or "" if there is none.
func (c compilation) findImport(imported, importer string) (name string) {
	dirs := slices.Clone(c.importPaths)
	for path := c.pathOf(importer); path != filepath.Dir(path); path = filepath.Dir(path) {
		dirs = append(dirs, filepath.Dir(path))
	}
	for _, dir := range append(dirs, c.dir) {
		path := filepath.Join(c.pathOf(dir), imported)
		if _, err := os.Stat(path); err != nil {
			continue
		}
		name = c.nameOf(path)
		if name != importer { // With import "types.proto", v2/types.proto probably means a file further up.
			break
		}
	}
	return name
}

func parse(name string, data []byte) (result parser.Result, err error) {
	text, err := usertext.Decode(data)
	if err == nil {
		err = usertext.Check(bytes.ToValidUTF8(text, nil)) // Like protoc, the parser accepts any encoding in a comment.
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if isNestedTooDeeply(text) {
		return nil, fmt.Errorf("%s has more than %d levels of brackets, which is the limit", name, MaxDepth)
	}
	if edition := editionLine.FindSubmatch(text); edition != nil && string(edition[1]) > latestEdition {
		return nil, fmt.Errorf("%s has the edition %s, but source files can be read only up to the edition %s: list a "+
			"descriptor set from protoc --include_imports --descriptor_set_out under protos, or remove that key if the "+
			"server has reflection", name, edition[1], latestEdition)
	}
	handler := reporter.NewHandler(nil)
	defer func() {
		// The parser panics when it continues after some syntax errors, such as a missing semicolon after "extensions".
		if problem := recover(); problem != nil {
			err = cmp.Or(handler.Error(), fmt.Errorf("%s: syntax error: %v", name, problem))
		}
	}()
	tree, err := parser.Parse(name, bytes.NewReader(text), handler)
	if err != nil {
		return nil, err
	}
	// The validation builds every full name, so their lengths are checked before it.
	result, err = parser.ResultFromAST(tree, false, handler)
	if err != nil {
		return nil, err
	}
	if err := checkNames(result.FileDescriptorProto()); err != nil {
		return nil, err
	}
	result, err = parser.ResultFromAST(tree, true, handler)
	if err != nil {
		return nil, err
	}
	dropCustomOptions(result.FileDescriptorProto().ProtoReflect())
	return result, nil
}

// latestEdition is the last edition that the parser knows.
const latestEdition = "2023"

// editionLine matches the first statement of a file if that states an edition, which is its group.
var editionLine = lazy.Compile(`^(?:\s|//.*\n|/\*(?s:.*?)\*/)*edition\s*=\s*["'](\d{4})["']`)

var commentOrString = lazy.Compile(`//.*|/\*(?s:.*?)(?:\*/|\z)|"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?`)

// isNestedTooDeeply protects the parser, whose time and stack grow with the nesting.
func isNestedTooDeeply(text []byte) bool {
	depth := 0
	for _, r := range commentOrString.ReplaceAllString(string(text), "") {
		switch r {
		case '{', '[', '<':
			depth++
		case '}', ']', '>':
			depth = max(depth-1, 0)
		}
		if depth > MaxDepth {
			return true
		}
	}
	return false
}

// dropCustomOptions removes options such as (google.api.http) from a parsed declaration and from those within it. They
// do not change how a message is encoded, and the files that declare them are often missing.
func dropCustomOptions(declaration protoreflect.Message) {
	for field, value := range declaration.Range {
		switch {
		case field.Message() == nil:
		case field.IsList():
			dropCustomOptionsOfList(value.List())
		default:
			dropCustomOptions(value.Message())
		}
	}
}

func dropCustomOptionsOfList(list protoreflect.List) {
	isExtension := (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension
	kept := 0
	for i := range list.Len() {
		element := list.Get(i)
		option, isOption := element.Message().Interface().(*descriptorpb.UninterpretedOption)
		if isOption && slices.ContainsFunc(option.GetName(), isExtension) {
			continue
		}
		dropCustomOptions(element.Message())
		list.Set(kept, element)
		kept++
	}
	list.Truncate(kept)
}
