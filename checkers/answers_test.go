package checkers

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

func TestANodeThatAnswersIsNotCalledSilent(t *testing.T) {
	for name, c := range map[string]struct {
		text             string
		cut              bool
		liveness, errors Verdict
		says             string
	}{
		"no answer":   {"context deadline exceeded", false, Invalid, Valid, "n1 did not answer within 10s"},
		"an error":    {"500 Internal Server Error: 7", false, Invalid, Valid, "only with errors for 10s after the last heal (the last error of n1: \"500"},
		"its timeout": {"504 Gateway Timeout", false, Invalid, Valid, "n1 answered only with errors"},
		"too long":    {"the answer was cut off", true, Unknown, Unknown, "the answers of n1 to the final reads were too long"},
	} {
		var l timeline
		for at := 1.0; at < 13; at++ {
			l.asks("n1", at, at+1, histories.Info, true)
			l.events[len(l.events)-1].Error, l.events[len(l.events)-1].Cut = c.text, c.cut
		}
		run := &Run{Nodes: []string{"n1"}, History: l.events}
		if got := (&Liveness{Bound: 10 * time.Second}).Check(t.Context(), run); got.Verdict != c.liveness || !strings.Contains(got.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
		if got := new(Errors).Check(t.Context(), run); got.Verdict != c.errors {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
	}
}

func TestAQuorumWhoseAnswersAreTooLongServes(t *testing.T) {
	for cut, want := range map[bool]Verdict{false: Invalid, true: Valid} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3"}}
		o.clients(0, 1, o.nodes...)
		o.injects(2, 1, "pause", "", "n3")
		o.clients(3, 30)
		for i := range o.events {
			o.events[i].Cut = cut && o.events[i].Process >= 0 && o.events[i].Type == histories.Info
		}
		if got, _ := o.judged(t, &QuorumServes{Bound: 10 * time.Second}); got.Verdict != want {
			t.Errorf("cut: %v: %s: %s", cut, got.Verdict, got.Summary)
		}
	}
}

func TestAnErrorCountsForTheNodeThatReturnedIt(t *testing.T) {
	var l timeline
	for at := 1.0; at < 25; at += 2 {
		for i, first := range []string{"n1", "n2"} { // both operations end at n2
			l.asks(first, at+float64(i), at+float64(i)+1, histories.Info, true)
			end := &l.events[len(l.events)-1]
			end.Node = "n2"
			end.Error = map[string]string{"n1": "500 Internal Server Error", "n2": "context deadline exceeded"}[first]
		}
	}
	run := &Run{Nodes: []string{"n1", "n2"}, History: l.events}
	got := (&Liveness{Bound: 10 * time.Second}).Check(t.Context(), run).Summary
	if !strings.Contains(got, "n1 did not answer") || !strings.Contains(got, "n2 answered only with errors") {
		t.Error(got)
	}
}
