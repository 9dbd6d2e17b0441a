package timeline

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

func TestATargetOfChurnIsNotSaidToHaveBeenRemoved(t *testing.T) {
	for name, want := range map[string]string{"remove": "was removed", "churn": "became a target of churn"} {
		fault := &histories.Fault{ID: 1, Name: name, Phase: histories.TookEffect, Nodes: []string{"n4", "n5"}}
		line := New([]histories.Event{{Time: time.Second, Process: histories.Nemesis, Fault: fault}}, five, nil, nil)
		if changes := line.ChangesOf("n5", time.Minute); len(changes) != 1 || changes[0].Did() != want {
			t.Errorf("%s: the changes are %+v, want one that says %q", name, changes, want)
		}
	}
}

func TestARestartSaysWhetherItsNodeHasLostItsData(t *testing.T) {
	for _, c := range []struct{ fault, volume, want string }{
		{"readdress", "kept", "restarted"},
		{"readdress", "lost", "restarted with an empty disk"},
		{"amnesia", "", "restarted with an empty disk"},
	} {
		if got := restartAfter(&Fault{Kind: c.fault, Params: map[string]string{"volume": c.volume}}).did; got != c.want {
			t.Errorf("after %s with the volume %q, the node %s, want %q", c.fault, c.volume, got, c.want)
		}
	}
}

func TestAPromotionThatIsUnderWayWhenItsDemotionEndsIsNotUndone(t *testing.T) {
	ids := map[string]int{"demote": 1, "promote": 2}
	change := func(name string, phase histories.Phase, at time.Duration) histories.Event {
		fault := &histories.Fault{ID: ids[name], Name: name, Phase: phase, Nodes: []string{"n3"}}
		return histories.Event{Time: at, Process: histories.Nemesis, Fault: fault}
	}
	c := New([]histories.Event{
		change("demote", histories.TookEffect, 1), change("promote", histories.Inject, 2),
		change("demote", histories.Heal, 3), change("promote", histories.TookEffect, 4), change("promote", histories.Heal, 5),
	}, five, nil, nil)
	got := lists.Map(c.ChangesOf("n3", time.Second), Change.Did)
	if !slices.Equal(got, []string{"was demoted", "was promoted"}) {
		t.Errorf("n3 %q", got)
	}
}
