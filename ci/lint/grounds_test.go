package lint

import (
	"go/ast"
	"go/types"
	"path"
	"strconv"
	"strings"
	"testing"
)

// A guess needs no description unless a control can settle it, which the source does not show.
var groundOfConstructor = map[string]string{
	"grounds.ByFact": "fact", "grounds.ByStatement": "statement", "grounds.ByControl": "control",
}

// tableOfExcuses is the package in which each excuse is a row with its own description.
const tableOfExcuses = "internal/checkers/excuses"

func TestAPackageOrItsFileDescribesEveryExcuseThatKeepsARunValid(t *testing.T) {
	files := goFiles(t, false)
	comments := make(map[string]string) // by directory, each on one line
	for name, file := range files {
		for _, comment := range file.Comments {
			if comment == file.Doc || strings.HasPrefix(comment.Text(), "This file ") {
				comments[path.Dir(name)] += strings.Join(strings.Fields(comment.Text()), " ")
			}
		}
	}
	for name, file := range files {
		for node := range ast.Preorder(file) {
			call, isCall := node.(*ast.CallExpr)
			if !isCall {
				continue
			}
			ground := groundOfConstructor[types.ExprString(call.Fun)]
			if ground == "" {
				continue
			}
			literal, isLiteral := call.Args[0].(*ast.BasicLit)
			if !isLiteral {
				t.Errorf("%s: the name of an excuse must be a string literal", name)
				continue
			}
			excuse, _ := strconv.Unquote(literal.Value)
			want := " " + excuse + " (" + ground + ")"
			dir := path.Dir(name)
			if dir != tableOfExcuses && !strings.Contains(comments[dir], want) {
				t.Errorf("%s: the comment of the package or the file must say what%s sets aside, and what limits that", name, want)
			}
		}
	}
}
