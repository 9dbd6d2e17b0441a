package linearizability

import (
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// cluster is what an explanation must know of the cluster before it calls a write lost.
type cluster struct {
	nodes []string // that answer reads; none: not known
	lag   checkers.LagLimit
}

func clusterOf(run *checkers.Run) cluster {
	return cluster{answeringNodes(run.History, nodesOf(run)), checkers.LagLimitOf(run.History)}
}

// each reports whether the nodes are known, and all of them satisfy a condition.
func (c cluster) each(satisfies func(node string) bool) bool {
	return len(c.nodes) > 0 && !slices.ContainsFunc(c.nodes, func(node string) bool { return !satisfies(node) })
}

// answeringNodes leaves out the followers that passed their final reads on to the leader, because no read can show
// what they have.
func answeringNodes(history []histories.Event, nodes []string) []string {
	var pairs histories.Pairing
	answered, passedOn := make(map[string]bool), make(map[string]bool)
	for i := range history {
		e := &history[i]
		if !e.Final {
			continue
		}
		invoke := pairs.Add(e)
		if invoke != nil && e.Type == histories.OK && e.Node != "" {
			answered[e.Node] = true
			passedOn[invoke.Node] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return passedOn[node] && !answered[node] })
}

// nodesOf returns the nodes of a run: those that it names, else those of its clients' operations; none
// if an operation does not name its node.
func nodesOf(run *checkers.Run) []string {
	if len(run.Nodes) > 0 {
		return run.Nodes
	}
	nodes := make(map[string]bool)
	for i := range run.History {
		if e := &run.History[i]; e.Process >= 0 {
			nodes[e.Node] = true
		}
	}
	if nodes[""] || len(nodes) < 2 {
		return nil
	}
	return slices.Sorted(maps.Keys(nodes))
}
