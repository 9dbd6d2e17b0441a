package schema

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/self"
)

// source is what the declarations of a package say beyond their types.
type source struct {
	comments map[string]string // by "Type" and "Type.Field"
	// values are the constants of a string type, by "Type", and those of a block with the comment "The values of
	// Type.Field.", by "Type.Field".
	values map[string][]string
}

var valuesOf = lazy.Compile(`^The values of (\w+\.\w+)\.\s`)

// readSource reads a package of Capsize. For any other package the result is empty.
func readSource(importPath string) *source {
	s := &source{comments: make(map[string]string), values: make(map[string][]string)}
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
				for _, field := range fields.Fields.List {
					for _, name := range field.Names {
						s.comments[spec.Name.Name+"."+name.Name] = oneLine(cmp.Or(field.Doc.Text(), field.Comment.Text()))
					}
				}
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

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
