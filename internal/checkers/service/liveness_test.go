package service

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestANodeThatCouldNotBeReachedHasNotServed(t *testing.T) {
	for attempt, want := range map[histories.AttemptKind]bool{histories.AttemptNotLeader: true, histories.AttemptNotSent: false} {
		events := []histories.Event{{Type: histories.Invoke, Node: "n2"}, {Index: 1, Type: histories.OK, Node: "n1"}}
		events[1].SetEarlier([]histories.Attempt{{Node: "n2", Kind: attempt}})
		if _, hasServed := firstService("n2", events, 0); hasServed != want {
			t.Errorf("after the attempt %s: %t, want %t", attempt, hasServed, want)
		}
	}
}

func TestANodeHasNotServedAnOperationThatWasRetriedElsewhereForAnUnknownReason(t *testing.T) {
	events := []histories.Event{{Type: histories.Invoke, Node: "n2"}, {Index: 1, Type: histories.OK, Node: "n1", Attempts: 2}}
	if at, hasServed := firstService("n2", events, 0); hasServed {
		t.Errorf("n2 has served at %s", at)
	}
}

func TestLiveness(t *testing.T) {
	const bound = 10 * time.Second
	for name, test := range map[string]struct {
		history func(l *checktest.Timeline)
		want    checkers.Verdict
		says    string
	}{
		"every node answers": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(5, 1, histories.Healed, "n1")
			l.Asks("n1", 6, 7, histories.OK, true)
			l.Asks("n2", 7, 8, histories.OK, true)
			l.Asks("n3", 8, 9, histories.OK, true)
		}, checkers.Valid, "every node answered within 4.0 s"},
		"an operation of the timed part is an answer too": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(5, 1, histories.Healed, "n1")
			l.Asks("n1", 6, 7, histories.OK, false)
			l.Asks("n2", 7, 8, histories.OK, false)
			l.Asks("n3", 8, 9, histories.OK, false)
		}, checkers.Valid, ""},
		"a node answers after the heal, but no final read": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Healed, "n1")
			for _, node := range []string{"n1", "n2", "n3"} {
				l.Asks(node, 2, 3, histories.OK, false)
			}
			l.Asks("n1", 4, 5, histories.OK, true)
			l.Asks("n2", 4, 5, histories.OK, true)
			l.Asks("n3", 4, 9, histories.Fail, true)
			l.Asks("n3", 9, 14, histories.Info, true)
		}, checkers.Invalid, "n3 served no final read within 10s"},
		"the final reads end early": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Healed, "n1")
			for _, node := range []string{"n1", "n2", "n3"} {
				l.Asks(node, 2, 3, histories.OK, false)
			}
			l.Asks("n3", 4, 9, histories.Info, true)
		}, checkers.Valid, ""},
		"a follower refuses, and the leader answers": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Healed, "n1")
			l.Asks("n1", 6, 7, histories.OK, true)
			l.Asks("n2", 7, 8, histories.OK, true)
			l.Asks("n3", 8, 9, histories.OK, true)
			l.Events[len(l.Events)-1].Node = "n1"
		}, checkers.Valid, "every node answered within 8.0 s"},
		"every node refuses": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Healed, "n1")
			l.Asks("n1", 2, 3, histories.OK, true)
			l.Asks("n2", 2, 3, histories.OK, true)
			l.Asks("n3", 2, 22, histories.Fail, true)
			l.Events[len(l.Events)-1].Node = "n1"
		}, checkers.Invalid, "n3 served no operation"},
		"one never answers": {func(l *checktest.Timeline) {
			l.Asks("n3", 0, 1, histories.OK, false)
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(5, 1, histories.Healed, "n1")
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			for at := 7.0; at < 17; at += 2 {
				l.Asks("n3", at, at+2, histories.Info, true)
			}
		}, checkers.Invalid, "n3 served no operation within 10s of the last heal"},
		"one refuses all the time": {func(l *checktest.Timeline) {
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			for at := 7.0; at < 17; at++ {
				l.Asks("n3", at, at+1, histories.Fail, true)
			}
		}, checkers.Invalid, "n3 served no operation"},
		"one answers too late": {func(l *checktest.Timeline) {
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			l.Asks("n3", 7, 18, histories.OK, true)
		}, checkers.Invalid, "n3 served only 13.0 s after the start of the final reads"},
		"one is asked late and answers": {func(l *checktest.Timeline) {
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			l.Asks("n3", 20, 21, histories.OK, true)
		}, checkers.Valid, ""},
		"one is asked again only late": {func(l *checktest.Timeline) {
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			l.Asks("n3", 7, 8, histories.Fail, true)
			l.Asks("n3", 30, 31, histories.OK, true)
		}, checkers.Unknown, "n3 answered 26.0 s after the start"},
		"the run ends early": {func(l *checktest.Timeline) {
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			l.Asks("n3", 7, 9, histories.Info, true)
		}, checkers.Unknown, "only 2.0 s"},
		"a node is not asked": {func(l *checktest.Timeline) {
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
		}, checkers.Unknown, "n3 received no operation"},
		"only questions from before the heal": {func(l *checktest.Timeline) {
			e := histories.Event{Process: 0, F: "read", Key: "k", Node: "n3"}
			l.Next = 1
			l.At(1, e)
			l.Fault(2, 1, histories.Inject, "n3")
			l.Fault(5, 1, histories.Healed, "n3")
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			e.Type = histories.Info
			l.At(30, e)
		}, checkers.Unknown, "n3 received no operation"},
		"nothing happens after the heal": {func(l *checktest.Timeline) {
			l.Asks("n1", 0, 1, histories.OK, false)
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(5, 1, histories.Healed, "n1")
		}, checkers.Unknown, "n1 received no operation, n2 received no operation"},
		"no faults and no last reads": {func(l *checktest.Timeline) {
			l.Asks("n1", 0, 1, histories.OK, false)
		}, checkers.Unknown, "no final reads"},
		"a fault in force at the end": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(1, 1, histories.TookEffect, "n1")
			l.Asks("n1", 5, 6, histories.OK, true)
		}, checkers.Unknown, "fault 1 (pause) was still active"},
		"a fault that missed needs no heal": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(2, 1, histories.Missed, "n1")
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 5, 6, histories.OK, true)
			l.Asks("n3", 5, 6, histories.OK, true)
		}, checkers.Valid, ""},
		"silent, but stuck": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n3")
			l.Fault(5, 1, histories.Stuck, "n3")
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			l.Asks("n3", 7, 20, histories.Info, true)
		}, checkers.Unknown, "pause of n3"},
		"silent, since a stranger killed it": {func(l *checktest.Timeline) {
			l.At(1, histories.Event{Process: histories.Observer, Type: histories.Info, F: "exit", Node: "n3", Exit: &histories.Exit{Signal: "SIGKILL"}})
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			l.Asks("n3", 7, 20, histories.Info, true)
		}, checkers.Unknown, "may have killed n3"},
		"silent, since it ended by itself": {func(l *checktest.Timeline) {
			l.At(1, histories.Event{Process: histories.Observer, Type: histories.Info, F: "exit", Node: "n3", Exit: &histories.Exit{Code: 2}})
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			l.Asks("n3", 7, 20, histories.Info, true)
		}, checkers.Invalid, "n3 served no operation"},
		"stuck at first, healed later, silent": {func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n3")
			l.Fault(4, 1, histories.Stuck, "n3")
			l.Fault(5, 1, histories.Healed, "n3")
			l.Asks("n1", 5, 6, histories.OK, true)
			l.Asks("n2", 6, 7, histories.OK, true)
			l.Asks("n3", 7, 20, histories.Info, true)
		}, checkers.Invalid, "n3 served no operation"},
	} {
		t.Run(name, func(t *testing.T) {
			var l checktest.Timeline
			test.history(&l)
			run := &checkers.Run{Nodes: []string{"n1", "n2", "n3"}, History: l.Events}
			result := (&Liveness{Bound: bound}).Check(context.Background(), run)
			if result.Verdict != test.want || !strings.Contains(result.Summary, test.says) {
				t.Errorf("%s: %s; want %s: %s", result.Verdict, result.Summary, test.want, test.says)
			}
		})
	}
}
