package judging

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestThePromiseToTakeBackAnEmptyNodeEndsOnlySomeExcuses(t *testing.T) {
	lost := &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{{At: time.Minute}}}
	silent := &checkers.LivenessEvidence{Silent: []string{"n3"}, Bound: time.Minute}
	crash := histories.Fault{ID: 2, Name: "kill", Nodes: []string{"n1"}}
	isolation := histories.Fault{ID: 2, Name: "partition", Cut: []string{"n3>n1", "n3>n2"}}
	for name, c := range map[string]struct {
		evidence   checkers.Evidence
		unpromised bool
		leader     string
		beside     histories.Fault
		write      histories.Type
		want       checkers.Verdict
	}{
		"it stays silent":                {silent, false, "n3", crash, histories.Fail, checkers.Invalid},
		"the same without the promise":   {silent, true, "n1", histories.Fault{}, histories.OK, checkers.Unknown},
		"a loss under the same leader":   {lost, false, "n1", histories.Fault{}, histories.OK, checkers.Invalid},
		"a loss without the promise":     {lost, true, "n1", histories.Fault{}, histories.OK, checkers.Unknown},
		"a loss without a later write":   {lost, false, "n1", histories.Fault{}, histories.Fail, checkers.Unknown},
		"a loss after it was the leader": {lost, false, "n3", histories.Fault{}, histories.OK, checkers.Unknown},
		"a loss beside a crash":          {lost, false, "n1", crash, histories.OK, checkers.Unknown},
		"a loss while it could not vote": {lost, false, "n3", isolation, histories.OK, checkers.Invalid},
	} {
		wipe := histories.Fault{ID: 1, Name: "amnesia", Nodes: []string{"n3"}, Leader: c.leader, Beyond: "it forgets"}
		if !c.unpromised {
			wipe.Params = map[string]string{faultspec.Rejoin: faultspec.RejoinRequired}
		}
		var l checktest.Timeline
		l.Step(10, 11, wipe)
		if c.beside.ID > 0 {
			l.Step(9, 20, c.beside)
		}
		write := histories.Event{F: "write", Key: "k", Node: "n2", Value: histories.Int(1)}
		l.At(12, write)
		write.Type = c.write
		l.At(13, write)
		slices.SortStableFunc(l.Events, func(a, b histories.Event) int { return cmp.Compare(a.Time, b.Time) })
		run := &checkers.Run{
			Nodes: []string{"n1", "n2", "n3"}, History: l.Events,
			Breaches: []checkers.BrokenAssumption{{Node: "n3", At: 10 * time.Second, Faults: "amnesia"}},
		}
		results := JudgeAll(t.Context(), run, []checkers.Checker{checktest.Found{Verdict: checkers.Invalid, Evidence: c.evidence}})
		if got := Overall(results); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
