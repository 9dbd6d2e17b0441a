package lint

import (
	"go/ast"
	"go/types"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A guess needs a row only if a control can settle it, which the source does not show.
var groundOfConstructor = map[string]string{
	"grounds.ByFact": "fact", "grounds.ByStatement": "statement", "grounds.ByControl": "control",
}

func TestTheArchitectureListsEveryExcuseThatKeepsARunValid(t *testing.T) {
	text, err := os.ReadFile("../../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## How a bug can end as valid\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := strings.Split(section, "\n| ")
	for path, file := range goFiles(t, false) {
		ast.Inspect(file, func(node ast.Node) bool {
			call, isCall := node.(*ast.CallExpr)
			if !isCall || groundOfConstructor[types.ExprString(call.Fun)] == "" {
				return true
			}
			ground := groundOfConstructor[types.ExprString(call.Fun)]
			literal, isLiteral := call.Args[0].(*ast.BasicLit)
			if !isLiteral {
				t.Errorf("%s: the name of an excuse must be a string literal", path)
				return true
			}
			name, _ := strconv.Unquote(literal.Value)
			isListed := slices.ContainsFunc(rows, func(row string) bool {
				cells := strings.Split(row, " | ")
				return len(cells) > 3 && strings.Contains(cells[0], "`"+name+"`") && strings.Contains(cells[2], ground)
			})
			if !isListed {
				t.Errorf("%s: ARCHITECTURE.md needs a row for the excuse `%s` with the ground %q", path, name, ground)
			}
			return true
		})
	}
}
