package schema

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/self"
)

// source is what the declarations of a package say beyond their types.
type source struct {
	comments map[string]string // by "Type" and "Type.Field"
	keys     map[string]string // in YAML, by "Type.Field" and by "Field"
	// values are the constants of a string type, by "Type", and those of a block with the comment "The values of
	// Type.Field.", by "Type.Field".
	values map[string][]string
}

var valuesOf = lazy.Compile(`^The values of (\w+\.\w+)\.\s`)

// readSource reads a package of Capsize. For any other package the result is empty.
func readSource(importPath string) *source {
	s := &source{comments: make(map[string]string), keys: make(map[string]string), values: make(map[string][]string)}
	dir, ours := strings.CutPrefix(importPath, self.Module+"/")
	if !ours {
		return s
	}
	names, _ := fs.Glob(capsize.Source, dir+"/*.go") // the pattern is valid
	for _, name := range names {
		text, _ := capsize.Source.ReadFile(name) // it is embedded
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			continue // not a part of this build
		}
		for _, declaration := range file.Decls {
			if block, ok := declaration.(*ast.GenDecl); ok {
				s.add(block)
			}
		}
	}
	return s
}

func (s *source) add(block *ast.GenDecl) {
	for _, spec := range block.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			s.comments[spec.Name.Name] = oneLine(block.Doc.Text())
			if fields, ok := spec.Type.(*ast.StructType); ok {
				s.addFields(spec.Name.Name, fields.Fields.List)
			}
		case *ast.ValueSpec:
			owner := ""
			if match := valuesOf.FindStringSubmatch(block.Doc.Text()); match != nil {
				owner = match[1]
			} else if kind, ok := spec.Type.(*ast.Ident); ok {
				owner = kind.Name
			}
			for _, value := range spec.Values {
				if literal, ok := value.(*ast.BasicLit); ok && block.Tok == token.CONST && literal.Kind == token.STRING {
					text, _ := strconv.Unquote(literal.Value) // the parser has accepted it
					s.values[owner] = append(s.values[owner], text)
				}
			}
		}
	}
	delete(s.values, "") // constants without a type
}

func (s *source) addFields(owner string, fields []*ast.Field) {
	previous := ""
	for _, field := range fields {
		comment := oneLine(cmp.Or(field.Doc.Text(), field.Comment.Text()))
		for _, name := range field.Names {
			if comment == "" && slices.Contains(word.FindAllString(previous, maxSubjects), name.Name) {
				comment = previous // as in "Low and High bound it."
			}
			s.comments[owner+"."+name.Name] = comment
			if key := keyOf(field); key != "" {
				s.keys[owner+"."+name.Name] = key
				s.keys[name.Name] = key
			}
		}
		previous = comment
	}
}

// maxSubjects is the number of words at the beginning of a comment among which it names its fields.
const maxSubjects = 4

// keyOf returns the key in the tag of a field, if it has one.
func keyOf(field *ast.Field) string {
	if field.Tag == nil {
		return ""
	}
	key, _, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("yaml"), ",")
	return strings.TrimPrefix(key, "-")
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
