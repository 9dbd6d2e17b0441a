package reference

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/register"
)

func TestAWarmUpHasOnlyFaultsOfTheScheduleAndHealsThem(t *testing.T) {
	testenv.Slow(t)
	for fault, want := range map[string][]string{
		"pause": nil, "partition": {"isolate"}, "kill": {"kill"}, "disk": {"power-failure"}, "demote": {"ask", "transfer"},
	} {
		var injected []string
		for seed := range uint64(5) {
			o := simulated(seed, registers(t, register.Usual), 10*time.Second)
			o.Schedule.Steps = []schedule.Step{{At: time.Second, Duration: time.Second, Fault: fault}}
			c := newCluster(o)
			if c.warmUp == nil {
				continue
			}
			c.poll()
			c.runUntil(0, func() bool { return false })
			c.stop()
			for _, line := range c.warmUp.log {
				injected = append(injected, strings.Fields(line)[2])
			}
			for _, h := range c.hosts {
				if h.process == nil || !h.process.votes() || slices.ContainsFunc(h.wires, func(w *wire) bool { return w.cut }) {
					t.Errorf("%s, seed %d: %s is not healed", fault, seed, h.name)
				}
			}
		}
		slices.Sort(injected)
		if injected = slices.Compact(injected); !slices.Equal(injected, want) {
			t.Errorf("%s: the warm-up has %q, want %q", fault, injected, want)
		}
	}
}
