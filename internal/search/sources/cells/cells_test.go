package cells

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/script/stages"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// withCells returns the source of a calibrated search with the default plan.
func withCells(isDurable bool) *Source {
	return New(subjecttest.Calibrated(harness.DefaultPlan(), isDurable))
}

func TestAnOutcomeCountsInTheLineOfItsCell(t *testing.T) {
	s := withCells(true)
	next, err := s.Next()
	if err != nil {
		t.Fatal(err)
	}
	o := subjecttest.Ran(t, "")
	o.Test = *next
	s.Observe(o)
	var result reports.Exploration
	s.Report(&result)
	tried := lists.Filter(result.Stages, func(line reports.Interruption) bool { return line.Tests > 0 })
	if len(tried) != 1 || next.Rule() != tried[0].Procedure+"."+tried[0].Stage+"."+tried[0].By {
		t.Errorf("the tried cells are %+v, want only %s", tried, next.Rule())
	}
}

// playCells returns the next cells of a search.
func playCells(s *Source, count int) (played []*cell) {
	for range count {
		c := s.nextCell()
		c.begun++
		played = append(played, c)
	}
	return played
}

func TestAShortSearchBeginsWithALikelyCellOfEachProcedure(t *testing.T) {
	procedures := make(map[string]bool)
	for _, c := range playCells(withCells(true), 8) {
		procedures[c.Cell.Procedure] = c.Cell.IsLikely
	}
	if len(procedures) != 8 {
		t.Errorf("the first cells have the procedures %v, want 8 different ones", procedures)
	}
	for procedure, isLikely := range procedures {
		if !isLikely {
			t.Errorf("%s begins with an unlikely cell, want a likely one", procedure)
		}
	}
}

func TestALongSearchPlaysEveryCellBeforeItRepeatsAnUnlikelyOne(t *testing.T) {
	s := withCells(true)
	likely := len(lists.Filter(s.cells, func(c *cell) bool { return c.Cell.IsLikely }))
	playCells(s, len(rules.Cells())+likely)
	for _, c := range s.cells {
		want := 1
		if c.Cell.IsLikely {
			want = 2
		}
		if c.begun != want {
			t.Errorf("%s had %d tests, want %d", c.Name, c.begun, want)
		}
	}
}

func TestAStageThatNoTestObservesGetsFewerTests(t *testing.T) {
	for reached, wantsFirst := range map[int]bool{0: false, 1: true} {
		t.Run(fmt.Sprintf("reached=%v", reached), func(t *testing.T) {
			s := withCells(true)
			i := slices.IndexFunc(s.cells, func(c *cell) bool { return c.Name == "replay.alone.late-to-node" })
			s.cells[i].line.Add(reports.Interruption{Tests: unobservedTests, Reached: reached})
			likely := len(lists.Filter(s.cells, func(c *cell) bool { return c.Cell.IsLikely }))
			if slices.Contains(playCells(s, likely-1+reached), s.cells[i]) != wantsFirst {
				t.Errorf("after %d tests that reached it, it had %d, want an early one: %t",
					reached, s.cells[i].begun, wantsFirst)
			}
		})
	}
}

func TestNoCellForwardsWritesAfterFollowersHaveRefusedThem(t *testing.T) {
	s := withCells(true)
	forwards := func(c *cell) bool { return c.Cell.Forwards }
	i := slices.IndexFunc(s.cells, forwards)
	line := s.cells[i].line
	others := len(s.cells) - len(lists.Filter(s.cells, forwards))
	s.leaveOutForwarding("it needs followers that forward writes")
	if len(s.cells) != others || slices.ContainsFunc(s.cells, forwards) || line.Why == "" {
		t.Errorf("%d cells remain, want %d, and the reason is %q, want one", len(s.cells), others, line.Why)
	}
}

func TestTheRulesAlternateWithCellsOnlyUntilEachLikelyOneHasBegun(t *testing.T) {
	s := withCells(true)
	likely := len(lists.Filter(s.cells, func(c *cell) bool { return c.Cell.IsLikely }))
	playCells(s, likely-1)
	before := s.HasUntriedLikelyCell()
	playCells(s, 1)
	if after := s.HasUntriedLikelyCell(); !before || after {
		t.Errorf("a likely cell is untried before the last one: %t, and after it: %t, want only before", before, after)
	}
}

func TestNoCellKillsANodeThatKeepsNoData(t *testing.T) {
	s := withCells(false)
	for _, c := range s.cells {
		script := s.cellTest(c.Rule, 1, true).Faults.Script
		for _, step := range c.With(script.May).Faults() {
			if step.Fault == "kill" || step.Fault == "power-failure" {
				t.Errorf("%s has the fault %s, want none that ends a process", c.Name, step.Fault)
			}
		}
	}
	i := slices.IndexFunc(s.table, func(c reports.Interruption) bool { return c.By == "node-restart" })
	if len(s.cells) == 0 || !strings.Contains(s.table[i].Why, "data") {
		t.Errorf("%d cells remain, and a restart is left out because %q, want some cells and `data`",
			len(s.cells), s.table[i].Why)
	}
}

