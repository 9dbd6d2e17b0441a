package cells

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/script/stages"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// manySeeds is a number of seeds that is enough for every random choice that these tests look for to occur.
const manySeeds uint64 = 40

// newDurableSource returns the source of a search with the default plan, for a system that keeps its data.
func newDurableSource() *Source {
	return New(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
}

// newSourceWithoutData is like newDurableSource, but for a system that keeps no data.
func newSourceWithoutData() *Source {
	return New(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), false /* isDurable */))
}

func TestAnOutcomeCountsInTheLineOfItsCell(t *testing.T) {
	s := newDurableSource()
	next, err := s.Offers()[0].Make()
	if err != nil {
		t.Fatal(err)
	}
	o := subjecttest.Ran(t, "")
	o.Test = *next
	s.Observe(o)
	var result results.Exploration
	s.Report(&result)
	tried := lists.Filter(result.Stages, func(line results.Interruption) bool { return line.Tests > 0 })
	if len(tried) != 1 || next.Rule() != tried[0].Procedure+"."+tried[0].Stage+"."+tried[0].By {
		t.Errorf("the tried cells are %+v, want only %s", tried, next.Rule())
	}
}

// countLikely returns the number of likely cells that a source can test.
func countLikely(s *Source) int {
	return len(lists.Filter(s.cells, func(c *cell) bool { return c.Cell.IsLikely }))
}

// cellNamed returns the cell of a source that has the given name.
func cellNamed(t *testing.T, s *Source, name string) *cell {
	t.Helper()
	c := s.byName[name]
	if c == nil {
		t.Fatalf("the source has no cell %s", name)
	}
	return c
}

// ruleNamed returns the rule that has the given name.
func ruleNamed(t *testing.T, name string) rules.Rule {
	t.Helper()
	rule, isKnown := rules.Named(name)
	if !isKnown {
		t.Fatalf("there is no rule %s", name)
	}
	return rule
}

