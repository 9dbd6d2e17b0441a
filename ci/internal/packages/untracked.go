package main

// This file lists the packages whose tests may depend on something that Go's cache of results does not notice,
// so that ci/test repeats them after any edit. It reads the output of "go list -json".
//
// The cache notices the files and the variables that a test reads, but only in its own process, and only while the test
// functions run.

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"log"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// testedPackage is described by "go help list".
type testedPackage struct {
	ImportPath, Dir           string
	TestGoFiles, XTestGoFiles []string
	TestImports, XTestImports []string
}

func printUntracked() {
	paths, err := untracked(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(paths, "\n"))
}

func untracked(list io.Reader) (paths []string, err error) {
	for decoder := json.NewDecoder(list); decoder.More(); {
		var p testedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		if p.startsProcesses() || slices.ContainsFunc(slices.Concat(p.TestGoFiles, p.XTestGoFiles), p.actsEarly) {
			paths = append(paths, p.ImportPath)
		}
	}
	return paths, nil
}

// startsProcesses reports whether the tests import a package that is there to start programs.
func (p *testedPackage) startsProcesses() bool {
	return slices.ContainsFunc(slices.Concat(p.TestImports, p.XTestImports), func(imported string) bool {
		return slices.Contains([]string{"exec", "child", "proctest"}, path.Base(imported))
	})
}

// actsEarly reports whether a file may read something before the first test begins.
func (p *testedPackage) actsEarly(name string) (acts bool) {
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
	if err != nil {
		return true // go test reports the error.
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			acts = acts || node.Name.Name == "TestMain" || node.Name.Name == "init"
			return false
		case *ast.FuncLit:
			return false
		case *ast.CallExpr:
			acts = acts || mayRead(node.Fun)
		}
		return true
	})
	return acts
}

// mayRead reports whether a function that initializes a variable of a package may read a file. Any function of the
// package itself may.
func mayRead(function ast.Expr) bool {
	switch function := function.(type) {
	case *ast.Ident, *ast.FuncLit:
		return true
	case *ast.SelectorExpr:
		pkg, isNamed := function.X.(*ast.Ident)
		return isNamed && slices.Contains([]string{"os", "filepath", "files"}, pkg.Name)
	}
	return false
}
