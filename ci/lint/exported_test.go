package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// isPublic reports whether a package may export names that nothing else in this module uses. Users import the packages
// outside of internal, and the callers of package machines are compiled into Raft libraries.
func isPublic(dir string) bool {
	return !within(dir, "internal") && !within(dir, "ci") || dir == "internal/run/checks/machines"
}

// A function or type that no other package uses is not exported. Constants and errors complete those that are used.
func TestExportedNamesAreUsedElsewhere(t *testing.T) {
	for _, name := range unused(goFiles(t, true)) {
		t.Errorf("%s is used in no other package: do not export it", name)
	}
}

func TestAnExportedNameWithoutAUseIsFound(t *testing.T) {
	files := make(map[string]*ast.File)
	for path, text := range map[string]string{
		"internal/a/a.go":      "package a; type Shown struct{ Part }; type Part int; type Idle int; func New() Shown; func Lone() {}",
		"internal/a/a_test.go": "package a; func use() { Lone() }",
		"internal/b/b.go":      `package b; import "` + module + `internal/a"; var _ = a.New()`,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files[path] = file
	}
	if names := unused(files); !slices.Equal(names, []string{"internal/a.Idle", "internal/a.Lone"}) {
		t.Errorf("found %v", names)
	}
}

// unused returns the exported functions and types that no other package uses, nor the declaration of one that is used.
func unused(files map[string]*ast.File) []string {
	declared := make(map[string][]ast.Node) // what a name shows to others, by directory and name
	used := make(map[string]bool)
	for file, tree := range files {
		dir, dirs := path.Dir(file), importedDirs(tree)
		if !strings.HasSuffix(file, "_test.go") && tree.Name.Name != "main" && !isPublic(dir) {
			for _, declaration := range tree.Decls {
				declare(declaration, func(name string, shows ast.Node) {
					declared[dir+"."+name] = append(declared[dir+"."+name], shows)
				})
			}
		}
		ast.Inspect(tree, func(node ast.Node) bool {
			if selector, ok := node.(*ast.SelectorExpr); ok {
				if pkg, ok := selector.X.(*ast.Ident); ok && dirs[pkg.Name] != "" {
					used[dirs[pkg.Name]+"."+selector.Sel.Name] = true
				}
			}
			return true
		})
	}
	for before := -1; before < len(used); {
		before = len(used)
		for key, shown := range declared {
			dir, _, _ := strings.Cut(key, ".")
			for _, node := range shown {
				ast.Inspect(node, func(node ast.Node) bool {
					if name, ok := node.(*ast.Ident); ok && used[key] {
						used[dir+"."+name.Name] = true
					}
					return used[key]
				})
			}
		}
	}
	var names []string
	for _, key := range slices.Sorted(maps.Keys(declared)) {
		if _, name, _ := strings.Cut(key, "."); !used[key] && ast.IsExported(name) {
			names = append(names, key)
		}
	}
	return names
}

// declare calls each with the functions and types of a declaration, and what they show to others. A type also shows the
// signatures of its methods.
func declare(declaration ast.Decl, each func(name string, shows ast.Node)) {
	switch declaration := declaration.(type) {
	case *ast.FuncDecl:
		if declaration.Recv == nil {
			each(declaration.Name.Name, declaration.Type)
		} else if name := receiver(declaration); name != "" {
			each(name, declaration.Type)
		}
	case *ast.GenDecl:
		for _, spec := range declaration.Specs {
			if spec, ok := spec.(*ast.TypeSpec); ok {
				each(spec.Name.Name, spec.Type)
			}
		}
	}
}

// receiver returns the name of a method's type.
func receiver(method *ast.FuncDecl) string {
	kind := method.Recv.List[0].Type
	if star, ok := kind.(*ast.StarExpr); ok {
		kind = star.X
	}
	name, ok := kind.(*ast.Ident)
	if !ok {
		return "" // generic
	}
	return name.Name
}
