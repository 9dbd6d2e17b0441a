package tally

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

func TestTheVerdictOfATally(t *testing.T) {
	type counts = map[Outcome]int
	const valid, invalid = rundir.StatusValid, rundir.StatusInvalid
	const unknown, failed = rundir.StatusUnknown, rundir.StatusFailed
	for name, c := range map[string]struct {
		counts         counts
		obstacle, want rundir.Status
	}{
		"no test":                           {want: unknown},
		"one test":                          {counts: counts{Passed: 1}, want: valid},
		"one decided test of a thousand":    {counts: counts{Passed: 1, Undecided: 999}, want: unknown},
		"half of the tests decided":         {counts: counts{Passed: 5, Undecided: 5}, want: unknown},
		"more than half decided":            {counts: counts{Passed: 4, Calm: 2, Undecided: 5}, want: valid},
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
			if got := tally.Verdict(); got.Status != c.want || got.Reason == "" {
				t.Errorf("the verdict is %+v, want %s with a reason", got, c.want)
			}
		})
	}
}

func TestTheVerdictNamesWhatWasLeftOutOnce(t *testing.T) {
	var tally Tally
	tally.Add(Passed, 3)
	if got := tally.Verdict().Reason; got != "No violation in 3 tests" {
		t.Errorf("the reason is %q, want only that there is no violation in 3 tests", got)
	}
	tally.LeaveOut("large values", "1 node")
	tally.LeaveOut("1 node")
	got := tally.Verdict()
	if got.Status != rundir.StatusValid || !strings.HasSuffix(got.Reason, ": 1 node; large values") {
		t.Errorf("got %+v, want valid, with 1 node and large values named once each", got)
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
	var sent, received reports.Exploration
	if part.Count(Violation) > 0 {
		sent.Failures = []reports.Failure{{Tests: part.Count(Violation)}}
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
	seen := make(map[rundir.Status]bool)
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		var whole, merged Tally
		parts := make([]Tally, 1+random.IntN(4))
		for range random.IntN(8) {
			// An event is the outcome of a test, or one of the five other cases below.
			event := random.IntN(int(outcomeCount) + 5)
			for _, tally := range []*Tally{&whole, &parts[random.IntN(len(parts))]} {
				switch event - int(outcomeCount) {
				case 0:
					tally.Obstruct(rundir.StatusUnknown, "a doubt")
				case 1:
					tally.Obstruct(rundir.StatusFailed, "an error")
				case 2:
					tally.LeaveOut("1 node")
				case 3, 4:
					tally.AddNamed("kill", event%2 == 0)
				default:
					tally.Add(Outcome(event), 1)
				}
			}
		}
		for _, part := range parts {
			merged.Merge(throughJSON(t, part))
		}
		if merged.Verdict() != whole.Verdict() {
			t.Fatalf("seed %d: %+v, want %+v", seed, merged.Verdict(), whole.Verdict())
		}
		seen[whole.Verdict().Status] = true
	}
	if len(seen) != 4 {
		t.Errorf("the seeds have given the statuses %v, want all four", seen)
	}
}
