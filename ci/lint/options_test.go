package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// notSet are the options that no program sets, by directory, type and field.
var notSet = map[string]bool{
	// Small values let tests reach limits quickly.
	"raftnode/disk.Options.SegmentBytes":                 true,
	"raftnode/disk.Options.AllocateBytes":                true,
	"internal/systems/raftnode.Options.Tick":             true,
	"internal/checkers/invariants.Options.LivenessBound": true,
	// Only the stored runs of the former simulator have one clock for all nodes.
	"internal/checkers/invariants.Options.OneClock": true,
	// Tests compare the core with etcd-raft, which has these options.
	"raftnode/raft.Config.Applied":                     true,
	"raftnode/raft.Config.DisableProposalForwarding":   true,
	"raftnode/raft.Config.DisableConfChangeValidation": true,
}

// An option that no code sets cannot be reached by a flag, and its other values are untested in practice.
func TestEveryOptionIsSetSomewhere(t *testing.T) {
	options := make(map[string][]string) // fields, by directory and type
	set := make(map[string]bool)         // by directory, type and field
	assigned := make(map[string]bool)    // by directory and field, of any type; also by address, as for flags
	files := goFiles(t, false)
	for name, file := range files {
		for _, declaration := range file.Decls {
			general, ok := declaration.(*ast.GenDecl)
			if !ok {
				continue
			}
			for _, spec := range general.Specs {
				if kind, ok := spec.(*ast.TypeSpec); ok && isOptions(kind.Name) {
					key := path.Dir(name) + "." + kind.Name.Name
					options[key] = fieldsOf(kind.Type)
				}
			}
		}
	}
	for name, file := range files {
		dirs := importedDirs(file)
		assign := func(target ast.Expr) {
			if field, ok := target.(*ast.SelectorExpr); ok {
				assigned[path.Dir(name)+"."+field.Sel.Name] = true
				for _, dir := range dirs {
					assigned[dir+"."+field.Sel.Name] = true
				}
			}
		}
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.CompositeLit:
				key := typeKey(node.Type, path.Dir(name), dirs)
				for i, element := range node.Elts {
					if pair, keyed := element.(*ast.KeyValueExpr); keyed {
						if field, ok := pair.Key.(*ast.Ident); ok {
							set[key+"."+field.Name] = true
						}
					} else if fields := options[key]; i < len(fields) {
						set[key+"."+fields[i]] = true
					}
				}
			case *ast.AssignStmt:
				for _, target := range node.Lhs {
					assign(target)
				}
			case *ast.UnaryExpr:
				if node.Op == token.AND {
					assign(node.X)
				}
			}
			return true
		})
	}
	for key, fields := range options {
		for _, field := range fields {
			dir, _, _ := strings.Cut(key, ".")
			hasFlag := dir == "internal/plans" // cli/everyflag_test.go shows that each flag arrives.
			if !hasFlag && !set[key+"."+field] && !assigned[dir+"."+field] && !notSet[key+"."+field] {
				t.Errorf("%s.%s is never set: remove it, or add it to notSet with the reason", key, field)
			}
		}
	}
	if len(options) < 20 {
		t.Errorf("only %d types of options found", len(options))
	}
}

// goFiles parses the source without test data, by path in the repository.
func goFiles(t *testing.T, tests bool) map[string]*ast.File {
	t.Helper()
	all, err := parsedTree()
	if err != nil {
		t.Fatal(err)
	}
	files := maps.Clone(all)
	maps.DeleteFunc(files, func(name string, _ *ast.File) bool { return !tests && strings.HasSuffix(name, "_test.go") })
	return files
}

// parsedTree parses the Go files once for all tests, which must not change them.
var parsedTree = sync.OnceValues(func() (map[string]*ast.File, error) {
	files := make(map[string]*ast.File)
	err := filepath.WalkDir("../..", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), "_")): // as go does
			return fs.SkipDir
		case entry.IsDir() || !strings.HasSuffix(name, ".go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		files[strings.TrimPrefix(filepath.ToSlash(name), "../../")] = file
		return err
	})
	return files, err
})

func isOptions(name *ast.Ident) bool {
	return name.IsExported() && (strings.HasSuffix(name.Name, "Options") || strings.HasSuffix(name.Name, "Config"))
}

// fieldsOf returns the exported fields of a struct.
func fieldsOf(expression ast.Expr) []string {
	structure, ok := expression.(*ast.StructType)
	if !ok {
		return nil
	}
	var fields []string
	for _, field := range structure.Fields.List {
		for _, name := range field.Names {
			if name.IsExported() {
				fields = append(fields, name.Name)
			}
		}
	}
	return fields
}

// importedDirs returns the directories of this module that a file imports, by the names of the packages.
func importedDirs(file *ast.File) map[string]string {
	dirs := make(map[string]string)
	for _, spec := range file.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		dir, ours := strings.CutPrefix(imported, module)
		if err != nil || !ours {
			continue
		}
		name := path.Base(dir)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		dirs[name] = dir
	}
	return dirs
}

// typeKey returns directory and name of the type of a literal.
func typeKey(expression ast.Expr, dir string, dirs map[string]string) string {
	switch kind := expression.(type) {
	case *ast.Ident:
		return dir + "." + kind.Name
	case *ast.SelectorExpr:
		if pkg, ok := kind.X.(*ast.Ident); ok {
			return dirs[pkg.Name] + "." + kind.Sel.Name
		}
	}
	return ""
}
