package nemesis

import (
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Resolved returns the schedule with the nodes that each role resolved to, and the links that each partition cut. A
// replay hits the same nodes, whoever leads. Steps that did not begin keep their roles.
func (n *Nemesis) Resolved() Schedule {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reveal(histories.Forever)
	resolved := n.known
	resolved.Steps = slices.Clone(resolved.Steps)
	for i := range resolved.Steps {
		if planned, began := n.began[i+1]; began {
			resolved.Steps[i] = pin(resolved.Steps[i], planned)
		}
	}
	return resolved
}

// pin returns a step with the nodes, or the links, that it was resolved to.
func pin(step Step, p Planned) Step {
	switch {
	case step.IsEmergency(): // its target is all nodes, also in a smaller cluster
	case len(p.Shaped) > 0 && p.Fault != catalog.HoldName: // which also acts on the clients of its target
		params := make(map[string]string)
		maps.Copy(params, step.Params)
		delete(params, "direction")
		params["pairs"] = strings.Join(schedule.PairNames(p.Shaped), ",")
		step.Target, step.Params = "", params
	case len(p.Pairs) > 0:
		pairs := strings.Join(schedule.PairNames(p.Pairs), ",")
		step.Target, step.Params = "", catalog.KindAnd(catalog.GivenLinks, "pairs", pairs)
		if period := p.Params["period"]; p.Params.Duration("period") > 0 {
			step.Params["period"] = period
		}
		if p.Params.Is("connections", "reset") {
			step.Params["connections"] = "reset"
		}
	default:
		step.Target = strings.Join(p.Nodes, ",")
	}
	return step
}
