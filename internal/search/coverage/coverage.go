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
	"github.com/capsize-raft/capsize/reports"
)

const (
	maxStates = 1_000_000 // further states are not counted
	// resolution bounds the curve of states: every second point is at least this part of its time after the one before.
	resolution = 500
	// maxListed is how many tests are listed. As many again are listed if they are not valid.
	maxListed = 500
)

// Counter adds up tests. Its zero value is not usable, and it is not safe for concurrent use.
type Counter struct {
	reports.Coverage
	states  map[string]bool
	checked map[string]bool          // the checkers that had their input in some test
	skipped map[string]checkers.Need // what the checkers lacked in some test
	code    statements.Profile
}

// New returns a counter without tests.
func New() *Counter {
	return &Counter{
		Coverage: reports.Coverage{Faults: make(map[string]int), Workloads: make(map[string]int)},
		states:   make(map[string]bool),
		checked:  make(map[string]bool),
		skipped:  make(map[string]checkers.Need),
	}
}

// Test is what one test has reached.
type Test struct {
	// ListedTest has no workload if the clients never began. Its faults and operations are taken from the results.
	reports.ListedTest
	Results   []checkers.Result
	States    map[string]bool    // see [States]
	Elections int                // that are known without the results, which may show more
	Code      statements.Profile // of a Go program in virtual time
}

// Add counts a test that ended at a time of the search.
func (c *Counter) Add(t Test, at time.Duration) {
	if t.Workload != "" {
		c.Workloads[t.Workload]++
		c.Nodes = lists.Union(c.Nodes, []int{t.Nodes})
	}
	measured := checkers.MeasurementsOf(t.Results...)
	if measured.Operations != nil {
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

// withListed adds a test to a list that has room for it.
func withListed(listed []reports.ListedTest, t reports.ListedTest) []reports.ListedTest {
	room := 2 * maxListed
	if t.Verdict == string(checkers.Valid) {
		room = maxListed
		t.Title = ""
	}
	if len(listed) >= room {
		return listed
	}
	return append(listed, t)
}

func (c *Counter) addStates(states map[string]bool, at time.Duration) {
	if len(c.states) < maxStates {
		maps.Copy(c.states, states)
	}
	if len(c.states) == c.States {
		return
	}
	c.States = len(c.states)
	if n := len(c.Growth); n >= 2 && at-c.Growth[n-2].At < at/resolution {
		c.Growth = c.Growth[:n-1]
	}
	c.Growth = append(c.Growth, reports.StatesAt{At: at, States: c.States})
}

// Merge returns the coverage of several parts of one search. The parts may have seen the same states and log lines, so
// of these it takes the most that one part has reached.
func Merge(parts []reports.Coverage) reports.Coverage {
	sum := New().Coverage
	for i, part := range parts {
		sum.Preloaded += part.Preloaded
		addCounts(sum.Workloads, part.Workloads)
		addCounts(sum.Faults, part.Faults)
		for _, t := range part.Listed {
			t.Report = "" // its run is on another machine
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
		if i == 0 {
			sum.Untested = part.Untested
		}
		sum.Untested = lists.Filter(sum.Untested, func(u reports.Untested) bool {
			return slices.ContainsFunc(part.Untested, func(v reports.Untested) bool {
				return u.Kind == v.Kind && u.Name == v.Name
			})
		})
	}
	return sum
}

func addCounts(sum, counts map[string]int) {
	for name, count := range counts {
		sum[name] += count
	}
}
