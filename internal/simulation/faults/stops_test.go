package faults

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAStopWithAPromisedTimeOutlastsTheClients(t *testing.T) {
	for name, c := range map[string]struct {
		within, exitsAt, clientsEnd time.Duration
		requestFails                bool
		last                        histories.Phase
		hung                        string
		waited                      time.Duration
	}{
		"a hang without a promise": {
			exitsAt: time.Hour, clientsEnd: time.Minute, last: histories.Missed, hung: "n1", waited: 5 * time.Second,
		},
		"no promise, and no time": {exitsAt: time.Hour, clientsEnd: time.Second, last: histories.Missed},
		"a hang": {
			within: 10 * time.Second, exitsAt: time.Hour, clientsEnd: time.Second,
			last: histories.Missed, hung: "n1", waited: 25 * time.Second,
		},
		"a slow exit": {within: 10 * time.Second, exitsAt: 9 * time.Second, clientsEnd: time.Second, last: histories.Healed},
		"a stop command that fails": {
			within: 10 * time.Second, exitsAt: time.Hour, clientsEnd: time.Second, requestFails: true, last: histories.Missed,
		},
	} {
		f := newFake(t)
		cluster := f.cluster()
		cluster.StopsWithin = c.within
		cluster.Stop = func(node string) { f.down[node] = true }
		cluster.Runs = func(string) bool { return f.now < c.exitsAt }
		cluster.DumpIfAsked = func(string) bool { return !c.requestFails }
		steps := []schedule.Step{{Duration: time.Hour, Fault: "term", Target: "n1"}}
		n := New(schedule.Schedule{Steps: steps}, cluster, func(e histories.Event) { f.events = append(f.events, e) })
		f.until(n, c.clientsEnd)
		n.HealAll(c.clientsEnd)
		f.until(n, time.Minute)

		got := f.events[len(f.events)-1].Fault
		if got.Phase != c.last || got.Hung != c.hung || c.hung != "" && got.Took != c.waited || f.down["n1"] {
			phases := lists.Map(f.events, func(e histories.Event) histories.Phase { return e.Fault.Phase })
			t.Errorf("%s: phases %q, the last one %+v, after %q", name, phases, got, f.log)
		}
	}
}
