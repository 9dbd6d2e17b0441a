package trial

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

func TestOnlyACrashNeedsTheSameReasonToFailLikeAnotherTest(t *testing.T) {
	withExit := func(kind, line string) *rundir.Judgement {
		exits := &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Exit: &histories.Exit{Tail: []string{line}}}}}
		return &rundir.Judgement{Kind: kind, Results: []checkers.Result{{Verdict: checkers.Invalid, Evidence: exits}}}
	}
	for kind, want := range map[string]bool{"stale-read": true, "crash": false} {
		o := &Outcome{Judgement: withExit(kind, "panic: the snapshot is missing")}
		if got := o.FailsLike(withExit(kind, "panic: the log has a gap")); got != want {
			t.Errorf("%s with another exit: %t, want %t", kind, got, want)
		}
		if !o.FailsLike(o.Judgement) || o.FailsLike(withExit("lost-write", "panic: the snapshot is missing")) {
			t.Errorf("%s does not fail like itself, or fails like a lost write", kind)
		}
	}
}

func TestSearchesBisectionsAndNightsAgreeOnTheSameFailure(t *testing.T) {
	failed := func(kind, lastLine string) (*Outcome, results.Failure) {
		exits := &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Exit: &histories.Exit{Tail: []string{lastLine}}}}}
		j := &rundir.Judgement{Kind: kind, Results: []checkers.Result{{Verdict: checkers.Invalid, Evidence: exits}}}
		return &Outcome{Judgement: j, Run: new(results.Run)}, tally.FailureOf(j, &j.Results[0])
	}
	for kind, want := range map[string]bool{"lost-write": true, "crash": false} {
		first, a := failed(kind, "panic: the log has a gap")
		second, b := failed(kind, "panic: the snapshot is missing")
		var search results.Exploration
		tally.CollectFailure(&search, a)
		inSearch := tally.CollectFailure(&search, b) == nil
		answer, _ := second.AnswerTo(first.Failure())
		if inNight := a.Symptom() == b.Symptom(); inSearch != want || inNight != want || (answer == recurrence.Fails) != want {
			t.Errorf("%s: in a search %t, in a night %t, and the answer %d; want %t", kind, inSearch, inNight, answer, want)
		}
	}
}

func TestATimeoutOnABusyMachineDoesNotRepeatAFailure(t *testing.T) {
	judged := []checkers.Result{{Checker: "service", Verdict: checkers.Invalid, Timed: true}}
	o := &Outcome{Judgement: &rundir.Judgement{Kind: "no-service", Results: judged}, Run: new(results.Run)}
	for overloaded, want := range map[bool]recurrence.Answer{false: recurrence.Fails, true: recurrence.Inconclusive} {
		o.WasOverloaded = overloaded
		if got, _ := o.AnswerTo(o.Failure()); got != want {
			t.Errorf("overloaded is %t: got the answer %d, want %d", overloaded, got, want)
		}
	}
}
