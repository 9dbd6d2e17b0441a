package faults

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAnEmergencyRunsAlone(t *testing.T) {
	for name, c := range map[string]struct {
		before time.Duration // how long the first step lasts
		want   [4]time.Duration
	}{
		"it waits, and postpones the later steps": {3 * time.Second, [4]time.Duration{0, 3000, 4100, 6100}},
		"it gives up": {time.Minute, [4]time.Duration{0, -1, 31000, 33000}},
	} {
		f := newFake(t)
		cluster := f.cluster()
		done := func(context.Context, schedule.Planned) ([]string, error) { return []string{"done"}, nil }
		cluster.Procedures = Procedures{
			ByFault: map[string]schedule.Procedure{"restore": {Inject: done, Heal: done}}, Go: func(f func()) { f() },
		}
		var now time.Duration
		began := [4]time.Duration{-1, -1, -1, -1} // in milliseconds
		n := New(schedule.Schedule{Steps: []schedule.Step{
			{Duration: c.before, Fault: "pause", Target: "n1"},
			{At: time.Second, Duration: time.Second, Fault: "restore"},
			{At: 2 * time.Second, Duration: time.Second, Fault: "pause", Target: "n2"},
			{At: 4 * time.Second, Duration: time.Second, Fault: "pause", Target: "n3"},
		}}, cluster, func(e histories.Event) {
			if e.Fault.Phase == histories.Inject {
				began[e.Fault.ID-1] = now / time.Millisecond
			}
		})
		for at, more := n.Next(); more; at, more = n.Next() {
			now = at
			n.Run(now)
		}
		for i, want := range c.want {
			if (began[i] - want).Abs() > 100 {
				t.Errorf("%s: the steps began at %d ms, want about %d", name, began, c.want)
			}
		}
	}
}
