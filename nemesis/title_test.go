package nemesis

import (
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheProgressNamesTheGroupOfARole(t *testing.T) {
	for want, p := range map[string]Planned{
		"kill n3 (leader of group 7)": {Fault: "kill", Detail: "n3", Target: "leader", Group: "7"},
		"kill n3 (leader)":            {Fault: "kill", Detail: "n3", Target: "leader"},
		"kill n3 (one)":               {Fault: "kill", Detail: "n3", Target: "one", Group: "7"},
	} {
		if got := titleOf(p); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestTheProgressHasTheNameThatTheUserGave(t *testing.T) {
	for want, step := range map[string]Step{
		"clock-pause n2 (leader)":             {Fault: "clock", Entry: "clock-pause"},
		"pause n2 (leader, for stale-leader)": {Fault: "pause", Entry: "stale-leader"},
		"SIGTERM n2 (leader, for kill)":       {Fault: "term", Entry: "kill"},
		"kill n2 (leader)":                    {Fault: "kill", Entry: "kill-at,kill"},
		"pause n2 (leader)":                   {Fault: "pause", Entry: "all"},
	} {
		step.Target = schedule.Leader
		planned, err := Schedule{Steps: []Step{step}}.Plan(1, View{Nodes: []string{"n1", "n2", "n3"}, Leader: "n2"})
		if got := titleOf(planned); err != nil || got != want {
			t.Errorf("the title is %q, want %q: %v", got, want, err)
		}
	}
}
