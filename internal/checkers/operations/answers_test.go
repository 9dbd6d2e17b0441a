package operations

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/service"
)

func TestANodeThatAnswersIsNotCalledSilent(t *testing.T) {
	for name, c := range map[string]struct {
		text             string
		cut              bool
		liveness, errors checkers.Verdict
		says             string
	}{
		"no answer":   {"context deadline exceeded", false, checkers.Invalid, checkers.Valid, "n1 served no operation within 10s"},
		"an error":    {"500 Internal Server Error: 7", false, checkers.Invalid, checkers.Valid, "served no operation within 10s of the start of the final reads (the last error that n1 returned: \"500"},
		"its timeout": {"504 Gateway Timeout", false, checkers.Invalid, checkers.Valid, "the last error that n1 returned"},
		"too long":    {"the answer was cut off", true, checkers.Unknown, checkers.Unknown, "the answers of n1 to the final reads were too long"},
	} {
		var l checktest.Timeline
		for at := 1.0; at < 13; at++ {
			l.Asks("n1", at, at+1, histories.Info, true)
			l.Events[len(l.Events)-1].Error, l.Events[len(l.Events)-1].Cut = c.text, c.cut
		}
		run := &checkers.Run{Nodes: []string{"n1"}, History: l.Events}
		if got := (&service.Liveness{Bound: 10 * time.Second}).Check(t.Context(), run); got.Verdict != c.liveness || !strings.Contains(got.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
		if got := new(Errors).Check(t.Context(), run); got.Verdict != c.errors {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
	}
}

func TestAnErrorCountsForTheNodeThatReturnedIt(t *testing.T) {
	var l checktest.Timeline
	for at := 1.0; at < 25; at += 2 {
		for i, first := range []string{"n1", "n2"} { // both operations end at n2
			l.Asks(first, at+float64(i), at+float64(i)+1, histories.Info, true)
			end := &l.Events[len(l.Events)-1]
			end.Node = "n2"
			end.Error = map[string]string{"n1": "500 Internal Server Error", "n2": "context deadline exceeded"}[first]
		}
	}
	run := &checkers.Run{Nodes: []string{"n1", "n2"}, History: l.Events}
	got := (&service.Liveness{Bound: 10 * time.Second}).Check(t.Context(), run).Summary
	if !strings.Contains(got, "n1 served no operation") || !strings.Contains(got, "the last error that n2 returned") {
		t.Error(got)
	}
}

func TestALaterRedirectReplacesTheLastErrorOfANode(t *testing.T) {
	var l checktest.Timeline
	for at := 1.0; at < 13; at++ {
		l.Asks("n1", at, at+1, histories.Info, true)
		end := &l.Events[len(l.Events)-1]
		end.Error = "503 Service Unavailable"
		if at > 5 {
			end.Node = "n2"
			end.Earlier = &[]histories.Attempt{{Node: "n1", Kind: histories.AttemptNotLeader, Error: "307 Temporary Redirect"}}
		}
	}
	run := &checkers.Run{Nodes: []string{"n1"}, History: l.Events}
	got := (&service.Liveness{Bound: 10 * time.Second}).Check(t.Context(), run).Summary
	if !strings.Contains(got, `the last error that n1 returned: "307`) {
		t.Error(got)
	}
}
