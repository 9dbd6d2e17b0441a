package tally

import (
	"fmt"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestTheVerdictOfWorkersNamesTheirKnownFindings(t *testing.T) {
	// withCrashes returns the counts for two known findings, of which the stale read never occurs.
	withCrashes := func(crashes int) []known.Count {
		return []known.Count{
			{Kind: "crash", Count: crashes},
			{Kind: "stale-read", Count: 0},
		}
	}
	var sum Tally
	// Each of three workers runs one test.
	for _, crashes := range []int{3, 0, 1} {
		var worker Tally
		var part results.Exploration
		worker.Add(Passed, 1)
		worker.AddKnown(withCrashes(crashes), "")
		worker.Conclude(&part)
		sum.Merge(Of(&part))
	}
	var all results.Exploration
	sum.Conclude(&all)
	const want = "No new violation in 3 tests with 0 faults; known findings in 2 tests"
	if got := rundir.Status(all.Status); got != rundir.StatusValid {
		t.Errorf("the status is %s, want %s", got, rundir.StatusValid)
	}
	if all.Headline != want {
		t.Errorf("the headline is %q, want %q", all.Headline, want)
	}
	// The sum counts the two tests with crashes, and not their four crashes.
	if !slices.Equal(all.Known, withCrashes(2)) {
		t.Errorf("the known findings are %v, want %v", all.Known, withCrashes(2))
	}
}

func TestASearchIsNotValidIfKnownFindingsCutOffMostOfItsTests(t *testing.T) {
	for _, c := range []struct {
		kind string
		// tests says how many of the ten tests have the finding.
		tests int
		want  rundir.Status
	}{
		// Exactly half of the tests may be cut off.
		{kind: known.Outage, tests: 5, want: rundir.StatusValid},
		{kind: known.Outage, tests: 6, want: rundir.StatusUnknown},
		{kind: known.Any, tests: 6, want: rundir.StatusUnknown},
		// A known stale read cuts off no test.
		{kind: "stale-read", tests: 10, want: rundir.StatusValid},
	} {
		t.Run(fmt.Sprintf("kind=%v,tests=%v", c.kind, c.tests), func(t *testing.T) {
			var worker, sum Tally
			worker.Add(Passed, 10)
			for range c.tests {
				worker.AddKnown([]known.Count{{Kind: c.kind, Count: 1}}, "")
			}
			var part results.Exploration
			worker.Conclude(&part)
			sum.Merge(Of(&part))
			if got := sum.Verdict(); got.Status != c.want {
				t.Errorf("the verdict is %+v, want %s", got, c.want)
			}
		})
	}
}

func TestOnlyTheFirstTestWithAKnownFindingIsKept(t *testing.T) {
	var worker Tally
	worker.Add(Passed, 2)
	outage := func() []known.Count { return []known.Count{{Kind: known.Outage, Count: 1}} }
	if !worker.AddKnown(outage(), "first") {
		t.Error("AddKnown() = false for the first test, want true")
	}
	if worker.AddKnown(outage(), "second") {
		t.Error("AddKnown() = true for the second test, want false")
	}
	var part results.Exploration
	worker.Conclude(&part)
	if len(part.Known) != 1 {
		t.Fatalf("the known findings are %v, want only the outage", part.Known)
	}
	if got, want := part.Known[0].Report, "first"; got != want {
		t.Errorf("the finding has the report %q, want %q", got, want)
	}
}
