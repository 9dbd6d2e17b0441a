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

	_ "github.com/capsize-raft/capsize/nemesis/builtin" // It registers the faults.
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// The reasons why some code may know a fault by its name.
const (
	simulatesFault = "it decides how a simulator implements one particular fault"
	wordsFault     = "it chooses the words in which a report tells of one particular fault"
	composesSteps  = "it builds a sequence of particular faults, which it names itself"
	hasNoEffects   = "its released functions get a fault without the effects of the registry"
	readsParams    = "it interprets parameters that only one particular fault has"
)

// comparersOfFaultNames has the files that compare the name of a fault with a literal, with the number of comparisons.
var comparersOfFaultNames = map[string]struct {
	count  int
	reason string
}{
	"harness/conform/members.go":          {3, composesSteps},
	"internal/deploy/emergency.go":        {1, composesSteps},
	"internal/run/story/events.go":        {1, wordsFault},
	"internal/run/timeline/changes.go":    {6, wordsFault},
	"internal/run/timeline/events.go":     {3, wordsFault},
	"internal/run/timeline/faults.go":     {2, hasNoEffects},
	"internal/run/timeline/stops.go":      {2, hasNoEffects},
	"internal/search/explore/members.go":  {3, composesSteps},
	"internal/virtual/real.go":            {1, readsParams},
	"internal/virtual/simulator/cover.go": {1, simulatesFault},
	"nemesis/schedule/schedule.go":        {1, readsParams},
	"simulation/faults/effects.go":        {10, simulatesFault},
	"simulation/faults/faults.go":         {1, simulatesFault},
	"simulation/faults/members.go":        {7, simulatesFault},
	"simulation/faults/state.go":          {25, simulatesFault},
	"simulation/reference/faults.go":      {2, simulatesFault},
	"simulation/reference/reference.go":   {1, simulatesFault},
}

// Code that compares names overlooks a new fault with the same property, so the property belongs in its description.
func TestFaultsAreAskedForTheirPropertiesInsteadOfTheirNames(t *testing.T) {
	files := goFiles(t, false)
	for name, file := range files {
		found, allowed := comparedFaultNames(file), comparersOfFaultNames[name]
		if len(found) > allowed.count {
			t.Errorf("%s compares the name of a fault with %q, want at most %d comparisons; "+
				"add a property to schedule.About or histories.FaultEffect", name, found, allowed.count)
		}
	}
	for name, allowed := range comparersOfFaultNames {
		if files[name] == nil || len(comparedFaultNames(files[name])) < allowed.count {
			t.Errorf("%s has fewer than the %d comparisons that are allowed because %s; lower that number",
				name, allowed.count, allowed.reason)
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
