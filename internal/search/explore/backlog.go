package explore

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// backlogOperations is the number of operations that the absent node misses, of which half are writes. By default
	// etcd keeps 5,000 entries for a follower, and hashicorp/raft 10,240, so a node that misses fewer never gets a
	// snapshot.
	backlogOperations = 24_000
	// watchBacklogOperations is higher, because only a quarter of that workload writes.
	watchBacklogOperations = 36_000
	// backlogClients is the number of clients that share the high rate of such a test.
	backlogClients = 32
	// maxBacklogTime is the longest absence. A system that is too slow for it gets no test with a backlog.
	maxBacklogTime = time.Minute
)

// drawBacklog turns some tests into one in which a node misses so many writes that it needs a snapshot, whatever the
// settings of the system are. It reports whether it has done so.
func (f *faults) drawBacklog(t *Test, fixed Test, seed uint64) bool {
	d := newDice(seed, backlogStream)
	nodes := cmp.Or(fixed.Nodes, max(3, f.system.MinNodes))
	hasFixedLoad := fixed.Rate != 0 || fixed.TimeLimit != 0
	isPossible := f.system.BacklogRate != 0 && !hasFixedLoad && nodes >= 3
	if !isPossible || !d.chance(backlogOdds) {
		return false
	}
	// A snapshot changes the state below the open watches of a node, which no other workload has.
	workload := t.Workload
	if slices.Contains(f.system.Workloads, "watch") && d.chance(watchesInBacklogOdds) {
		workload = cmp.Or(fixed.Workload, "watch")
	}
	operations := float64(backlogOperations)
	if workload == "watch" {
		operations = watchBacklogOperations
	}
	// The absence is cut to whole milliseconds.
	absence := time.Duration(operations/f.system.BacklogRate*1000) * time.Millisecond
	templates := lists.Filter(f.templates, func(c template) bool {
		endsWatches := workload == "watch" && c.endsProcess()
		return c.takesOneNode() && c.Least <= nodes && !endsWatches
	})
	if absence > maxBacklogTime || len(templates) == 0 {
		return false
	}
	step := pick(d, templates).step()
	// The node leaves after one election time. It stays away for two election times more than the backlog needs, and
	// then has four election times to catch up.
	step.At = f.election
	step.Duration = absence + 2*f.election
	step.Entry = f.entry

	t.Nodes = nodes
	t.Groups = fixed.Groups
	t.Clients = cmp.Or(fixed.Clients, backlogClients)
	t.Keys = cmp.Or(fixed.Keys, max(t.Keys, backlogClients/4))
	t.Rate = f.system.BacklogRate
	t.ValueSize = fixed.ValueSize
	t.Idle = fixed.Idle
	t.LinkDelay = fixed.LinkDelay
	t.TimeLimit = step.At + step.Duration + 4*f.election
	t.Schedule = schedule.Schedule{Seed: seed, Steps: []schedule.Step{step}}
	t.Workload = workload
	return true
}

// takesOneNode reports whether the step of a template does no more than take one node away from the others.
func (c template) takesOneNode() bool {
	return c.Target == schedule.One && c.about.OnlyTakesAway != nil && c.about.OnlyTakesAway(c.Params)
}
