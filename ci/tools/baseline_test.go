package tools

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// The baseline is an archive with the declarations of each package as Go source. Unlike the history of the repository
// it is part of every copy of the source, and unlike export data it is small, readable, and independent of the versions
// of Go and its tools.

// encode returns the baseline of the importable packages, and of the internal ones whose types they use.
func encode(a api) []byte {
	sources := make(map[string]string)
	queue := slices.DeleteFunc(slices.Collect(maps.Keys(a)), isInternal)
	for ; len(queue) > 0; queue = queue[1:] {
		if path := queue[0]; a[path] != nil && sources[path] == "" {
			p := printer{pkg: a[path], imports: make(map[string]string)}
			sources[path] = p.source()
			queue = slices.AppendSeq(queue, maps.Values(p.imports))
		}
	}
	archive := txtar.Archive{Comment: []byte("The released API. This file is generated: see ../README.md.\n")}
	for _, path := range slices.Sorted(maps.Keys(sources)) {
		archive.Files = append(archive.Files, txtar.File{Name: path, Data: []byte(sources[path])})
	}
	return txtar.Format(&archive)
}

// printer writes the declarations of one package.
type printer struct {
	pkg     *types.Package
	imports map[string]string // paths, by the name under which they are imported
}

var identifier = regexp.MustCompile(`\w+`)

// source returns the exported declarations, and the unexported types that they mention.
func (p *printer) source() string {
	scope, declarations := p.pkg.Scope(), make(map[string]string)
	queue := slices.DeleteFunc(slices.Clone(scope.Names()), func(name string) bool { return !token.IsExported(name) })
	for ; len(queue) > 0; queue = queue[1:] {
		if name := queue[0]; declarations[name] == "" {
			declarations[name] = p.declaration(scope.Lookup(name))
			for _, word := range identifier.FindAllString(declarations[name], -1) {
				if _, ok := scope.Lookup(word).(*types.TypeName); ok {
					queue = append(queue, word)
				}
			}
		}
	}
	lines := []string{"package " + p.pkg.Name()}
	for _, name := range slices.Sorted(maps.Keys(p.imports)) {
		lines = append(lines, fmt.Sprintf("import %s %q", name, p.imports[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(declarations)) {
		lines = append(lines, declarations[name])
	}
	return strings.Join(lines, "\n") + "\n"
}

func (p *printer) qualifier(other *types.Package) string {
	if other == p.pkg {
		return ""
	}
	name := other.Name()
	for p.pkg.Scope().Lookup(name) != nil || p.imports[name] != "" && p.imports[name] != other.Path() {
		name += "_"
	}
	p.imports[name] = other.Path()
	return name
}

func (p *printer) text(t types.Type) string { return types.TypeString(t, p.qualifier) }

func (p *printer) declaration(object types.Object) string {
	switch object := object.(type) {
	case *types.Const:
		kind, value := " "+p.text(object.Type()), object.Val().ExactString()
		if object.Val().Kind() == constant.Float {
			value = fmt.Sprintf("%v.0 / %v", constant.Num(object.Val()), constant.Denom(object.Val()))
		}
		if kind == " untyped rune" {
			value = `'\x00' + ` + value
		}
		if strings.HasPrefix(kind, " untyped ") {
			kind = ""
		}
		return "const " + object.Name() + kind + " = " + value
	case *types.Func:
		return types.ObjectString(object, p.qualifier) + " {}"
	case *types.TypeName:
		if named, ok := object.Type().(*types.Named); ok && !object.IsAlias() {
			return "type " + p.text(named) + " " + p.definition(named.Underlying()) + p.methods(named)
		}
	}
	return types.ObjectString(object, p.qualifier)
}

// definition leaves out the unexported fields of a struct, but keeps whether the struct is comparable.
func (p *printer) definition(t types.Type) string {
	fields, ok := t.(*types.Struct)
	if !ok {
		return p.text(t)
	}
	text := "struct {\n"
	for field := range fields.Fields() {
		if field.Embedded() {
			text += "\t" + p.text(field.Type()) + "\n"
		} else if field.Exported() {
			text += "\t" + field.Name() + " " + p.text(field.Type()) + "\n"
		}
	}
	if !types.Comparable(t) {
		text += "\t_ func()\n"
	}
	return text + "}"
}

// methods returns the exported methods of a type, and those that an exported interface of its package requires.
func (p *printer) methods(named *types.Named) (text string) {
	for method := range named.Methods() {
		if method.Exported() || p.required(method) {
			signature := strings.TrimPrefix(p.text(method.Type()), "func")
			text += fmt.Sprintf("\nfunc (%s) %s%s {}", p.text(method.Signature().Recv().Type()), method.Name(), signature)
		}
	}
	return text
}

func (p *printer) required(method *types.Func) bool {
	return slices.ContainsFunc(p.pkg.Scope().Names(), func(name string) bool {
		t := p.pkg.Scope().Lookup(name).Type()
		return token.IsExported(name) && types.IsInterface(t) && types.NewMethodSet(t).Lookup(p.pkg, method.Name()) != nil
	})
}

// importer type-checks the packages of a baseline as they are imported.
type importer struct {
	fset    *token.FileSet
	files   map[string]*ast.File
	checked api
	others  api // the packages of other modules
}

func (i *importer) Import(path string) (_ *types.Package, err error) {
	if i.files[path] == nil {
		return i.others[path], nil
	}
	if i.checked[path] == nil {
		config := types.Config{Importer: i, IgnoreFuncBodies: true}
		i.checked[path], err = config.Check(path, i.fset, []*ast.File{i.files[path]}, nil)
	}
	return i.checked[path], err
}

// decode returns the API in a baseline. The packages of other modules are those that the module in dir uses now.
func decode(t *testing.T, data []byte, dir string) api {
	i := &importer{fset: token.NewFileSet(), files: make(map[string]*ast.File), checked: make(api)}
	var imported []string
	for _, source := range txtar.Parse(data).Files {
		file, err := parser.ParseFile(i.fset, source.Name, source.Data, parser.SkipObjectResolution)
		must(t, err)
		i.files[source.Name] = file
		for _, spec := range file.Imports {
			path, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
			imported = append(imported, path)
		}
	}
	if imported = slices.DeleteFunc(imported, func(path string) bool { return i.files[path] != nil }); len(imported) > 0 {
		i.others = load(t, dir, imported...)
	}
	for path := range i.files {
		_, err := i.Import(path)
		must(t, err)
	}
	return i.checked
}
