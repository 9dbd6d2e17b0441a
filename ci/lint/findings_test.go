package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// readersOfFindings are the packages that get the results of checkers, and must work with any checker.
var readersOfFindings = []string{
	"internal/judge/verdict", "internal/judge/causes", "internal/record/rundir", "internal/record/evidence", "internal/judge/story",
	"internal/judge/timeline", "internal/search", "internal/script/rules", "internal/reports/publish", "harness",
}

func TestReadersOfFindingsDoNotInspectEvidence(t *testing.T) {
	const upgrade = "internal/record/rundir/upgrade.go" // It mends the evidence in the files of earlier releases.
	for name, file := range goFiles(t, false) {
		isReader := slices.ContainsFunc(readersOfFindings, func(dir string) bool { return within(path.Dir(name), dir) })
		if !isReader || name == upgrade {
			continue
		}
		for _, use := range inspectionsOfEvidence(file) {
			t.Errorf("%s: %s inspects evidence; use checkers.Reported or checkers.MeasurementsOf", name, use)
		}
	}
}

var evidenceType = regexp.MustCompile(`^\*checkers\.(\w+Evidence|Statistics|Table)$`)

// inspectionsOfEvidence returns the expressions of a file that ask for the type of some evidence.
func inspectionsOfEvidence(file *ast.File) (uses []string) {
	isEvidenceType := func(e ast.Expr) bool { return e != nil && evidenceType.MatchString(types.ExprString(e)) }
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.TypeAssertExpr:
			if strings.HasSuffix(types.ExprString(n.X), ".Evidence") || isEvidenceType(n.Type) {
				uses = append(uses, types.ExprString(n.X))
			}
		case *ast.CaseClause:
			if slices.ContainsFunc(n.List, isEvidenceType) {
				uses = append(uses, "case "+types.ExprString(n.List[0]))
			}
		case *ast.SelectorExpr:
			if text := types.ExprString(n); text == "checkers.Find" || strings.HasSuffix(text, ".Evidence.Key") {
				uses = append(uses, text)
			}
		}
	}
	return uses
}

// harmlessVerdictChanges has the other functions that overwrite a verdict, each with the reason
// why no finding is weakened.
var harmlessVerdictChanges = map[string]string{
	"internal/judge/verdict.waiveNeeds":                      "it leaves every result alone that may be a violation",
	"internal/judge/verdict.injections.Check":                "this checker has no findings",
	"internal/workloads/plainlock.Holders.Check":             "it only skips a check that had no grant to judge",
	"internal/foreign/stores.etcdWatches.Check":              "it only changes a valid result",
	"workloads/ranges.progress.judge":                        "it only changes a valid result",
	"internal/foreign/stores.etcdRequests.agreesWithWatches": "it sets no verdict of a result",
}

func TestOnlyTheTableOfExcusesWeakensAFinding(t *testing.T) {
	used := make(map[string]bool)
	for name, file := range goFiles(t, false) {
		if file.Name.Name == "grounds" {
			// Its type Excuse is only the ground of an excuse, and has no verdict.
			continue
		}
		isSuspect := weakens
		if within(name, "checkers") || within(name, "internal/checkers") {
			// A checker computes its own verdict step by step, before there is any finding.
			isSuspect = createsExcuse
		}
		for _, function := range functionsWith(file, isSuspect) {
			function = path.Dir(name) + "." + function
			used[function] = true
			if harmlessVerdictChanges[function] == "" && name != "internal/checkers/excuses/excuses.go" {
				t.Errorf("%s may weaken a finding; add a doubt or a row to the table in internal/checkers/excuses/excuses.go", function)
			}
		}
	}
	for function := range harmlessVerdictChanges {
		if !used[function] {
			t.Errorf("%s no longer needs its exception", function)
		}
	}
}

var (
	weakResult = regexp.MustCompile(`^checkers\.(Valid|Unknown|Result\{.*)$`)
	excuseType = regexp.MustCompile(`^(checkers\.)?Excuse$`)
)

// functionsWith returns the names of the functions in which a node meets a condition.
func functionsWith(file *ast.File, condition func(ast.Node) bool) (names []string) {
	for _, declaration := range file.Decls {
		function, isFunction := declaration.(*ast.FuncDecl)
		if !isFunction || !slices.ContainsFunc(slices.Collect(ast.Preorder(function)), condition) {
			continue
		}
		name := function.Name.Name
		if function.Recv != nil {
			name = receiver(function) + "." + name
		}
		names = append(names, name)
	}
	return names
}

func createsExcuse(node ast.Node) bool {
	literal, is := node.(*ast.CompositeLit)
	return is && literal.Type != nil && excuseType.MatchString(types.ExprString(literal.Type))
}

// weakens reports whether a node creates an excuse, or overwrites a verdict or a whole result.
func weakens(node ast.Node) bool {
	if n, is := node.(*ast.AssignStmt); is {
		isWeak := func(e ast.Expr) bool { return weakResult.MatchString(types.ExprString(e)) }
		return n.Tok == token.ASSIGN && slices.ContainsFunc(n.Rhs, isWeak)
	}
	return createsExcuse(node)
}

func TestInspectedEvidenceAndWeakenedFindingsAreFound(t *testing.T) {
	for body, want := range map[string]bool{
		"switch r.Evidence.(type) {}":                       true,
		"switch e.(type) { case *checkers.Table: }":         true,
		"_ = e.(*checkers.ExitsEvidence)":                   true,
		"_ = checkers.Find[E](r)":                           true,
		"r.Verdict = checkers.Unknown":                      true,
		"r = checkers.Result{Verdict: checkers.Unknown}":    true,
		"f.Excuse = &checkers.Excuse{}":                     true,
		"r.Verdict = checkers.Invalid":                      false,
		"r := checkers.Result{Evidence: &checkers.Table{}}": false,
		"r = excuses.ApplyExcuses(run, r)":                  false,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "p.go", "package p; func f() {"+body+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(inspectionsOfEvidence(file))+len(functionsWith(file, weakens)) > 0; got != want {
			t.Errorf("%s: found is %t", body, got)
		}
	}
}
