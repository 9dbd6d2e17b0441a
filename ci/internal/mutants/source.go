package mutants

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// source is a parsed file of the node.
type source struct {
	text  []byte
	files *token.FileSet
	file  *ast.File
}

func parseSource(name string, text []byte) (*source, error) {
	s := &source{text: text, files: token.NewFileSet()}
	var err error
	if s.file, err = parser.ParseFile(s.files, name, text, parser.SkipObjectResolution); err != nil {
		return nil, fmt.Errorf("parse the patched file: %w", err)
	}
	return s, nil
}

func (s *source) offset(at token.Pos) int { return s.files.Position(at).Offset }

func (s *source) between(from, to token.Pos) string {
	return string(s.text[s.offset(from):s.offset(to)])
}

func (s *source) of(node ast.Node) string { return s.between(node.Pos(), node.End()) }

// declarations returns all but the imports, by a name that is unique in the package.
func (s *source) declarations() map[string]ast.Decl {
	found := make(map[string]ast.Decl)
	for _, declaration := range s.file.Decls {
		if name := s.nameOf(declaration); name != "" {
			found[name] = declaration
		}
	}
	return found
}

func (s *source) nameOf(declaration ast.Decl) string {
	switch d := declaration.(type) {
	case *ast.FuncDecl:
		if d.Recv == nil && d.Name.Name == "init" {
			return s.of(d) // a package can have several
		}
		return s.receiver(d) + d.Name.Name
	case *ast.GenDecl:
		var names []string
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
		if list := strings.Join(names, " "); strings.Trim(list, "_ ") != "" {
			return list
		}
		if d.Tok != token.IMPORT {
			return s.of(d)
		}
	}
	return ""
}

// receiver returns the name of a method's type, with a dot; for a function it is empty.
func (s *source) receiver(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimLeft(s.of(f.Recv.List[0].Type), "*"), "[")
	return name + "."
}

// imports returns the lines that import packages.
func (s *source) imports() []string {
	return lists.Map(s.file.Imports, func(spec *ast.ImportSpec) string { return "import " + s.of(spec) })
}

// signature is the type of a function, with names for all parameters.
type signature struct {
	receiver   string // "(self T)"; empty for a function
	generic    string // "[K comparable]"
	parameters string
	results    string
	call       string // "self.%s(p0, p1...)" with the name left open
}

func (s *source) signature(f *ast.FuncDecl) signature {
	var sig signature
	target, arguments := "%s", []string(nil)
	if f.Recv != nil {
		sig.receiver, target = "(self "+s.of(f.Recv.List[0].Type)+") ", "self.%s"
	}
	if f.Type.TypeParams != nil {
		sig.generic = s.of(f.Type.TypeParams)
		var names []string
		for _, field := range f.Type.TypeParams.List {
			for _, name := range field.Names {
				names = append(names, name.Name)
			}
		}
		target += "[" + strings.Join(names, ", ") + "]"
	}
	var parameters []string
	for _, field := range f.Type.Params.List {
		for range max(1, len(field.Names)) {
			name := fmt.Sprintf("p%d", len(parameters))
			parameters = append(parameters, name+" "+s.of(field.Type))
			if _, variadic := field.Type.(*ast.Ellipsis); variadic {
				name += "..."
			}
			arguments = append(arguments, name)
		}
	}
	sig.parameters = strings.Join(parameters, ", ")
	sig.call = target + "(" + strings.Join(arguments, ", ") + ")"
	if f.Type.Results != nil {
		var results []string
		for _, field := range f.Type.Results.List {
			for range max(1, len(field.Names)) {
				results = append(results, s.of(field.Type))
			}
		}
		sig.results = " (" + strings.Join(results, ", ") + ")"
	}
	return sig
}

// renamed returns the text of a function under another name.
func (s *source) renamed(f *ast.FuncDecl, name string) string {
	return s.between(f.Pos(), f.Name.Pos()) + name + s.between(f.Name.End(), f.End())
}

// line returns a directive by which the compiler and stack traces name the mutant.
func (s *source) line(mutant string, node ast.Node) string {
	return fmt.Sprintf("//line %s.patch:%d\n", mutant, s.files.Position(node.Pos()).Line)
}

// fields returns the fields of a struct; nil for every other declaration.
func (s *source) fields(declaration ast.Decl) (*ast.StructType, []string) {
	general, ok := declaration.(*ast.GenDecl)
	if !ok || general.Tok != token.TYPE || len(general.Specs) != 1 {
		return nil, nil
	}
	structure, ok := general.Specs[0].(*ast.TypeSpec).Type.(*ast.StructType)
	if !ok {
		return nil, nil
	}
	fields := make([]string, 0, len(structure.Fields.List))
	for _, field := range structure.Fields.List {
		fields = append(fields, string(bytes.Join(bytes.Fields([]byte(s.of(field))), []byte(" "))))
	}
	return structure, fields
}
