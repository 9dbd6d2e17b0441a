package checks

// This file demands that a node exits when it is asked to stop, if its system promises a time for that.
//
// It catches a shutdown that deadlocks, for example because it waits for a request that will never be answered. The
// check must not accuse a program that ignores the signal or drains its clients for minutes, and no run can tell those
// from a hang, so it demands nothing without the promise. Nor may it accuse a node that waits for a quorum or for its
// disk, so only a time counts in which no other fault was active. The verdict warns of every other hang.

import (
	"fmt"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var stopEnds = demands.Demand{
	Key: "stop-ends", Checker: demands.Shutdown, Class: demands.Liveness,
	Unmet:   "the node NODE hangs when it is asked to stop",
	Excuses: demands.NeedsEveryNode,
}

// check judges the stops of the nemesis. It is safe for concurrent use.
type check struct {
	env *probe.Env
	// within is the promised time.
	within time.Duration

	mu sync.Mutex
	// watches has the result of [probe.Hooks].WatchLoad for each active step that ends processes.
	watches map[int]func() (wasOverloaded bool)
}

// WatchStops lets the check judge the later steps of the nemesis, if the system promises to stop within some time.
func WatchStops(env *probe.Env, within time.Duration) {
	if within > 0 {
		c := &check{env: env, within: within, watches: make(map[int]func() bool)}
		env.Observer.Steps.OnEvent = c.note
	}
}

func (c *check) note(f *histories.Fault) {
	effect := schedule.Planned{Fault: f.Name}.About().Effect
	if effect.Process != histories.ProcessEnded {
		return
	}
	wasOverloaded := c.watchLoad(f)
	// If the step keeps half of the nodes down together, they may all wait for a quorum.
	takesQuorum := effect.Silences && len(f.Nodes) > 1 && 2*len(f.Nodes) >= len(c.env.Nodes)
	if f.Hung != "" && !takesQuorum {
		c.judge(f, wasOverloaded)
	}
}

// watchLoad measures the load of the machine from each event of a step at which a stop may begin until its next event.
// It reports whether the time before this event was overloaded.
func (c *check) watchLoad(f *histories.Fault) (wasOverloaded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if end := c.watches[f.ID]; end != nil {
		wasOverloaded = end()
		delete(c.watches, f.ID)
	}
	if c.env.WatchLoad != nil && (f.Phase == histories.Inject || f.Phase == histories.TookEffect) {
		c.watches[f.ID] = c.env.WatchLoad()
	}
	return wasOverloaded
}

// judge records a violation if the node has had the promised time without another fault.
func (c *check) judge(f *histories.Fault, wasOverloaded bool) {
	now := c.env.History.Elapsed()
	lastFault := c.env.Observer.Steps.LastActive(func(other *histories.Fault) bool { return other.ID != f.ID })
	since := max(now-f.Took, lastFault)
	if since > now-c.within {
		return
	}
	if wasOverloaded {
		c.env.Record(histories.Event{F: histories.Probed, Key: histories.Overloaded, Since: since})
	}
	err := fmt.Errorf("it still ran %s after the request, and no other fault was active for the last %s, although it "+
		"promises to exit within %s; if it is written in Go or Java, its log has its stacks",
		words.Duration(f.Took), words.Duration(now-since), words.Duration(c.within))
	c.env.Demands.Record(stopEnds, probe.Subject{Node: f.Hung, Since: since}, err)
}
