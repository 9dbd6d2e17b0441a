package main

// This file lists the packages that "ci/test changed" checks. It reads the names of the changed files, each
// followed by a zero byte, and prints the directory of each package that has such a file or imports a package with one.

import (
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"log"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

const (
	module = "github.com/capsize-raft/capsize"
	// rulesPackage tests the files that belong to no package, such as the documentation and the scripts.
	rulesPackage = "ci/lint"
)

// imports has the directories that each package and its tests import, by the directory of the package.
type imports map[string][]string

func printAffected() {
	names, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	all, err := readImports(os.DirFS("."))
	if err != nil {
		log.Fatal(err)
	}
	changed := strings.FieldsFunc(string(names), func(r rune) bool { return r == 0 })
	for _, dir := range all.affectedBy(changed) {
		fmt.Println(dir)
	}
}

// readImports parses the files itself, because go list would have to load each module with all its dependencies.
func readImports(tree fs.FS) (imports, error) {
	all := make(imports)
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isIgnored(name):
			return fs.SkipDir
		case entry.IsDir() || path.Ext(name) != ".go":
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly)
		if err != nil {
			return err
		}
		imported := all[path.Dir(name)]
		for _, spec := range file.Imports {
			if rest, isOurs := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module); isOurs {
				imported = append(imported, path.Join(".", rest))
			}
		}
		all[path.Dir(name)] = imported
		return nil
	})
	return all, err
}

// isIgnored reports whether the go command ignores a directory, or whether it has the results of runs.
func isIgnored(dir string) bool {
	name := path.Base(dir)
	isHidden := name != "." && strings.ContainsAny(name[:1], "._")
	return isHidden || name == "testdata" || dir == "runs"
}

// affectedBy returns the packages of the changed files and their direct importers. A test and its data affect no
// importer.
func (all imports) affectedBy(changed []string) []string {
	affected := make(map[string]bool)
	for _, file := range changed {
		for _, owner := range all.ownersOf(file) {
			if _, exists := all[owner]; exists {
				affected[owner] = true
			}
			if strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/") {
				continue
			}
			for dir, imported := range all {
				if slices.Contains(imported, owner) {
					affected[dir] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(affected))
}

// ownersOf returns the packages to which a file belongs, which may include one that the change has deleted.
func (all imports) ownersOf(file string) []string {
	dir := path.Dir(file)
	if name := path.Base(file); name == "go.mod" || name == "go.sum" {
		below := slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(other string) bool {
			return dir != "." && !strings.HasPrefix(other+"/", dir+"/")
		})
		if len(below) > 0 {
			return below
		}
	}
	if path.Ext(file) == ".go" && !slices.ContainsFunc(strings.Split(dir, "/"), isIgnored) {
		return []string{dir}
	}
	for ; dir != "."; dir = path.Dir(dir) {
		if _, isPackage := all[dir]; isPackage {
			return []string{dir}
		}
	}
	return []string{rulesPackage}
}
