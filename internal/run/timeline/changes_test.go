package timeline

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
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
