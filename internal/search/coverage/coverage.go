// Package coverage counts what the tests of a search have reached, and names what none of them has tested. A search
// adds each test to a [Counter], and the results of workers are joined by [Merge].
package coverage

import (
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/results"
)

const (
	// maxStates bounds the memory of a long search. Further states are not counted.
	maxStates = 1_000_000
	// curveResolution thins out the curve of states, so that it stays small in a long search. A new point replaces the
	// last one if it lies within 1/curveResolution of the elapsed time from the point before that. A higher value gives
	// a finer curve and a larger report.
	curveResolution = 500
	// The list of tests takes any test until it has maxListedAny entries. After that it takes only tests that are not
	// valid, until it has maxListedTotal. This bounds the size of the report, and keeps room for late failures.
	maxListedAny   = 500
	maxListedTotal = 2 * maxListedAny
)

// Counter adds up tests. It must be created with [New], and is not safe for concurrent use.
type Counter struct {
	results.Coverage
	states map[string]bool
	// checked has the checkers that had their input in some test.
	checked map[string]bool
	// skipped has the input that each checker has lacked in some test.
	skipped map[string]checkers.Need
	code    statements.Profile
}

// New returns a counter without tests.
func New() *Counter {
	return &Counter{
		Faults: make(map[string]int), Workloads: make(map[string]int),
		states:  make(map[string]bool),
		checked: make(map[string]bool),
		skipped: make(map[string]checkers.Need),
	}
}

// Test is what one test has reached.
type Test struct {
	// ListedTest has no workload if the clients never began. Its faults and operations are taken from the results.
	results.ListedTest
	Results []checkers.Result
	// States has the result of [States] for the history of the test.
	States map[string]bool
	// Elections counts the elections that the caller knows of. The results may show more.
	Elections int
	// Code has the statements that ran. It is known only for a Go program in virtual time.
	Code statements.Profile
}

// Add counts a test. at is the time from the beginning of the search to the end of the test.
func (c *Counter) Add(t Test, at time.Duration) {
	if t.Workload != "" {
		c.Workloads[t.Workload]++
		c.Nodes = lists.Union(c.Nodes, []int{t.Nodes})
	}
	measured := checkers.MeasurementsOf(t.Results...)
	if measured.Operations != nil {
		// The key "" has the counts of all kinds of operations together.
		t.Operations = measured.Operations[""].OK
	}
	if measured.Faults.ByName != nil {
		t.Faults = measured.Faults.ByName
	}
	c.Operations += t.Operations
	addCounts(c.Faults, t.Faults)
	c.Listed = withListed(c.Listed, t.ListedTest)
	c.Elections += max(t.Elections, len(measured.Leaders))
	for _, result := range t.Results {
		if result.Skipped() {
			c.skipped[result.Checker] = checkers.Need(result.Needed())
		} else {
			c.checked[result.Checker] = true
		}
	}
	c.code.Add(t.Code)
	c.addStates(t.States, at.Round(time.Millisecond))
}

// withListed returns the list with the test appended, or unchanged if it has no room. A valid test is listed without
// its title.
func withListed(listed []results.ListedTest, t results.ListedTest) []results.ListedTest {
	room := maxListedTotal
	if t.Verdict == string(checkers.Valid) {
		room = maxListedAny
		t.Title = ""
	}
	if len(listed) >= room {
		return listed
	}
	return append(listed, t)
}

// addStates adds the states of a test, and extends the curve if any of them is new.
func (c *Counter) addStates(states map[string]bool, at time.Duration) {
	if len(c.states) < maxStates {
		maps.Copy(c.states, states)
	}
	if len(c.states) == c.States {
		return
	}
	c.States = len(c.states)
	if n := len(c.Growth); n >= 2 && at-c.Growth[n-2].At < at/curveResolution {
		c.Growth = c.Growth[:n-1]
	}
	c.Growth = append(c.Growth, results.StatesAt{At: at, States: c.States})
}

// Merge returns the coverage of several parts of one search. The parts may have seen the same states and the same
// templates of log lines, so for these it takes the highest count of one part instead of the sum.
func Merge(parts []results.Coverage) results.Coverage {
	sum := New().Coverage
	for i, part := range parts {
		sum.Preloaded += part.Preloaded
		addCounts(sum.Workloads, part.Workloads)
		addCounts(sum.Faults, part.Faults)
		for _, t := range part.Listed {
			// The path of the report is valid only on the worker's machine.
			t.Report = ""
			sum.Listed = withListed(sum.Listed, t)
		}
		sum.Operations += part.Operations
		sum.Triggered += part.Triggered
		sum.Elections += part.Elections
		sum.Snapshots += part.Snapshots
		sum.Nodes = lists.Union(sum.Nodes, part.Nodes)
		sum.Templates = max(sum.Templates, part.Templates)
		sum.Code = mergeCode(sum.Code, part.Code)
		sum.Marks = statements.Union(sum.Marks, part.Marks)
		if part.States > sum.States {
			sum.States = part.States
			sum.Growth = part.Growth
		}
		// Something is untested only if every part says so, so the first part supplies the candidates.
		if i == 0 {
			sum.Untested = part.Untested
		}
		sum.Untested = untestedInBoth(sum.Untested, part.Untested)
	}
	return sum
}

// untestedInBoth returns the entries of a that b has too, whatever reason b gives for them.
func untestedInBoth(a, b []results.Untested) []results.Untested {
	return lists.Filter(a, func(u results.Untested) bool {
		return slices.ContainsFunc(b, func(v results.Untested) bool { return u.Kind == v.Kind && u.Name == v.Name })
	})
}

// addCounts adds each of the counts to the entry of sum with the same name.
func addCounts(sum, counts map[string]int) {
	for name, count := range counts {
		sum[name] += count
	}
}
