package explore

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// letClientsWait lets many clients wait through several elections. A node that has lost its leadership, and perhaps
// regained it, must not give them the answer to another request, or execute theirs again.
func (f *faults) letClientsWait(t *Test, fixed Test) {
	const (
		// A client that waits sends nothing else, so with fewer clients few requests would be under way.
		minClients = 16
		// With several keys, the answer to another request is more likely to be a visibly wrong one.
		minKeys = 3
		// A client waits for this many election times. With fewer, it would often give up before its node leads again.
		// With more, it would send even fewer requests.
		minElections, maxElections = 6, 16
		// maxTimeout bounds the wait if elections are slow.
		maxTimeout = time.Minute
	)
	timeout := max(t.OpTimeout, f.duration(minElections*f.election, maxElections*f.election))
	t.OpTimeout = cmp.Or(fixed.OpTimeout, min(timeout, maxTimeout))
	t.Concurrency = cmp.Or(fixed.Concurrency, max(t.Concurrency, minClients))
	t.Keys = cmp.Or(fixed.Keys, max(t.Keys, minKeys))
}

// overtime returns for how long a fault must be able to last, so that it shows whether the remaining quorum is stuck.
// That is the time in which the quorum must serve, with a margin of a quarter and of two timeouts of an operation.
func (f *faults) overtime(t *Test) time.Duration {
	return cmp.Or(t.Overtime, f.system.ServeWithin*5/4+2*t.OpTimeout)
}

// addLasting adds a fault that begins among the last faults of a test, and lasts through its overtime. The quorum that
// it leaves must serve, in whatever state the other faults have left its members. Healing everything would hide a
// quorum that is stuck, because any further node can release it.
func (f *faults) addLasting(t *Test, overtime time.Duration) {
	templates := lists.Filter(f.templates, f.leavesQuorum)
	// With fewer voters a partition may leave no quorum.
	changesMembers := slices.ContainsFunc(t.Schedule.Steps, func(s schedule.Step) bool {
		fault := builtIn(s.Fault)
		return fault.About().ChangesMembers()
	})
	if changesMembers || f.chance(lastingWithoutPartitionOdds) {
		templates = lists.Filter(templates, func(c template) bool { return !c.about.Effect.CutsLinks })
	}
	if len(templates) == 0 || f.corrupts {
		return
	}
	step := f.dice.pick(templates).step()
	// The fault begins before the last phase ends, so that it meets the faults of that phase. A longer overlap would
	// take too much of the test away from those, which then often find no quorum.
	minOverlap, maxOverlap := f.election/4, min(6*f.election, f.timeLimit/2)
	step.At = max(0, f.phaseEnd-f.duration(minOverlap, maxOverlap))
	step.Duration = f.timeLimit + overtime - step.At
	step.Entry = f.entry
	// The step gets the first unused lane, so that it neither waits for another step nor holds one up.
	step.Lane = maxTimedLanes + f.triggeredLanes + 1
	t.Overtime = overtime
	t.Schedule.Steps = append(t.Schedule.Steps, step)
	t.normalizeSchedule()
}

// lastingFaults are the faults that may last through the overtime. They stop a node or cut a link completely, so the
// step alone tells whether a quorum remains.
var lastingFaults = []string{"kill", "pause", "partition"}

// leavesQuorum reports whether the step of a template leaves a quorum that the system claims to serve with.
func (f *faults) leavesQuorum(c template) bool {
	if !slices.Contains(lastingFaults, c.about.Name) || c.Least > len(f.nodes) {
		return false
	}
	if c.Params["kind"] == "random-halves" && len(f.nodes)%2 == 0 {
		// The run may draw two equal sides, of which neither is a quorum.
		return false
	}
	step := c.step()
	// Plan the step on its own, to see which nodes and links it hits. Any duration, seed and leader will do for that.
	step.Duration = time.Second
	view := schedule.View{Nodes: f.nodes, Leader: f.nodes[0]}
	planned, err := schedule.Schedule{Steps: []schedule.Step{step}}.Plan(1, view)
	if err != nil {
		// The step is impossible with these nodes.
		return false
	}
	flaps := planned.Params.Duration("period") > 0
	if flaps || !schedule.MajorityWorks(f.nodes, []schedule.Planned{planned}) {
		return false
	}
	return f.quorumMustServeDespite(planned.Pairs)
}

// quorumMustServeDespite reports whether a quorum is still expected to serve while the given links are cut. It is not
// if clients are cut off, or if a cut is partial and the system does not promise AnyQuorum.
func (f *faults) quorumMustServeDespite(cuts []faultspec.Pair) bool {
	isCut := func(from, to string) bool { return slices.Contains(cuts, faultspec.Pair{From: from, To: to}) }
	for _, p := range cuts {
		if p.From == clusters.Client || p.To == clusters.Client {
			return false
		}
		// A cut is partial if messages can still travel in the opposite direction, through a third node or directly.
		// The direct way is covered because via may be one of the two ends.
		isPartial := slices.ContainsFunc(f.nodes, func(via string) bool { return !isCut(p.To, via) && !isCut(via, p.From) })
		if isPartial && !f.system.AnyQuorum {
			return false
		}
	}
	return true
}
