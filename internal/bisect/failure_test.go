package bisect

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// outcome returns a test with a violation of a kind, or a valid one for "", in which some checks were lost.
func outcome(kind string, lost ...string) *trial.Outcome {
	o := &trial.Outcome{Judgement: &harness.Judgement{Kind: kind}, Run: new(reports.Run)}
	o.Facts.Program = &rundir.Program{LostChecks: lost}
	if kind != "" {
		o.Judgement.Status = harness.StatusInvalid
		o.Judgement.Results = []checkers.Result{{Checker: "service", Verdict: checkers.Invalid, Timed: true}}
	}
	return o
}

func TestAVariantWithoutFaultsPassesOnlyIfTheRunHadNone(t *testing.T) {
	withFault := func(o *trial.Outcome) *trial.Outcome {
		faults := &checkers.FaultsEvidence{ByName: map[string]int{"kill": 1}}
		o.Judgement.Results = append(o.Judgement.Results, checkers.Result{Verdict: checkers.Valid, Evidence: faults})
		return o
	}
	f := &failure{Outcome: withFault(outcome("outage"))}
	if got := f.answerOf(outcome("")); got != inconclusive {
		t.Errorf("without a fault: got the answer %d", got)
	}
	if got := f.answerOf(withFault(outcome(""))); got != passes {
		t.Errorf("with a fault: got the answer %d", got)
	}
}

func TestOnlyTheSameFailureFailsAndOnlyAFullCheckPasses(t *testing.T) {
	overloaded := outcome("outage")
	overloaded.WasOverloaded = true
	undecided := outcome("")
	undecided.Judgement.Status = harness.StatusUnknown
	undecided.Judgement.Results = []checkers.Result{{Checker: "linearizability", Verdict: checkers.Unknown}}
	excused := outcome("")
	excused.Judgement.Known = []known.Count{{Entry: known.Entry{Kind: "outage"}, Count: 1}}
	knownBug := openbugs.Causes()[0]

	f := &failure{Outcome: outcome("outage", "lost before")}
	for name, c := range map[string]struct {
		outcome *trial.Outcome
		want    answer
	}{
		"the same failure":                 {outcome("outage", "lost before", "votes"), fails},
		"another failure":                  {outcome("stale-read"), inconclusive},
		"a timeout on a busy machine":      {overloaded, inconclusive},
		"a failure that may be known":      {outcome("outage", knownBug), inconclusive},
		"a pass":                           {outcome("", "lost before", knownBug), passes},
		"a pass without a check":           {outcome("", "votes"), inconclusive},
		"a pass by an entry the run lacks": {excused, inconclusive},
		"an undecided test":                {undecided, inconclusive},
	} {
		if got := f.answerOf(c.outcome); got != c.want {
			t.Errorf("%s: got the answer %d, want %d", name, got, c.want)
		}
	}
}
