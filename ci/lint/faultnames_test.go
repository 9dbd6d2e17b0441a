package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"

	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog" // It registers the faults.
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// faultDispatch is the file in which the simulators get from the name of a fault to its implementation.
const faultDispatch = "internal/simulation/faults/implementations.go"

// Code that compares names overlooks a new fault with the same property, so the property belongs in its description.
func TestFaultsAreAskedForTheirPropertiesInsteadOfTheirNames(t *testing.T) {
	for name, file := range goFiles(t, false) {
		found := comparedFaultNames(file)
		if name != faultDispatch && len(found) > 0 {
			t.Errorf("%s compares the name of a fault with %q; want a property in schedule.About or histories.FaultEffect",
				name, found)
		}
		if name == faultDispatch && len(slices.Compact(slices.Sorted(slices.Values(found)))) < len(found) {
			t.Errorf("%s compares the name of a fault with %q; want each name only once", name, found)
		}
	}
}

func TestOnlyComparisonsOfFaultNamesAreFound(t *testing.T) {
	for statement, want := range map[string][]string{
		`_ = step.Fault == "kill"`:                           {"kill"},
		`_ = "pause" != e.Fault.Name`:                        {"pause"},
		`switch f.Kind { case "disk", "file": }`:             {"disk", "file"},
		`_ = op.F == "transfer"`:                             nil,
		`_ = step.Fault == ""`:                               nil,
		`_ = run.Faults.Of(e.Fault.Name).SlowsStorage == ok`: nil,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() { "+statement+" }", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := comparedFaultNames(file); !slices.Equal(got, want) {
			t.Errorf("%s compares with %q, want %q", statement, got, want)
		}
	}
}

// faultNameExpression matches the usual ways to get at the name of a fault, because the files are not type-checked.
var faultNameExpression = regexp.MustCompile(`([fF]ault|([fF]ault|about|About\(\)|\bf)\.(Name|Kind))$`)

// comparedFaultNames returns the names of registered faults with which a file compares the name of some fault.
func comparedFaultNames(file *ast.File) (names []string) {
	note := func(subject, value ast.Expr) {
		literal, isLiteral := value.(*ast.BasicLit)
		if !isLiteral || subject == nil || !faultNameExpression.MatchString(types.ExprString(subject)) {
			return
		}
		name := strings.Trim(literal.Value, "\"`")
		if _, isFault := schedule.Named(name); isFault {
			names = append(names, name)
		}
	}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				note(n.X, n.Y)
				note(n.Y, n.X)
			}
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, value := range clause.(*ast.CaseClause).List {
					note(n.Tag, value)
				}
			}
		}
	}
	return names
}
