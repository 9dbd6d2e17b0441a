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
	// watchBacklogOperations replaces backlogOperations for the workload "watch", in which only a quarter of the
	// operations are writes. The 9,000 writes exceed what etcd keeps, though not what hashicorp/raft keeps.
	watchBacklogOperations = 36_000
	// backlogClients is the number of clients that share the high rate of such a test.
	backlogClients = 32
	// minBacklogKeys spreads these clients over several keys, so that there are at most four clients for each key.
	minBacklogKeys = backlogClients / 4
	// minBacklogNodes is the smallest cluster that keeps a majority, and so takes writes, while one node is absent.
	minBacklogNodes = 3
	// maxBacklogTime is the longest absence. A system that is too slow for it gets no test with a backlog.
	maxBacklogTime = time.Minute
	// backlogSpareElections lengthens the absence by this many election times. If the absent node was the leader, the
	// others take no writes until they have elected a new one.
	backlogSpareElections = 2
	// backlogCatchUpElections is the number of election times for which the test continues after the node's return.
	// With fewer, the clients may stop before the node has installed its snapshot.
	backlogCatchUpElections = 4
)

// drawBacklog turns some tests into one in which a node misses so many writes that it needs a snapshot, whatever the
// settings of the system are. It reports whether it has done so.
func (f *faults) drawBacklog(t *Test, fixed Test, seed uint64) bool {
	d := newDice(seed, backlogStream)
	nodes := cmp.Or(fixed.Nodes, max(minBacklogNodes, f.system.MinNodes))
	hasFixedLoad := fixed.Rate != 0 || fixed.TimeLimit != 0
	isPossible := f.system.BacklogRate != 0 && !hasFixedLoad && nodes >= minBacklogNodes
	if !isPossible || !d.chance(backlogOdds) {
		return false
	}
	// The workload "watch" is preferred, because only it shows what a snapshot does to the open watches of a node.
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
		// The watches must stay open until the snapshot arrives, so the process of their node must not end.
		endsWatches := workload == "watch" && c.endsProcess()
		return c.takesOneNode() && c.Least <= nodes && !endsWatches
	})
	if absence > maxBacklogTime || len(templates) == 0 {
		return false
	}
	step := d.pick(templates).step()
	step.At = f.election
	step.Duration = absence + backlogSpareElections*f.election
	step.Entry = f.entry

	t.Nodes = nodes
	t.Concurrency = cmp.Or(fixed.Concurrency, backlogClients)
	t.Keys = cmp.Or(fixed.Keys, max(t.Keys, minBacklogKeys))
	t.Rate = f.system.BacklogRate
	// Drawn groups, large values, idle times and delays could keep the log from growing at that rate, so only those
	// that the user has set remain.
	t.Groups = fixed.Groups
	t.ValueSize = fixed.ValueSize
	t.Idle = fixed.Idle
	t.LinkDelay = fixed.LinkDelay
	t.TimeLimit = step.At + step.Duration + backlogCatchUpElections*f.election
	t.Schedule = schedule.Schedule{Seed: seed, Steps: []schedule.Step{step}}
	t.Workload = workload
	return true
}

// takesOneNode reports whether the step of a template does no more than take one node away from the others.
func (c template) takesOneNode() bool {
	return c.Target == schedule.One && c.about.OnlyTakesAway != nil && c.about.OnlyTakesAway(c.Params)
}
