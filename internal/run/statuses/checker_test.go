package statuses

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
)

func TestAConfirmedSuspicionIsAViolationOnlyWithItsPremises(t *testing.T) {
	seen := &Seen{Statuses: 40}
	suspicion := (&Suspicion{Invariant: invariants.CommitRule, Node: "n1", Text: "n1 committed alone"}).Event()
	exit := histories.Event{F: histories.Exited, Node: "n2"}
	fit, unfit := seen.CheckedEvent(nil), seen.CheckedEvent(errors.New("it counts bytes"))
	for _, c := range []struct {
		events   []histories.Event
		breaches []checkers.BrokenAssumption
		verdict  checkers.Verdict
		summary  string
	}{
		{[]histories.Event{suspicion, fit}, nil, checkers.Invalid, "I9, commit rule: n1 committed alone."},
		{[]histories.Event{seen.Event()}, nil, checkers.Valid, "40 statuses show no"},
		{[]histories.Event{new(Seen).Event()}, nil, checkers.Valid, "not checked: no status has"},
		{[]histories.Event{suspicion, unfit}, nil, checkers.Valid, "may mean something else: it counts bytes"},
		{[]histories.Event{suspicion, seen.Event()}, nil, checkers.Valid, "unconfirmed: n1 committed alone"},
		{[]histories.Event{suspicion, exit, fit}, nil, checkers.Valid, "n2 has exited"},
		{[]histories.Event{suspicion, fit}, []checkers.BrokenAssumption{{Node: "n3"}}, checkers.Valid, "may not survive"},
	} {
		run := &checkers.Run{Breaches: c.breaches}
		for i, e := range c.events {
			e.Process = histories.Observer
			e.Time = time.Duration(i) * time.Second
			run.History = append(run.History, e)
		}
		if result := (Checker{}).Check(t.Context(), run); result.Verdict != c.verdict ||
			!strings.Contains(result.Summary, c.summary) {
			t.Errorf("%s: %s; want %s with %q", result.Verdict, result.Summary, c.verdict, c.summary)
		}
	}
}
