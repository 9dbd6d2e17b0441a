package nightly

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/results"
)

// Test is a test of the matrix.
type Test struct {
	Name   string // the same in every nightly run
	Nth    int    // number of the repetition, from 1; 0 if there is only one
	System string // with its release
	Faults string
	Plan   harness.Plan
	Expect results.Expected
	Within time.Duration // limit for detecting an expected violation
	By     []string      // checkers of which one must detect it; empty: any

	line  int      // in the matrix
	fixed []string // for a search, whose budget is the time limit: the keys that it does not vary. Nil for a single run
	// fillsNight is true for a search that has an equal share of what is left of the budget.
	fillsNight bool
	// isOptional is true for a search under the supervisor, which not every machine and every program allows.
	isOptional bool
}

// defaultWithin is the limit for detecting a known bug.
const defaultWithin = 5 * time.Minute

// installed is the value of versions for the installed release.
const installed = "installed"

// Expand returns the tests of the matrix in the order of the file, and the number of combinations
// that a system does not support. Skipping those must not leave out all that the user has asked for, so it is an error
// if an entry, or one of its systems or versions, has no test. A workload only needs a test in some entry, because
// entries often share one list of workloads.
func (m *Matrix) Expand() (tests []Test, leftOut int, err error) {
	if m.searched != nil {
		return m.searched.tests(m.Budget), 0, nil
	}
	var skipped []skippedTest
	for i := range m.Tests {
		supported, unsupported, err := m.expand(&m.Tests[i])
		if err != nil {
			return nil, 0, err
		}
		tests = append(tests, supported...)
		skipped = append(skipped, unsupported...)
	}
	if err := m.checkWorkloads(tests, skipped); err != nil {
		return nil, 0, err
	}
	known, err := m.knownBugs()
	if err != nil {
		return nil, 0, err
	}
	tests = append(tests, known...)
	lines := make(map[string]int)
	for _, t := range tests {
		if line, there := lines[t.Name]; there && t.Nth <= 1 {
			return nil, 0, m.invalid(t.line, "tests", t.Name,
				fmt.Sprintf("unique names, but line %d has the same test: set name or repetitions of an entry", line))
		}
		lines[t.Name] = t.line
	}
	for _, q := range m.Quarantine {
		if !slices.ContainsFunc(tests, func(t Test) bool { return matches(q.Tests, t.Name) }) {
			return nil, 0, m.invalid(q.line, "tests", q.Tests,
				"the name of a test in this matrix, or a pattern (checker nightly --list prints the names)")
		}
	}
	return tests, len(skipped), nil
}

// A skippedTest is a combination that its system does not support.
type skippedTest struct {
	combination combination
	why         *harness.UsageError
}

// checkWorkloads rejects a workload that the matrix names, but that none of its tests has.
func (m *Matrix) checkWorkloads(tests []Test, skipped []skippedTest) error {
	if m.AllowsUnusedWorkloads {
		return nil
	}
	isUsed := lists.Set(lists.Map(tests, func(t Test) string { return t.Plan.Workload }))
	for _, s := range skipped {
		if workload := s.combination[2]; s.why.Key == "workload" && workload.Line > 0 && !isUsed[workload.Value] {
			return m.reject(workload.Line, &harness.UsageError{
				Reason: fmt.Sprintf("no test has the workload %s, so remove it: %s", workload.Value, s.why.Reason),
			})
		}
	}
	return nil
}

// checkBudget rejects a test that no night could start, because it would not end within the budget.
func (m *Matrix) checkBudget(tests []Test) error {
	for _, t := range tests {
		if !t.fillsNight && t.Plan.TimeLimit >= m.Budget {
			return m.reject(t.line, &harness.UsageError{Reason: fmt.Sprintf(
				"no night can run the test %s, because it takes %s and the budget is %s: raise the budget, shorten the "+
					"test, or select other tests with --only", t.Name, t.Plan.TimeLimit, m.Budget)})
		}
	}
	return nil
}

// combination has a system, a version, a workload, faults and a cluster.
type combination [5]*yaml.Node

