package statuses

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/record/aside"
)

func TestAConfirmedSuspicionIsAViolationOnlyWithItsPremises(t *testing.T) {
	type events = []histories.Event
	seen, own := &Seen{Statuses: 40, hasVoters: true}, &Seen{Statuses: 40, isOwn: true}
	suspicion := (&suspicion{
		Invariant: invariants.CommitRule, Node: "n1", Text: "n1 committed alone", Witnesses: []string{"n2"},
	}).Events()
	after := func(later ...events) events { return append(slices.Clone(suspicion), slices.Concat(later...)...) }
	exitOf := func(node string) events { return events{{F: histories.Exited, Node: node}} }
	wrong := errors.New("it counts bytes")
	fit := seen.Events(nil)
	for _, c := range []struct {
		events   events
		breaches []checkers.BrokenAssumption
		verdict  checkers.Verdict
		summary  string
	}{
		{after(fit), nil, checkers.Invalid, "I9, commit rule: n1 committed alone."},
		{seen.Events(errUntested), nil, checkers.Valid, "40 statuses show no commit without a quorum"},
		{(&Seen{Statuses: 9}).Events(errUntested), nil, checkers.Valid, "9 statuses show no entry that a running process has dropped and no leader without a vote; commits were not checked"},
		{append(seen.Events(errUntested), aside.Observe(unconfirmed, "a commit", "").Event()), nil, checkers.Valid, "apart from one or more suspicions"},
		{new(Seen).Events(errUntested), nil, checkers.Valid, "not checked: no status has"},
		{events{histories.Event{F: watchEvent, Key: indexesIgnored, Error: "the plan has --ignore-indexes"}}, nil, checkers.Valid, "--ignore-indexes"},
		{after(seen.Events(wrong)), nil, checkers.Valid, "may mean something else: it counts bytes"},
		{after(seen.Events(errUntested)), nil, checkers.Unknown, "could not test what the indexes mean"},
		{after(own.Events(errUntested)), nil, checkers.Invalid, "n1 committed alone"},
		{own.Events(wrong), nil, checkers.Invalid, "it counts bytes"},
		{after(exitOf("n2"), fit), nil, checkers.Unknown, "n2 has exited"},
		{after(exitOf("n3"), fit), nil, checkers.Invalid, "n1 committed alone"},
		{after(fit, exitOf("n2")), nil, checkers.Invalid, "n1 committed alone"},
		{after(fit, events{{F: histories.Lost, Node: "n2", Since: time.Second}}), nil, checkers.Invalid, "n1 committed alone"},
		{after(fit), []checkers.BrokenAssumption{{Node: "n3"}}, checkers.Unknown, "may not survive"},
		{after(fit), []checkers.BrokenAssumption{{Node: "n3", At: time.Second}}, checkers.Invalid, "n1 committed alone"},
	} {
		run := &checkers.Run{Breaches: c.breaches}
		for i, e := range c.events {
			e.Process = histories.Observer
			e.Time = time.Duration(i) * time.Second
			run.History = append(run.History, e)
		}
		run.Doubts = Checker{}.Doubts(run)
		result := judging.JudgeAll(t.Context(), run, []checkers.Checker{Checker{}})[0]
		if result.EffectiveVerdict() != c.verdict || !strings.Contains(result.Summary, c.summary) {
			t.Errorf("%s: %s; want %s with %q", result.Verdict, result.Summary, c.verdict, c.summary)
		}
	}
}