func TestTheTestsOfACellDiffer(t *testing.T) {
	s := withCells(true)
	s.subject.System.Deletes = true
	s.subject.System.Workloads = []string{"register", "list-append", "lock"}
	s.subject.System.Settings = []explore.Setting{{Name: "snapshot-entries", Values: []string{"10000", "100", "20", "5"}}}
	rule, _ := rules.Named("send-snapshot.sending.new-leader")
	var seen []string
	for seed := range uint64(40) {
		plan := s.cellTest(rule, seed, true).Plan
		if plan.Workload == "register" && !plan.Deletes {
			t.Errorf("the seed %d has registers without deletes, want deletes", seed)
		}
		seen = lists.Union(seen, append(plan.Settings, plan.Workload, trial.ClustersOf(plan.Nodes)))
	}
	slices.Sort(seen)
	want := []string{
		"clusters of 3 nodes", "clusters of 4 nodes", "list-append", "register",
		"snapshot-entries=100", "snapshot-entries=20", "snapshot-entries=5",
	}
	if !slices.Equal(seen, want) {
		t.Errorf("the tests have %q, want %q", seen, want)
	}
}

func TestSomeEntriesOfACellExceedTheLimitOfAMessage(t *testing.T) {
	s := withCells(true)
	// The first cell would have large entries in any case.
	s.hadLargeEntries = true
	s.subject.System.MaxValueSize = 1 << 20
	s.subject.System.Settings = []explore.Setting{{Name: "message-bytes", Values: []string{"0", "256"}}}
	rule, _ := rules.Named("transfer.elected.new-leader")
	large := 0
	for seed := range uint64(40) {
		plan := s.cellTest(rule, seed, true).Plan
		if plan.ValueSize == 0 {
			continue
		}
		large++
		if !slices.Contains(plan.Settings, "message-bytes=256") {
			t.Errorf("the seed %d has large values, want them only with message-bytes=256", seed)
		}
	}
	if large == 0 {
		t.Error("no test has large values, want some")
	}
}

func TestTheEntriesOfTheFirstShortCellExceedTheLimitOfAMessage(t *testing.T) {
	s := withCells(true)
	s.subject.System.MaxValueSize = 1 << 20
	s.subject.System.Workloads = []string{"register", "list-append"}
	s.subject.System.Settings = []explore.Setting{{Name: "message-bytes", Values: []string{"0", "256"}}}
	rule, _ := rules.Named("transfer.elected.new-leader")
	for seed := range uint64(20) {
		s.hadLargeEntries = false
		plan := s.cellTest(rule, seed, false).Plan
		if !slices.Contains(plan.Settings, "message-bytes=256") || plan.ValueSize == 0 {
			t.Errorf("the seed %d has values of %s with %q, want large values with message-bytes=256",
				seed, plan.ValueSize, plan.Settings)
		}
	}
}

func TestOnlyAVariedTestOfACellHasASecondProcedureOrAHardship(t *testing.T) {
	s := withCells(true)
	rule, _ := rules.Named("send-snapshot.sending.new-leader")
	isIn := func(options []stages.Option) func(string) bool {
		return func(name string) bool {
			return slices.ContainsFunc(options, func(o stages.Option) bool { return o.Name == name })
		}
	}
	isOverlap, isHardship := isIn(rule.Cell.Overlaps), isIn(stages.Hardships)
	var drawn []string
	for seed := range uint64(40) {
		plain := s.cellTest(rule, seed, false).Faults.Script.May
		if slices.ContainsFunc(plain, isOverlap) || slices.ContainsFunc(plain, isHardship) {
			t.Errorf("the plain test of the seed %d has %q, want no second procedure and no hardship", seed, plain)
		}
		varied := s.cellTest(rule, seed, true)
		overlaps := lists.Filter(varied.Faults.Script.May, isOverlap)
		if len(overlaps) > 1 || len(overlaps) == 1 && varied.Plan.Nodes < 4 {
			t.Errorf("the seed %d has %q on %d nodes, want at most one second procedure, on at least 4 nodes",
				seed, overlaps, varied.Plan.Nodes)
		}
		drawn = lists.Union(drawn, varied.Faults.Script.May)
	}
	if len(lists.Filter(drawn, isOverlap)) != len(rule.Cell.Overlaps) || !slices.ContainsFunc(drawn, isHardship) {
		t.Errorf("the varied tests had %q, want each second procedure and a hardship", drawn)
	}
}

func TestACellDrawsTheEntriesThatACompactionKeepsToSuitItsStage(t *testing.T) {
	keep := explore.Setting{Name: "trailing-logs", Values: []string{"1000", "0", "2", "10"}}
	for name, want := range map[string][]string{
		"send-snapshot.sending.new-leader":   {"0", "2", "10"},
		"take-snapshot.compacted.new-leader": {"0", "2"},
		"remove-member.appended.new-leader":  {"1000"},
	} {
		t.Run(name, func(t *testing.T) {
			rule, _ := rules.Named(name)
			rule.Snapshots = true
			if got := thresholdsFor(rule, keep); !slices.Equal(got, want) {
				t.Errorf("the values are %q, want %q", got, want)
			}
		})
	}
}

func TestACellGetsItsHabitAndComesEarlyOnlyIfTheSystemHasThat(t *testing.T) {
	for _, hasHabit := range []bool{false, true} {
		t.Run(fmt.Sprintf("hasHabit=%v", hasHabit), func(t *testing.T) {
			of := subjecttest.Calibrated(harness.DefaultPlan(), true)
			if hasHabit {
				of.System.Habits = []explore.Setting{{Name: "joint", Values: []string{"auto", "explicit", "lasting"}}}
			}
			s := New(of)
			c := s.cells[slices.IndexFunc(s.cells, func(c *cell) bool { return c.Name == "demote-member.committed.new-leader" })]
			for seed := range uint64(10) {
				habits := s.habitsOf(c.Cell, seed, true)
				if c.Cell.IsLikely != hasHabit || slices.Equal(habits, []string{"joint=lasting"}) != hasHabit {
					t.Errorf("with the habit %t, it is likely: %t, and has %q, want both only with the habit",
						hasHabit, c.Cell.IsLikely, habits)
				}
			}
		})
	}
}