func (m *Matrix) expand(e *entry) (tests []Test, skipped []skippedTest, err error) {
	base := harness.DefaultPlan()
	if err := m.override(&base, &m.Plan); err != nil {
		return nil, nil, err
	}
	if err := m.override(&base, &e.Plan); err != nil {
		return nil, nil, err
	}
	if err := m.check(e); err != nil {
		return nil, nil, err
	}
	if base.SystemFile != "" {
		base.System = plankey.SystemOfFile
	}
	axes := [5][]yaml.Node{
		values(e.Systems, base.System), values(e.Versions, installed), values(e.Workloads, base.Workload),
		values(e.Faults, strings.Join(base.Nemesis, " ")), values(e.Clusters, base.Cluster),
	}
	if err := m.checkExcept(e, axes); err != nil {
		return nil, nil, err
	}
	supported := make(map[*yaml.Node]bool) // versions that a system has
	isTested := make(map[*yaml.Node]bool)  // systems with a test
	var unsupported *harness.UsageError    // the last combination that was skipped
	for c := range product(axes) {
		if e.excludes(c) {
			supported[c[1]] = true
			continue
		}
		test := m.test(e, base, c)
		var invalid *harness.UsageError
		switch err := harness.Validate(&test.Plan); {
		case err == nil:
			supported[c[1]] = true
			isTested[c[0]] = true
			for nth := range repetitions(e) {
				if repetitions(e) > 1 {
					test.Nth = nth + 1
				}
				tests = append(tests, test)
			}
		case errors.As(err, &invalid) && isUnsupported(invalid):
			supported[c[1]] = supported[c[1]] || invalid.Key == "workload" // the version is validated first
			unsupported = invalid
			skipped = append(skipped, skippedTest{c, invalid})
		case errors.As(err, &invalid):
			return nil, nil, fmt.Errorf("%w (test %s)", m.reject(m.lineOf(e, invalid.Key, c), invalid), test.Name)
		default:
			return nil, nil, err
		}
	}
	for i := range axes[1] {
		if version := &axes[1][i]; !supported[version] && unsupported != nil {
			return nil, nil, m.invalid(cmp.Or(version.Line, e.line), "versions", version.Value,
				"a release of one of the systems ("+unsupported.Reason+")")
		}
	}
	if len(tests) == 0 {
		why := "except excludes all"
		if unsupported != nil {
			why = unsupported.Error()
		}
		return nil, nil, m.reject(e.line, &harness.UsageError{Reason: "the entry has no test that can run: " + why})
	}
	for _, s := range skipped {
		if system := s.combination[0]; !isTested[system] {
			return nil, nil, m.reject(cmp.Or(system.Line, e.line), &harness.UsageError{
				Reason: fmt.Sprintf("the entry has no test that can run with %s: %v", system.Value, s.why),
			})
		}
	}
	return tests, skipped, nil
}

func (m *Matrix) check(e *entry) error {
	switch e.Expect {
	case "", results.ExpectValid, results.ExpectInvalid, results.ExpectEither:
	default:
		return m.invalid(e.line, "expect", string(e.Expect), "valid, invalid (a known bug) or either")
	}
	if e.Repetitions < 0 || e.Repetitions > 1000 {
		return m.invalid(e.line, "repetitions", fmt.Sprint(e.Repetitions), "1 to 1000")
	}
	if e.Explore != 0 && (e.Explore < minExplore || e.Explore > 24*time.Hour || e.Within != 0) {
		return m.invalid(e.line, "explore", e.Explore.String(), minExplore.String()+" to 24h, and no within")
	}
	if e.Within != 0 && e.Expect != results.ExpectInvalid {
		return m.invalid(e.line, "within", e.Within.String(), "expect: invalid, or no limit")
	}
	return nil
}

// checkExcept rejects exceptions that match no value of the entry, such as typing mistakes.
func (m *Matrix) checkExcept(e *entry, lists [5][]yaml.Node) error {
	for _, x := range e.Except {
		for i, excepted := range x.axes() {
			var has []string
			for at := range lists[i] {
				has = append(has, wordsOf(&lists[i][at])...)
			}
			for _, value := range excepted {
				if !slices.Contains(has, value) {
					return m.invalid(x.line, "except", value, "one of "+strings.Join(has, ", "))
				}
			}
		}
	}
	return nil
}

// product yields all combinations, in which the last list varies fastest.
func product(lists [5][]yaml.Node) iter.Seq[combination] {
	return func(yield func(combination) bool) { combination{}.complete(lists, 0, yield) }
}

// complete yields the combinations that equal c before an axis. It reports whether more are wanted.
func (c combination) complete(lists [5][]yaml.Node, axis int, yield func(combination) bool) bool {
	if axis == len(c) {
		return yield(c)
	}
	for i := range lists[axis] {
		c[axis] = &lists[axis][i]
		if !c.complete(lists, axis+1, yield) {
			return false
		}
	}
	return true
}

// excludes reports whether an exception of the entry matches.
func (e *entry) excludes(c combination) bool {
	return slices.ContainsFunc(e.Except, func(x exception) bool {
		named := false
		for i, list := range x.axes() {
			if len(list) == 0 {
				continue
			}
			named = true
			if !slices.ContainsFunc(wordsOf(c[i]), func(word string) bool { return slices.Contains(list, word) }) {
				return false
			}
		}
		return named
	})
}

// lineOf returns the line of the value of a key.
func (m *Matrix) lineOf(e *entry, key string, c combination) int {
	for i, axis := range [5]string{"system", "system-version", "workload", "nemesis", "cluster"} {
		if key == axis {
			return cmp.Or(c[i].Line, e.line)
		}
	}
	for _, plan := range []*yaml.Node{&e.Plan, &m.Plan} {
		for i := 0; i+1 < len(plan.Content); i += 2 {
			if plan.Content[i].Value == key {
				return plan.Content[i].Line
			}
		}
	}
	if key == "system-file" {
		return cmp.Or(c[0].Line, e.line)
	}
	return e.line
}

