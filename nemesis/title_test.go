package nemesis

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheProgressNamesTheGroupOfARole(t *testing.T) {
	for want, p := range map[string]Planned{
		"kill n3 (leader of group 7)": {Fault: "kill", Detail: "n3", Target: "leader", Group: "7"},
		"kill n3 (leader)":            {Fault: "kill", Detail: "n3", Target: "leader"},
		"kill n3 (one)":               {Fault: "kill", Detail: "n3", Target: "one", Group: "7"},
	} {
		if got := titleOf(p, nil); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestTheProgressHasTheNameThatTheUserGave(t *testing.T) {
	for want, step := range map[string]Step{
		"clock-pause n2 (leader)":              {Fault: "clock", Entry: "clock-pause"},
		"pause n2 (leader, for stale-leader)":  {Fault: "pause", Entry: "stale-leader"},
		"SIGTERM n2 (leader, for kill)":        {Fault: "term", Entry: "kill"},
		"kill n2 (leader)":                     {Fault: "kill", Entry: "kill-at,kill"},
		"pause n2 (leader)":                    {Fault: "pause", Entry: "all"},
		"partition (leader n2): n2 is cut off": {Fault: "partition", Params: schedule.Params{"kind": "isolate-leader"}},
	} {
		step.Target = schedule.Leader
		nodes := []string{"n1", "n2", "n3"}
		planned, err := Schedule{Steps: []Step{step}}.Plan(1, View{Nodes: nodes, Leader: "n2"})
		if got := titleOf(planned, nodes); err != nil || got != want {
			t.Errorf("the title is %q, want %q: %v", got, want, err)
		}
	}
}

func TestAFaultThatTookEffectHasOneLineWithItsPeriod(t *testing.T) {
	const kill = "kill n3 (leader)"
	for _, c := range []struct {
		phases []histories.Phase
		want   []string
	}{
		{[]histories.Phase{histories.TookEffect, histories.Heal, histories.Healed}, []string{" 1.0 s to  3.0 s  " + kill}},
		{[]histories.Phase{histories.TookEffect, histories.Stuck, histories.Stuck}, []string{" 1.0 s onwards    " + kill}},
		{[]histories.Phase{histories.Missed, histories.Heal, histories.Healed}, nil},
	} {
		var said []string
		n := &Nemesis{steps: []*liveStep{{}}}
		n.config.Say = func(format string, args ...any) { said = append(said, fmt.Sprintf(format, args...)) }
		for i, phase := range c.phases {
			n.sayPeriod(Planned{ID: 1, Fault: "kill", Detail: "n3", Target: "leader"}, phase, time.Duration(i+1)*time.Second)
		}
		if !slices.Equal(said, c.want) {
			t.Errorf("after %v the lines are %q, want %q", c.phases, said, c.want)
		}
	}
}
