package timeline

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

var five = []string{"n1", "n2", "n3", "n4", "n5"}

// split returns the cut links between groups of nodes such as "n1 n2|n3". Each other node is alone.
func split(groups string) (cut []string) {
	for _, from := range five {
		for _, to := range five {
			together := from == to
			for group := range strings.SplitSeq(groups, "|") {
				together = together || strings.Contains(group, from) && strings.Contains(group, to)
			}
			if !together {
				cut = append(cut, from+">"+to)
			}
		}
	}
	return cut
}

func partition(id int, groups string, phase histories.Phase, at time.Duration) histories.Event {
	fault := &histories.Fault{ID: id, Name: "partition", Phase: phase, Cut: split(groups)}
	return histories.Event{Time: at * time.Millisecond, Process: histories.Nemesis, Fault: fault}
}

func TestANodeIsIsolatedOnlyIfNoMajorityWasReachableOverThePeriod(t *testing.T) {
	for second, want := range map[string]bool{"n1 n2": true, "n1 n3": false} {
		c := New([]histories.Event{
			partition(1, "n1 n2|n3 n4 n5", histories.TookEffect, 1), partition(2, second, histories.TookEffect, 5),
			partition(1, "n1 n2|n3 n4 n5", histories.Heal, 6),
		}, five, nil, nil)
		if got := c.IsIsolated("n1", 2*time.Millisecond, time.Second); got != want {
			t.Errorf("with %s connected later: %t", second, got)
		}
	}
}

func TestAnElectionThatAPollShowsLateIsBeforeTheCut(t *testing.T) {
	for cutAt, want := range map[time.Duration]time.Duration{4950: 4950*time.Millisecond - 1, 1000: 5 * time.Second} {
		leader := &histories.Status{Up: true, Role: "leader", Term: 2}
		c := New([]histories.Event{
			partition(1, "", histories.TookEffect, cutAt),
			{Time: 5 * time.Second, Process: histories.Observer, Node: "n2", Status: leader},
		}, five, nil, nil)
		if got := c.Elections[0].At; got != want {
			t.Errorf("with a cut at %d ms it is at %s, want %s", cutAt, got, want)
		}
	}
}

func TestAHealingUndoesAChangeOfAMemberOnlyInReverseOrder(t *testing.T) {
	ids := map[string]int{"remove": 1, "add": 2}
	change := func(name string, phase histories.Phase, at time.Duration) histories.Event {
		fault := &histories.Fault{ID: ids[name], Name: name, Phase: phase, Nodes: []string{"n3"}}
		return histories.Event{Time: at, Process: histories.Nemesis, Fault: fault}
	}
	for healed, want := range map[[2]string]string{
		{"add", "remove"}: "was removed, was added, was removed, was added again",
		{"remove", "add"}: "was removed, was added",
	} {
		c := New([]histories.Event{
			change("remove", histories.TookEffect, 1), change("add", histories.TookEffect, 2),
			change(healed[0], histories.Heal, 3), change(healed[1], histories.Heal, 4),
		}, five, nil, nil)
		if got := strings.Join(lists.Map(c.ChangesOf("n3", time.Second), Change.Did), ", "); got != want {
			t.Errorf("if %s is healed first, n3 %s", healed[0], got)
		}
	}
}
