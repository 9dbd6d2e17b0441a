package checkers

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func (l *timeline) step(from, to float64, fault histories.Fault) {
	for i, phase := range []histories.Phase{histories.Inject, histories.TookEffect, histories.Heal, histories.Healed} {
		fault.Phase = phase
		event := histories.Event{Process: histories.Nemesis, Type: histories.Info, F: fault.Name, Fault: new(fault)}
		l.at([]float64{from, to}[i/2], event)
	}
}

func TestThePromiseToTakeBackAnEmptyNodeEndsOnlySomeExcuses(t *testing.T) {
	lost := &LinearizabilityEvidence{Violations: []Violation{{At: time.Minute}}}
	silent := &LivenessEvidence{Silent: []string{"n3"}, Bound: time.Minute}
	crash := histories.Fault{ID: 2, Name: "kill", Nodes: []string{"n1"}}
	isolation := histories.Fault{ID: 2, Name: "partition", Cut: []string{"n3>n1", "n3>n2"}}
	for name, c := range map[string]struct {
		evidence   Evidence
		unpromised bool
		leader     string
		beside     histories.Fault
		write      histories.Type
		want       Verdict
	}{
		"it stays silent":                {silent, false, "n3", crash, histories.Fail, Invalid},
		"the same without the promise":   {silent, true, "n1", histories.Fault{}, histories.OK, Unknown},
		"a loss under the same leader":   {lost, false, "n1", histories.Fault{}, histories.OK, Invalid},
		"a loss without the promise":     {lost, true, "n1", histories.Fault{}, histories.OK, Unknown},
		"a loss without a later write":   {lost, false, "n1", histories.Fault{}, histories.Fail, Unknown},
		"a loss after it was the leader": {lost, false, "n3", histories.Fault{}, histories.OK, Unknown},
		"a loss beside a crash":          {lost, false, "n1", crash, histories.OK, Unknown},
		"a loss while it could not vote": {lost, false, "n3", isolation, histories.OK, Invalid},
	} {
		wipe := histories.Fault{ID: 1, Name: "amnesia", Nodes: []string{"n3"}, Leader: c.leader, Beyond: "it forgets"}
		if !c.unpromised {
			wipe.Params = map[string]string{faultspec.Rejoin: faultspec.RejoinRequired}
		}
		var l timeline
		l.step(10, 11, wipe)
		if c.beside.ID > 0 {
			l.step(9, 20, c.beside)
		}
		write := histories.Event{F: "write", Key: "k", Node: "n2", Value: histories.Int(1)}
		l.at(12, write)
		write.Type = c.write
		l.at(13, write)
		slices.SortStableFunc(l.events, func(a, b histories.Event) int { return cmp.Compare(a.Time, b.Time) })
		run := &Run{
			Nodes: []string{"n1", "n2", "n3"}, History: l.events,
			Breaches: []BrokenAssumption{{Node: "n3", At: 10 * time.Second, Faults: "amnesia"}},
		}
		results := JudgeAll(t.Context(), run, []Checker{found{Result{Verdict: Invalid, Evidence: c.evidence}}})
		if got := Overall(results); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
