package libraryedit

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// listedPackage is a package as go list describes it.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles, SFiles         []string
	DepOnly                 bool
}

// Rename gives a new name to each local variable, parameter, unexported function and unexported method in the packages
// of the module in dir that the patterns match. The change is harmless, so no search may fail because of it. Test files
// stay as they are, and no longer compile.
func Rename(ctx context.Context, dir string, patterns ...string) error {
	packages, err := listPackages(ctx, dir, patterns)
	if err != nil {
		return err
	}
	files := token.NewFileSet()
	imports := importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(packages[path].Export)
	})
	for _, p := range packages {
		// Assembly refers to functions and parameters by their names.
		if p.DepOnly || len(p.SFiles) > 0 {
			continue
		}
		if err := p.rename(files, imports); err != nil {
			return fmt.Errorf("rename in %s: %w", p.ImportPath, err)
		}
	}
	return nil
}

func listPackages(ctx context.Context, dir string, patterns []string) (map[string]listedPackage, error) {
	list := exec.CommandContext(ctx, "go", append([]string{"list", "-deps", "-export", "-json"}, patterns...)...)
	list.Dir = dir
	var problems strings.Builder
	list.Stderr = &problems
	output, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", list, err, &problems)
	}
	packages := make(map[string]listedPackage)
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of %s: %w", list, err)
		}
		packages[p.ImportPath] = p
	}
	return packages, nil
}

func (p listedPackage) rename(files *token.FileSet, imports types.Importer) error {
	var parsed []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		parsed = append(parsed, file)
	}
	info := &types.Info{Defs: make(map[*ast.Ident]types.Object), Uses: make(map[*ast.Ident]types.Object)}
	config := types.Config{Importer: imports}
	checked, err := config.Check(p.ImportPath, files, parsed, info)
	if err != nil {
		return err
	}
	for _, file := range parsed {
		var names []*ast.Ident
		for n := range ast.Preorder(file) {
			if id, isName := n.(*ast.Ident); isName && id != file.Name && isRenamed(id, info, checked) {
				names = append(names, id)
			}
		}
		if err := renameIn(files.File(file.FileStart), names); err != nil {
			return err
		}
	}
	return nil
}

func isRenamed(id *ast.Ident, info *types.Info, in *types.Package) bool {
	switch object := cmp.Or(info.Uses[id], info.Defs[id]).(type) {
	case nil:
		// Only the variable of a type switch has no object.
		return id.Name != "_"
	case *types.Var:
		return id.Name != "_" && !object.IsField() && object.Pkg() == in && object.Parent() != in.Scope()
	case *types.Func:
		return !object.Exported() && !slices.Contains([]string{"_", "init", "main"}, id.Name)
	}
	return false
}

// renameIn replaces names by ones that do not resemble them. Equal names stay equal, so methods still implement their
// interfaces.
func renameIn(file *token.File, names []*ast.Ident) error {
	text, err := os.ReadFile(file.Name())
	if err != nil {
		return err
	}
	slices.SortFunc(names, func(a, b *ast.Ident) int { return cmp.Compare(b.Pos(), a.Pos()) })
	for _, id := range names {
		at := file.Offset(id.Pos())
		text = slices.Replace(text, at, at+len(id.Name), fmt.Appendf(nil, "x%.4x", sha256.Sum256([]byte(id.Name)))...)
	}
	return os.WriteFile(file.Name(), text, 0o644)
}
