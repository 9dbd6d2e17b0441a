package reports

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
)

func TestTheSummarySaysWhatAFaultHasHit(t *testing.T) {
	for _, c := range []struct{ name, target, nodes, cut, want string }{
		{"partition", "all", "n1 n2 n3", "n1>n3 n2>n3 n3>n1 n3>n2", "partition of n3 from n1 and n2"},
		{"partition", "all", "n1 n2 n3", "n1>n2 n2>n1", "partition its detail"},
		{"partition", "all", "n1 n2 n3", "n1>n2 n1>n3", "partition its detail"},
		{"partition", "leader", "n1", "n1>n2 n2>n1", "partition leader n1"},
		{"kill", "n1,n2", "n1 n2", "", "kill n1 n2"},
		{"kill", "n2,n1", "n1 n2", "", "kill n1 n2"},
	} {
		fault := faultView{timeline.Fault{
			Name: c.name, Target: c.target, Nodes: strings.Fields(c.nodes), Cut: strings.Fields(c.cut), Detail: "its detail",
		}}
		if got := fault.inWords(); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestAFaultThatTurnsOutToHaveNoEffectHasNoTimeOfEffect(t *testing.T) {
	r := &Run{History: []histories.Event{
		{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Phase: histories.TookEffect}},
		{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Phase: histories.Missed, NoEffect: true}},
	}}
	lacks(t, r.faultViews()[0].title(), "took effect by")
}
