package causes

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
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
	c := Cause{
		Text: fmt.Sprintf("Capsize had taken %s away from the healed cluster, and %s did not form a working quorum.",
			demand.Node, lists.And(others)),
		Certainty: "possible: the cluster had accepted a write with " + demand.Node, At: demand.Since,
	}
	applied := r.lastApplied()
	var newest uint64
	for _, index := range applied {
		newest = max(newest, index)
	}
	for _, node := range others {
		if index, known := applied[node]; known && index < newest {
			c.Text += fmt.Sprintf(" Before %s, %s had applied only up to %d of %d.", checkers.Clock(demand.Since), node,
				index, newest)
			c = c.in(part(catchUp, replication, snapshot))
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