// playCells begins the tests of the cells that a scheduler chooses first, and returns these cells.
func playCells(t *testing.T, s *Source, count int) (played []*cell) {
	t.Helper()
	scheduler := sources.NewScheduler(s.subject.Rotation)
	for range count {
		choice, err := scheduler.Choose([]sources.Source{s}, func(sources.Offer) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		played = append(played, s.byName[choice.Test.Rule()])
	}
	return played
}

func TestAShortSearchHasEachProcedureAndEachLikelyCell(t *testing.T) {
	s := newDurableSource()
	hasTest := make(map[string]bool)
	for _, c := range playCells(t, s, 2*countLikely(s)) {
		hasTest[c.Cell.Procedure] = true
	}
	for _, c := range s.cells {
		if !hasTest[c.Cell.Procedure] || c.Cell.IsLikely && c.Repeats == 0 && c.begun == 0 {
			t.Errorf("%s had %d tests, and its procedure had one: %t", c.Name, c.begun, hasTest[c.Cell.Procedure])
		}
	}
}

func TestALongSearchPlaysEveryCell(t *testing.T) {
	s := newDurableSource()
	playCells(t, s, 2*len(s.cells))
	for _, c := range s.cells {
		if c.begun == 0 {
			t.Errorf("%s had no test", c.Name)
		}
	}
}

func TestACellIsWorthLessOnlyIfNoTestObservesItsStage(t *testing.T) {
	for reached, wantsLess := range map[int]bool{0: true, 1: false} {
		s := newDurableSource()
		c := s.cells[0]
		c.line.Add(results.Interruption{Tests: unobservedTests, Reached: reached})
		o := subjecttest.Ran(t, "")
		o.Test = s.cellTest(c.Rule, 1, false /* isVaried */)
		s.Observe(o)
		if got := s.Offers()[0].Worth; (got < c.offer.Worth) != wantsLess {
			t.Errorf("after %d tests have reached its stage, %s is worth %v instead of %v", reached, c.Name, got, c.offer.Worth)
		}
	}
}

func TestNoCellForwardsWritesAfterFollowersHaveRefusedThem(t *testing.T) {
	s := newDurableSource()
	forwards := func(c *cell) bool { return c.Cell.Forwards }
	i := slices.IndexFunc(s.cells, forwards)
	if i < 0 {
		t.Fatal("no cell forwards writes at the start, want some")
	}
	line := s.cells[i].line
	others := len(s.cells) - len(lists.Filter(s.cells, forwards))
	const why = "it needs followers that forward writes"
	s.leaveOutForwarding(why)
	if len(s.cells) != others {
		t.Errorf("%d cells remain, want %d", len(s.cells), others)
	}
	if got := len(lists.Filter(s.cells, forwards)); got != 0 {
		t.Errorf("%d remaining cells forward writes, want 0", got)
	}
	if line.Why != why {
		t.Errorf("the reason is %q, want %q", line.Why, why)
	}
}

func TestNoCellKillsANodeThatKeepsNoData(t *testing.T) {
	s := newSourceWithoutData()
	if len(s.cells) == 0 {
		t.Fatal("no cell remains, want some")
	}
	for _, c := range s.cells {
		script := s.cellTest(c.Rule, 1 /* seed */, true /* isVaried */).Faults.Script
		for _, step := range c.With(script.May).Faults() {
			if step.Fault == "kill" || step.Fault == "power-failure" {
				t.Errorf("%s has the fault %s, want none that ends a process", c.Name, step.Fault)
			}
		}
	}
}

func TestTheTableSaysWhyANodeThatKeepsNoDataIsNotRestarted(t *testing.T) {
	s := newSourceWithoutData()
	i := slices.IndexFunc(s.table, func(c results.Interruption) bool { return c.By == "node-restart" })
	if i < 0 {
		t.Fatal("the table has no line for node-restart, want some")
	}
	if why := s.table[i].Why; !strings.Contains(why, "data") {
		t.Errorf("a restart is left out because %q, want a reason that names `data`", why)
	}
}

func TestTheTestsOfACellDiffer(t *testing.T) {
	s := newDurableSource()
	s.subject.System.Deletes = true
	s.subject.System.Workloads = []string{"register", "list-append", "lock"}
	s.subject.System.Settings = []explore.Setting{{Name: "snapshot-entries", Values: []string{"10000", "100", "20", "5"}}}
	rule := ruleNamed(t, "send-snapshot.sending.new-leader")
	var seen []string
	for seed := range manySeeds {
		plan := s.cellTest(rule, seed, true /* isVaried */).Plan
		if plan.Workload == "register" && !plan.Deletes {
			t.Errorf("the seed %d has registers without deletes, want deletes", seed)
		}
		seen = lists.Union(seen, append(plan.Settings, plan.Workload, trial.ClustersOf(plan.Nodes)))
	}
	slices.Sort(seen)
	// The workload lock is not among nonIdempotentWorkloads, and 10000 entries exceed maxDrawnThreshold.
	want := []string{
		"clusters of 3 nodes", "clusters of 4 nodes", "list-append", "register",
		"snapshot-entries=100", "snapshot-entries=20", "snapshot-entries=5",
	}
	if !slices.Equal(seen, want) {
		t.Errorf("the tests have %q, want %q", seen, want)
	}
}

func TestSomeEntriesOfACellExceedTheLimitOfAMessage(t *testing.T) {
	s := newDurableSource()
	// The first cell would have large entries in any case.
	s.hadLargeEntries = true
	s.subject.System.MaxValueSize = 1 << 20
	s.subject.System.Settings = []explore.Setting{{Name: "message-bytes", Values: []string{"0", "256"}}}
	rule := ruleNamed(t, "transfer.elected.new-leader")
	large := 0
	for seed := range manySeeds {
		plan := s.cellTest(rule, seed, true /* isVaried */).Plan
		if plan.ValueSize == 0 {
			continue
		}
		large++
		if !slices.Contains(plan.Settings, "message-bytes=256") {
			t.Errorf("the seed %d has large values with %q, want message-bytes=256", seed, plan.Settings)
		}
	}
	if large == 0 {
		t.Error("no test has large values, want some")
	}
}

func TestTheEntriesOfTheFirstCellWithoutRepeatsExceedTheLimitOfAMessage(t *testing.T) {
	s := newDurableSource()
	s.subject.System.MaxValueSize = 1 << 20
	s.subject.System.Workloads = []string{"register", "list-append"}
	s.subject.System.Settings = []explore.Setting{{Name: "message-bytes", Values: []string{"0", "256"}}}
	rule := ruleNamed(t, "transfer.elected.new-leader")
	// Other cells get large entries by chance, so a single seed could pass by luck.
	const seeds uint64 = 20
	for seed := range seeds {
		s.hadLargeEntries = false
		plan := s.cellTest(rule, seed, false /* isVaried */).Plan
		if !slices.Contains(plan.Settings, "message-bytes=256") || plan.ValueSize == 0 {
			t.Errorf("the seed %d has values of %s with %q, want large values with message-bytes=256",
				seed, plan.ValueSize, plan.Settings)
		}
	}
}

func TestOnlyAVariedTestOfACellHasASecondProcedureOrAHardship(t *testing.T) {
	s := newDurableSource()
	rule := ruleNamed(t, "send-snapshot.sending.new-leader")
	isIn := func(options []stages.Option) func(string) bool {
		return func(name string) bool {
			return slices.ContainsFunc(options, func(o stages.Option) bool { return o.Name == name })
		}
	}
	isOverlap, isHardship := isIn(rule.Cell.Overlaps), isIn(stages.Hardships)
	// The second procedures of this cell need at least this many nodes.
	const minNodesForOverlap = 4
	var drawn []string
	for seed := range manySeeds {
		plain := s.cellTest(rule, seed, false /* isVaried */).Faults.Script.May
		if slices.ContainsFunc(plain, isOverlap) || slices.ContainsFunc(plain, isHardship) {
			t.Errorf("the plain test of the seed %d has %q, want no second procedure and no hardship", seed, plain)
		}
		varied := s.cellTest(rule, seed, true /* isVaried */)
		overlaps := lists.Filter(varied.Faults.Script.May, isOverlap)
		if len(overlaps) > 1 {
			t.Errorf("the seed %d has the second procedures %q, want at most one", seed, overlaps)
		}
		changesMembers := len(overlaps) == 1 && overlaps[0] != "overlapping-transfer"
		if changesMembers && varied.Plan.Nodes < minNodesForOverlap {
			t.Errorf("the seed %d has %q on %d nodes, want at least %d nodes",
				seed, overlaps, varied.Plan.Nodes, minNodesForOverlap)
		}
		drawn = lists.Union(drawn, varied.Faults.Script.May)
	}
	if got, want := lists.Filter(drawn, isOverlap), len(rule.Cell.Overlaps); len(got) != want {
		t.Errorf("the varied tests had the second procedures %q, want all %d", got, want)
	}
	if !slices.ContainsFunc(drawn, isHardship) {
		t.Errorf("the varied tests had %q, want a hardship among them", drawn)
	}
}

func TestACellDrawsTheEntriesThatACompactionKeepsToSuitItsStage(t *testing.T) {
	keep := explore.Setting{Name: "trailing-logs", Values: []string{"1000", "0", "2", "10"}}
	for name, want := range map[string][]string{
		// A lagging node must need a snapshot.
		"send-snapshot.sending.new-leader": {"0", "2", "10"},
		// A compaction must remove entries from a short log.
		"take-snapshot.compacted.new-leader": {"0", "2"},
		// A lagging node must not get a snapshot.
		"remove-member.appended.new-leader": {"1000"},
	} {
		t.Run(name, func(t *testing.T) {
			rule := ruleNamed(t, name)
			rule.Snapshots = true
			if got := thresholdsFor(rule, keep); !slices.Equal(got, want) {
				t.Errorf("the values are %q, want %q", got, want)
			}
		})
	}
}

func TestACellGetsItsHabitAndIsLikelyOnlyIfTheSystemHasTheHabit(t *testing.T) {
	for _, hasHabit := range []bool{false, true} {
		t.Run(fmt.Sprintf("hasHabit=%v", hasHabit), func(t *testing.T) {
			of := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
			if hasHabit {
				of.System.Habits = []explore.Setting{{Name: "joint", Values: []string{"auto", "explicit", "lasting"}}}
			}
			s := New(of)
			c := cellNamed(t, s, "demote-member.committed.new-leader")
			if c.Cell.IsLikely != hasHabit {
				t.Errorf("the cell is likely: %t, want %t", c.Cell.IsLikely, hasHabit)
			}
			for seed := range manySeeds {
				habits := s.habitsOf(c.Cell, seed, true /* isVaried */)
				if got := slices.Equal(habits, []string{"joint=lasting"}); got != hasHabit {
					t.Errorf("the habits %q of the seed %d are joint=lasting: %t, want %t", habits, seed, got, hasHabit)
				}
			}
		})
	}
}

func TestASeriesOfShortSearchesContinuesWithOtherCells(t *testing.T) {
	subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
	subj.Rotation = new(results.Rotation)
	o := subjecttest.Ran(t, "")
	tried := make(map[string]bool)
	for range 2 {
		subj.Rotation = subj.Rotation.Next()
		s := New(subj)
		for _, c := range playCells(t, s, 5) {
			if tried[c.Name] {
				t.Fatalf("%s is repeated after only %d cells", c.Name, len(tried))
			}
			tried[c.Name] = true
			o.Test = s.cellTest(c.Rule, 1, false /* isVaried */)
			s.Observe(o)
		}
	}
}
