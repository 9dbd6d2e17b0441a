package tally

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestTheVerdictOfATally(t *testing.T) {
	type counts = map[Outcome]int
	const valid, invalid = rundir.StatusValid, rundir.StatusInvalid
	const unknown, failed = rundir.StatusUnknown, rundir.StatusFailed
	for name, c := range map[string]struct {
		counts counts
		// obstacle is passed to Obstruct. Its zero value is valid, which has no effect.
		obstacle rundir.Status
		want     rundir.Status
	}{
		"no test":                           {want: unknown},
		"one test":                          {counts: counts{Passed: 1}, want: valid},
		"one decided test of a thousand":    {counts: counts{Passed: 1, Undecided: 999}, want: unknown},
		"half of the tests decided":         {counts: counts{Passed: 5, Undecided: 5}, want: unknown},
		"more than half decided":            {counts: counts{Passed: 4, Calm: 2, Undecided: 5}, want: valid},
		"a third of many undecided":         {counts: counts{Passed: 20, Undecided: 10}, want: unknown},
		"a quarter of many undecided":       {counts: counts{Passed: 30, Undecided: 10}, want: valid},
		"no fault":                          {counts: counts{Calm: 9}, want: unknown},
		"a lost node":                       {counts: counts{Passed: 999, Failed: 1}, want: failed},
		"a lost node and an interruption":   {counts: counts{Passed: 9, Failed: 1}, obstacle: unknown, want: failed},
		"an interruption":                   {counts: counts{Passed: 9}, obstacle: unknown, want: unknown},
		"an error":                          {counts: counts{Passed: 9}, obstacle: failed, want: failed},
		"a violation and an error":          {counts: counts{Violation: 1}, obstacle: failed, want: invalid},
		"a violation among undecided tests": {counts: counts{Violation: 1, Undecided: 99, Failed: 9}, want: invalid},
	} {
		t.Run(name, func(t *testing.T) {
			var tally Tally
			for outcome, tests := range c.counts {
				tally.Add(outcome, tests)
			}
			tally.Obstruct(c.obstacle, "something")
			got := tally.Verdict()
			if got.Status != c.want {
				t.Errorf("the verdict is %+v, want %s", got, c.want)
			}
			if got.Reason == "" {
				t.Error("the verdict has no reason, want one")
			}
		})
	}
}

func TestTheVerdictNamesWhatWasLeftOutOnce(t *testing.T) {
	var tally Tally
	tally.Add(Passed, 3)
	if got, want := tally.Verdict().Reason, "No violation in 3 tests"; got != want {
		t.Errorf("the reason is %q, want %q", got, want)
	}
	tally.LeaveOut("large values", "1 node")
	tally.LeaveOut("1 node")
	want := Verdict{rundir.StatusValid, "No violation in 3 tests; left out: 1 node; large values"}
	if got := tally.Verdict(); got != want {
		t.Errorf("the verdict is %+v, want %+v", got, want)
	}
}

func TestANamedFaultMustTakeEffectInSomeTest(t *testing.T) {
	var tally Tally
	tally.Add(Passed, 3)
	tally.AddNamed("kill", false)
	if got := tally.Verdict(); got.Status != rundir.StatusUnknown || !strings.Contains(got.Reason, "kill") {
		t.Errorf("before the kill has taken effect: got %+v, want unknown with the fault named", got)
	}
	tally.AddNamed("kill", true)
	tally.AddNamed("kill", false)
	if got := tally.Verdict(); got.Status != rundir.StatusValid {
		t.Errorf("after the kill has taken effect once: got %+v, want valid", got)
	}
}

// throughJSON returns the tally that is read from the result of a worker.
func throughJSON(t *testing.T, part Tally) Tally {
	t.Helper()
	var sent, received results.Exploration
	// Of counts the violations from the failures, which Conclude does not write.
	if part.Count(Violation) > 0 {
		sent.Failures = []results.Failure{{Tests: part.Count(Violation)}}
	}
	part.Conclude(&sent)
	data, err := json.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &received); err != nil {
		t.Fatal(err)
	}
	return Of(&received)
}

func TestTheVerdictDoesNotDependOnTheDivisionAmongWorkers(t *testing.T) {
	const (
		seeds      = 500
		maxWorkers = 4
		// With many more events nearly every search would have a violation, which hides the other statuses.
		maxEvents = 7
	)
	events := []func(*Tally){
		func(tally *Tally) { tally.Add(Passed, 1) },
		func(tally *Tally) { tally.Add(Calm, 1) },
		func(tally *Tally) { tally.Add(Violation, 1) },
		func(tally *Tally) { tally.Add(Undecided, 1) },
		func(tally *Tally) { tally.Add(Failed, 1) },
		func(tally *Tally) { tally.Obstruct(rundir.StatusUnknown, "a doubt") },
		func(tally *Tally) { tally.Obstruct(rundir.StatusFailed, "an error") },
		func(tally *Tally) { tally.LeaveOut("1 node") },
		func(tally *Tally) { tally.AddNamed("kill", true) },
		func(tally *Tally) { tally.AddNamed("kill", false) },
	}
	seen := make(map[rundir.Status]bool)
	for seed := range uint64(seeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		var whole, merged Tally
		parts := make([]Tally, 1+random.IntN(maxWorkers))
		for range random.IntN(maxEvents + 1) {
			apply := events[random.IntN(len(events))]
			apply(&whole)
			apply(&parts[random.IntN(len(parts))])
		}
		for _, part := range parts {
			merged.Merge(throughJSON(t, part))
		}
		if merged.Verdict() != whole.Verdict() {
			t.Fatalf("seed %d: the merged verdict is %+v, want %+v", seed, merged.Verdict(), whole.Verdict())
		}
		seen[whole.Verdict().Status] = true
	}
	for _, status := range []rundir.Status{
		rundir.StatusValid, rundir.StatusInvalid, rundir.StatusUnknown, rundir.StatusFailed,
	} {
		if !seen[status] {
			t.Errorf("no seed has given the status %s, want at least one", status)
		}
	}
}

func TestTestsThatAKnownFindingLeavesUndecidedMayExceedAQuarter(t *testing.T) {
	tally := Tally{knownTests: 5}
	tally.Add(Passed, 20)
	tally.Add(Undecided, 12)
	if got := tally.Verdict(); got.Status != rundir.StatusValid {
		t.Errorf("the verdict is %+v, want valid", got)
	}
}
