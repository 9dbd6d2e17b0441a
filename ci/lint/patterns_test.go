package lint

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"strings"
	"testing"
)

// Package lazy notices a wrong pattern only at its first use, which may be in a rare report.
func TestLazyPatternsCompile(t *testing.T) {
	files := goFiles(t, false)
	constants := make(map[string]map[string]ast.Expr) // by directory
	for name, file := range files {
		dir := path.Dir(name)
		if constants[dir] == nil {
			constants[dir] = make(map[string]ast.Expr)
		}
		addConstants(constants[dir], file)
	}
	for name, file := range files {
		for _, err := range wrongPatterns(file, constants[path.Dir(name)]) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAWrongOrUnknownLazyPatternIsFound(t *testing.T) {
	for pattern, want := range map[string]int{`"(a)"`: 0, `open + "a)"`: 0, `open + "a"`: 1, `"("`: 1, `other()`: 1} {
		source := `package p; const open = "("; var r = lazy.Compile(` + pattern + ")"
		file, err := parser.ParseFile(token.NewFileSet(), "p.go", source, 0)
		if err != nil {
			t.Fatal(err)
		}
		constants := make(map[string]ast.Expr)
		addConstants(constants, file)
		if got := wrongPatterns(file, constants); len(got) != want {
			t.Errorf("%s: got %v, want %d errors", pattern, got, want)
		}
	}
}

func addConstants(constants map[string]ast.Expr, file *ast.File) {
	for _, declaration := range file.Decls {
		group, ok := declaration.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}
		for _, spec := range group.Specs {
			values := spec.(*ast.ValueSpec)
			for i, value := range values.Values {
				constants[values.Names[i].Name] = value
			}
		}
	}
}

// wrongPatterns returns an error for each argument of lazy.Compile that is not a constant or does not compile.
func wrongPatterns(file *ast.File, constants map[string]ast.Expr) (problems []error) {
	for node := range ast.Preorder(file) {
		call, ok := node.(*ast.CallExpr)
		if !ok || types.ExprString(call.Fun) != "lazy.Compile" {
			continue
		}
		pattern := valueOf(call.Args[0], constants)
		if pattern.Kind() != constant.String {
			problems = append(problems, fmt.Errorf("the pattern %s is not a constant", types.ExprString(call.Args[0])))
			continue
		}
		if _, err := regexp.Compile(constant.StringVal(pattern)); err != nil {
			problems = append(problems, err)
		}
	}
	return problems
}

// valueOf evaluates literals, constants of the same package, and their sums. A word stands in for a constant of another
// package, and for the text of another pattern, which is checked on its own. Every other value is unknown.
func valueOf(expression ast.Expr, constants map[string]ast.Expr) constant.Value {
	switch e := expression.(type) {
	case *ast.BasicLit:
		return constant.MakeFromLiteral(e.Value, e.Kind, 0)
	case *ast.Ident:
		return valueOf(constants[e.Name], constants)
	case *ast.SelectorExpr:
		return constant.MakeString("word")
	case *ast.CallExpr:
		if strings.HasSuffix(types.ExprString(e), ".String()") {
			return constant.MakeString("word")
		}
	case *ast.BinaryExpr:
		return constant.BinaryOp(valueOf(e.X, constants), e.Op, valueOf(e.Y, constants))
	}
	return constant.MakeUnknown()
}