func (m *Matrix) test(e *entry, plan harness.Plan, c combination) Test {
	plan.System, plan.Workload, plan.Nemesis, plan.Cluster = c[0].Value, c[2].Value, wordsOf(c[3]), c[4].Value
	harness.ResolveSystem(&plan, filepath.Dir(m.path))
	if c[4].Line == 0 && plan.Cluster == harness.DefaultPlan().Cluster { // the matrix names no cluster
		plan.Cluster = harness.DefaultCluster(&plan)
	}
	if c[2].Line == 0 && plan.Workload == harness.DefaultPlan().Workload { // likewise no workload
		plan.Workload = plan.DefaultWorkload()
	}
	if c[1].Value != installed {
		plan.SystemVersion = c[1].Value
	}
	harness.LocateWorkingCopy(&plan, filepath.Dir(m.path))
	system := plan.System
	if plan.SystemFile != "" {
		system = stem(plan.SystemFile)
	}
	if plan.SystemVersion != "" {
		system += "-" + files.SafeName(filepath.Base(plan.SystemVersion), "._-", '_') // it may be a directory
	}
	faults := nameOfFaults(plan)
	parts := []string{system, plan.Workload, faults}
	var fixed []string
	if e.Explore > 0 {
		fixed, plan.TimeLimit = m.fixedKeys(e), e.Explore
		if !slices.Contains(fixed, "nemesis") && plan.Schedule == "" {
			faults, parts = "explore", parts[:2]
		}
		if !slices.Contains(fixed, "workload") {
			parts = slices.Delete(parts, 1, 2)
		}
		parts = append(parts, "explore")
	}
	if plan.Cluster != "local" {
		parts = append(parts, plan.Cluster)
	}
	if e.Name != "" {
		parts = append(parts, e.Name)
	}
	plan.Name = strings.Join(parts, "-")
	return Test{
		Name: plan.Name, System: system, Faults: faults, Plan: plan, line: e.line, fixed: fixed,
		Expect: cmp.Or(e.Expect, results.ExpectValid), Within: cmp.Or(e.Within, defaultWithin),
	}
}

func nameOfFaults(plan harness.Plan) string {
	if plan.Schedule != "" {
		return stem(plan.Schedule)
	}
	return strings.Join(plan.Nemesis, "-")
}

func stem(file string) string {
	name := filepath.Base(file)
	return strings.TrimSuffix(name, filepath.Ext(name))
}

// knownBugs returns the tests for the bugs in released systems, and for their controls.
func (m *Matrix) knownBugs() ([]Test, error) {
	if m.KnownBugs == "" {
		return nil, nil
	}
	cases, err := regress.Load(m.relative(m.KnownBugs), nil)
	if wrong, isUsage := errors.AsType[*harness.UsageError](err); isUsage {
		return nil, m.reject(m.knownBugsLine, wrong)
	}
	if err != nil {
		return nil, err
	}
	var tests []Test
	for _, c := range cases {
		tests = append(tests, testOfBug(c.Plan, results.ExpectInvalid, c.Budget, c.By))
		if c.Control != nil {
			tests = append(tests, testOfBug(c.ControlPlan(), results.ExpectValid, 0, nil))
		}
	}
	return tests, nil
}

func testOfBug(plan harness.Plan, expect results.Expected, within time.Duration, by []string) Test {
	faults := nameOfFaults(plan)
	system := plan.System
	if plan.SystemVersion != "" {
		system += "-" + plan.SystemVersion
	}
	return Test{Name: plan.Name, System: system, Faults: faults, Plan: plan, Expect: expect, Within: within, By: by}
}

// shuffle sets the order and the seeds of the tests. Both are functions of the seed and the test's name, so they do not
// depend on the other tests.
func shuffle(tests []Test, seed uint64) []Test {
	number := func(of string, t Test) uint64 {
		sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s %d", of, seed, t.Name, t.Nth))
		return binary.BigEndian.Uint64(sum[:8])
	}
	shuffled := slices.Clone(tests)
	slices.SortFunc(shuffled, func(a, b Test) int { return cmp.Compare(number("order", a), number("order", b)) })
	for i := range shuffled {
		if plan := &shuffled[i].Plan; plan.Seed == 0 {
			plan.Seed = max(1, number("seed", shuffled[i])>>32) // short enough to copy by hand
		}
	}
	return shuffled
}

// isUnsupported reports whether a plan is invalid only because its system lacks a version, or a workload that exists.
func isUnsupported(invalid *harness.UsageError) bool {
	if invalid.Key == "workload" {
		return slices.Contains(harness.Workloads(), invalid.Value)
	}
	return invalid.Key == "system-version"
}
