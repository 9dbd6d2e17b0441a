package faults

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAStepWaitsForItsDelayAndOnlyARandomOneMayLackItsEvent(t *testing.T) {
	step := func(state, entry string) schedule.Step {
		return schedule.Step{
			Duration: time.Second, Fault: "pause", Target: schedule.Origin, When: &schedule.Trigger{State: state},
			Delay: 30 * time.Millisecond, Entry: entry,
		}
	}
	late, paused := make(map[int]bool), ""
	n := New(schedule.Schedule{Steps: []schedule.Step{
		step(schedule.Elected, ""), step(schedule.TwoLeaders, "all"), step(schedule.TwoLeaders, ""),
	}}, Cluster{
		Nodes: []string{"n1", "n2"}, Leader: func() string { return "" },
		Pause: func(node string) { paused = node }, Resume: func(string) {},
	}, func(e histories.Event) {
		if e.Fault.Phase == histories.Missed {
			late[e.Fault.ID] = e.Fault.Late
		}
	})
	n.Run(0)
	n.Observe(time.Second, schedule.Event{Node: "n2", State: schedule.Elected})
	at, _ := n.Next()
	if paused != "" || at != 1030*time.Millisecond {
		t.Errorf("%q is paused at the event, and the next action is at %s", paused, at)
	}
	n.Run(at)
	n.HealAll(2 * time.Second)
	if paused != "n2" || len(late) != 2 || !late[2] || late[3] {
		t.Errorf("%q was paused; the missed steps, and whether they are excused: %v", paused, late)
	}
}
