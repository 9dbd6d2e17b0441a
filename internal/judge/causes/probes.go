package causes

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// neededFollower explains a healed cluster that accepts no write without one of its nodes. The title names the node
// that Capsize has stopped, but the defect is in those that remain.
func (r *Run) neededFollower() Cause {
	demand, isUnmet := r.unmetWithoutNode()
	if !isUnmet || len(r.Violations) > 0 {
		return Cause{}
	}
	voters := lists.Union(r.Timeline.VotersAt(demand.Since))
	others := lists.Filter(voters, func(node string) bool { return node != demand.Node })
	c := Cause{Ground: PossiblyNeededNode, GroundNode: demand.Node, At: demand.Since}
	c = c.saying(statement.New(statement.Event(&demand), "Capsize", "had taken "+demand.Node+
		" away from the healed cluster, and "+lists.And(others)+" accepted no write"))
	states := r.lastStates(demand.Since)
	for _, node := range others {
		if e, newest := states[node], newestOf(states); e != nil && e.State.At < newest {
			said := statement.New(statement.Event(e), node, fmt.Sprintf("had applied only %d of %d changes", e.State.At, newest))
			c = c.saying(said.Dated()).in(part(CatchUp, replication, snapshot))
		}
	}
	return c
}

// unmetWithoutNode returns the first probe in which the cluster accepted no write without one of its nodes.
func (r *Run) unmetWithoutNode() (demand histories.Event, found bool) {
	at := slices.IndexFunc(r.History, func(e histories.Event) bool {
		lacksNode := e.Key == histories.WriteStopped || e.Key == histories.WriteAbsent
		return e.F == histories.Probed && lacksNode && e.Error != ""
	})
	if at < 0 {
		return demand, false
	}
	return r.History[at], true
}
