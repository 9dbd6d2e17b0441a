package causes

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
)

func TestAFailedWriteWithoutANodeNamesTheFollowerThatLags(t *testing.T) {
	state := func(node string, at uint64) histories.Event {
		return histories.Event{Process: histories.Observer, Node: node, State: &histories.State{At: at}}
	}
	demand := histories.Event{Process: histories.Observer, F: histories.Probed, Key: histories.WriteStopped, Node: "n1"}
	r := Run{
		Nodes:   []string{"n1", "n2", "n3"},
		History: []histories.Event{state("n1", 9), state("n2", 9), state("n3", 4), demand},
	}
	r.Timeline = timeline.New(r.History, r.Nodes, nil, nil)
	if c := r.neededFollower(); c.Text != "" {
		t.Errorf("a demand that was met has the cause %q", c.Text)
	}
	r.History[3].Error = "no answer"
	if c := r.neededFollower(); !strings.Contains(c.Text, "n3 had applied only 4 of 9") || c.Place.Part != CatchUp {
		t.Errorf("the cause is %+v", c)
	}
	r.History[2] = state("n3", 9)
	if c := r.neededFollower(); !strings.Contains(c.Text, "n2 and n3 accepted no write") || c.Place.IsKnown() {
		t.Errorf("without a node that lags, the cause is %+v", c)
	}
}
