package coverage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// States returns the distinct abstract states through which the cluster of a history has gone. Two states are the same
// if they differ only in the names of the nodes and in absolute numbers. See [cluster.abstract].
func States(nodes []string, history []histories.Event) map[string]bool {
	states := make(map[string]bool)
	state := cluster{nodes: nodes, status: make(map[string]histories.Status), faults: make(map[int]*histories.Fault)}
	for i := range history {
		switch e := &history[i]; {
		case e.Status != nil:
			state.status[e.Node] = *e.Status
		case e.Fault == nil:
			// Only statuses and faults change the state.
			continue
		case e.Fault.Phase == histories.TookEffect:
			state.faults[e.Fault.ID] = e.Fault
		default:
			// A fault is active only from the moment when it takes effect until the nemesis begins to heal it.
			delete(state.faults, e.Fault.ID)
		}
		// While the first statuses arrive, the state would only show in which order the nodes were polled.
		isPolledInPart := len(state.status) > 0 && len(state.status) != len(state.nodes)
		if !isPolledInPart {
			states[state.abstract()] = true
		}
	}
	return states
}

// cluster is the state of a cluster as the history shows it.
type cluster struct {
	nodes  []string
	status map[string]histories.Status
	// faults has the active faults by the numbers of their steps.
	faults map[int]*histories.Fault
}

// abstract returns the state without names and absolute numbers. For each node it has the active faults, the role,
// whether the node is zero, one or more terms behind, and whether it knows a leader.
func (c cluster) abstract() string {
	// All nodes that are at least maxTermsBehind terms behind look the same.
	const maxTermsBehind = 2
	var newest uint64
	for _, status := range c.status {
		newest = max(newest, status.Term)
	}
	nodes := make([]string, len(c.nodes))
	for i, node := range c.nodes {
		var faults []string
		for _, fault := range c.faults {
			if slices.Contains(fault.Nodes, node) {
				faults = append(faults, fault.Name)
			}
		}
		slices.Sort(faults)
		nodes[i] = fmt.Sprint(slices.Compact(faults))
		if status := c.status[node]; status.Up {
			nodes[i] += fmt.Sprint(status.Role, min(newest-status.Term, maxTermsBehind), status.Leader != "")
		}
	}
	slices.Sort(nodes)
	return strings.Join(nodes, " ")
}

// AimedAt returns the history of the first Raft group at which a fault was aimed. The other groups are left out,
// because they may keep serving without an election, which would hide the effect of the fault. If no fault names a
// group, AimedAt returns the whole history.
func AimedAt(history []histories.Event) []histories.Event {
	at := slices.IndexFunc(history, func(e histories.Event) bool { return e.Fault != nil && e.Fault.Group != "" })
	if at >= 0 {
		return histories.SplitGroups(history).Events(history[at].Fault.Group)
	}
	return history
}
