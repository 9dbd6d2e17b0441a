package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

func TestAChangeWithoutARequestExplainsOnlyLaterFindingsThatDependOnTheVoters(t *testing.T) {
	for _, c := range []struct {
		demand string
		since  time.Duration
		want   checkers.Verdict
	}{
		{histories.MembersHealed, time.Second, checkers.Unknown},
		{histories.WriteAbsent, time.Second, checkers.Unknown},
		{histories.MembersHealed, 3 * time.Second, checkers.Invalid},
		{histories.WriteKept, time.Second, checkers.Invalid},
		{histories.AnswerCurrent, time.Second, checkers.Invalid},
	} {
		run := &checkers.Run{History: []histories.Event{
			{Process: histories.Observer, Time: 2 * time.Second, F: histories.Probed, Key: c.demand, Error: "no"},
			{Process: histories.Observer, Time: 4 * time.Second, F: evidence.MembersUnasked, Since: c.since},
		}}
		got := judgeWithDoubts(t.Context(), withTimeline(run, nil), service.Probes(run.History))[0]
		if got.Verdict != c.want || strings.Contains(got.Summary, "manages-members") != (c.want == checkers.Unknown) {
			t.Errorf("%+v: %s: %s", c, got.Verdict, got.Summary)
		}
	}
}

func TestAFindingNamesTheGoroutinesThatWereDelayedOnItsNodeBeforeIt(t *testing.T) {
	step := func(phase histories.Phase, at time.Duration, proof ...string) histories.Event {
		fault := &histories.Fault{ID: 1, Name: "cpu", Phase: phase, Params: map[string]string{"delay": "1s"}, Proof: proof}
		return histories.Event{Process: histories.Nemesis, Time: at, Fault: fault}
	}
	run := withTimeline(&checkers.Run{History: []histories.Event{
		step(histories.Inject, 2), step(histories.Heal, 4, "n1: 2 delays of apply", "n2: 3 delays of tick"),
	}}, nil)
	for at, want := range map[time.Duration]string{1: "an exit\nits log", 3: "an exit [n2 had 3 delays of tick]\nits log"} {
		exit := checkers.Finding{Nodes: []string{"n2"}, To: at}
		results := []checkers.Result{checkers.Result{Summary: "an exit\nits log"}.WithFindings(exit)}
		nameDelays(results, run.timeline)
		if results[0].Summary != want {
			t.Errorf("at %d: %q", at, results[0].Summary)
		}
	}
}
