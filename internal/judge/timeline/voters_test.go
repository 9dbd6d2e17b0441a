package timeline

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

func TestOnlyTheVotersCountForAMinority(t *testing.T) {
	demotion := func(phase histories.Phase, at time.Duration) histories.Event {
		fault := &histories.Fault{ID: 2, Name: "demote", Phase: phase, Nodes: []string{"n4", "n5"}}
		return histories.Event{Time: at * time.Millisecond, Process: histories.Nemesis, Fault: fault}
	}
	c := New([]histories.Event{
		partition(1, "n1 n2|n3 n4 n5", histories.TookEffect, 1), demotion(histories.Inject, 10),
		demotion(histories.TookEffect, 20), demotion(histories.Heal, 30), demotion(histories.Healed, 40),
	}, five, nil, nil)
	for at, want := range map[time.Duration]string{5: "n1", 15: "", 25: "n3", 35: "", 45: "n1"} {
		at *= time.Millisecond
		for _, node := range []string{"n1", "n3"} {
			if got := c.IsIsolated(node, at, at); got != (node == want) {
				t.Errorf("%s at %s: %t", node, at, got)
			}
		}
	}
}

func TestOnlyANodeThatALeaderHasMissedForSomeTimeMayHaveLostItsVote(t *testing.T) {
	for _, c := range []struct {
		first   string
		until   time.Duration
		lacking string
		want    bool
	}{
		{"n1 n2 n3", 3000, "n3 n4 n5", true},
		{"n1 n2 n3", 100, "n3 n4 n5", false},
		{"n1 n2", 3000, "n3 n4 n5", false},
		{"n1 n2 n3", 3000, "n2 n3 n4 n5", false},
	} {
		line := New([]histories.Event{
			partition(1, c.first, histories.TookEffect, 1), partition(2, "n1 n2", histories.TookEffect, c.until),
		}, five, nil, nil)
		if got := line.MayCommitWithout(strings.Fields(c.lacking), time.Minute); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
