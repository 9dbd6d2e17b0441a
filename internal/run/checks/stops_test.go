package checks

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
)

const waited = 25 * time.Second

// otherFault keeps a fault active from now on for some time.
func otherFault(name string, lasts time.Duration) func(*probetest.Cluster) {
	return func(c *probetest.Cluster) {
		note := func(phase histories.Phase) {
			c.Env.Observer.NoteFault(&histories.Fault{ID: 9, Name: name, Phase: phase, Nodes: []string{"n2"}})
		}
		note(histories.Inject)
		note(histories.TookEffect)
		time.AfterFunc(lasts, func() { note(histories.Healed) })
	}
}

// stop returns a test in which a step asks some nodes to stop, and ends with the given event.
func stop(within time.Duration, end histories.Fault, nodes ...string) func(context.Context, *probetest.Cluster) {
	return func(_ context.Context, c *probetest.Cluster) {
		WatchStops(c.Env, within)
		c.Env.Observer.NoteFault(&histories.Fault{ID: 1, Name: "term", Phase: histories.Inject, Nodes: nodes})
		time.Sleep(waited)
		end.ID, end.Name, end.Nodes = 1, "term", nodes
		c.Env.Observer.NoteFault(&end)
	}
}

var hang = histories.Fault{Phase: histories.Missed, Hung: "n1", Took: waited}

func TestAHangCountsOnlyAfterThePromisedTimeWithoutOtherFaults(t *testing.T) {
	probetest.Test(t, stop(10*time.Second, hang, "n1"), map[string]probetest.Case{
		"no other fault": {Want: "invalid the node n1 hangs when it is asked to stop.*promises to exit within 10"},
		"a partition that has long been healed": {
			Want: "invalid the node n1 hangs.*for the last 15", Setup: otherFault("partition", 10*time.Second),
		},
		"a partition that was just healed": {Want: "nothing", Setup: otherFault("partition", 20*time.Second)},
		"a stalled disk":                   {Want: "nothing", Setup: otherFault("disk", time.Hour)},
		"an overloaded machine": {Want: "unknown .*overloaded", Setup: func(c *probetest.Cluster) {
			c.Env.WatchLoad = func() func() bool { return func() bool { return true } }
		}},
	})
}

func TestOtherStopsAreNoViolation(t *testing.T) {
	for name, test := range map[string]func(context.Context, *probetest.Cluster){
		"no promise":                    stop(0, hang, "n1"),
		"a promise that is longer":      stop(time.Minute, hang, "n1"),
		"a majority stops together":     stop(10*time.Second, hang, "n1", "n2"),
		"a slow exit":                   stop(10*time.Second, histories.Fault{Phase: histories.TookEffect}, "n1"),
		"a request that did not arrive": stop(10*time.Second, histories.Fault{Phase: histories.Missed}, "n1"),
	} {
		probetest.Test(t, test, map[string]probetest.Case{name: {Want: "nothing"}})
	}
}
