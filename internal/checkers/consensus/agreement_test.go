package consensus

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func told(at time.Duration, node string, index uint64, content string) histories.Event {
	return histories.Event{
		Time: at, Process: histories.Observer, Type: histories.Info, F: "state", Node: node,
		State: &histories.State{At: index, Parts: map[string]string{"content": content, "members": "n1, n2"}},
	}
}

func TestNodesThatAgreedMustHoldTheSame(t *testing.T) {
	silent := histories.Event{Time: 9, Process: histories.Observer, Type: histories.Info, F: "state", Node: "n2", Error: "connection refused"}
	for name, c := range map[string]struct {
		events   []histories.Event
		promised bool
		verdict  checkers.Verdict
		says     string
	}{
		"the same": {[]histories.Event{told(1, "n1", 7, "a"), told(2, "n2", 7, "a")}, true, checkers.Valid, "content, members after change 7"},
		"one catches up": {
			[]histories.Event{told(1, "n1", 7, "a"), told(2, "n2", 5, "b"), told(3, "n2", 7, "a")}, true, checkers.Valid, "after change 7",
		},
		"another content":       {[]histories.Event{told(1, "n1", 7, "a"), told(2, "n2", 7, "b")}, true, checkers.Invalid, `after the same change 7 the nodes differ in content: "a" on n1; "b" on n2`},
		"another, before":       {[]histories.Event{told(1, "n1", 6, "a"), told(2, "n2", 6, "b"), told(3, "n1", 7, "c"), told(4, "n2", 7, "c")}, true, checkers.Invalid, "same change 6"},
		"it changed by itself":  {[]histories.Event{told(1, "n1", 7, "a"), told(2, "n1", 7, "b"), told(3, "n2", 7, "b")}, true, checkers.Invalid, `change 7 n1 differs from itself in content: "a" on n1 at first; "b" on n1 later`},
		"one stays behind":      {[]histories.Event{told(1, "n1", 7, "a"), told(2, "n2", 5, "b")}, true, checkers.Unknown, "5 of 7"},
		"one is silent":         {[]histories.Event{told(1, "n1", 7, "a"), silent}, true, checkers.Unknown, "n2 did not answer: connection refused"},
		"one was not asked":     {[]histories.Event{told(1, "n1", 7, "a")}, true, checkers.Unknown, "n2 was not polled"},
		"none was asked":        {nil, true, checkers.Unknown, "ended before"},
		"the system has no way": {nil, false, checkers.Valid, "not checked"},
	} {
		r := (&Agreement{Promised: c.promised}).Check(context.Background(), &checkers.Run{Nodes: []string{"n1", "n2"}, History: c.events})
		if r.Verdict != c.verdict || !strings.Contains(r.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}
