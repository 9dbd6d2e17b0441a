package moves

import (
	"context"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Proposals are requests for removals that a script sends directly to the leader, so that they can overlap. The nemesis
// cannot do that, because it completes one change before it begins the next.
type Proposals struct {
	remove func(ctx context.Context, node string)
	nodes  []string // nodes has the nodes whose removal was proposed.
}

// PrepareProposals lists the members for later proposals, so it must be called while all nodes are connected.
func (s *Members) PrepareProposals() *Proposals {
	s.core.require(s.core.cluster.PrepareRemovals != nil, "`members` in the system file")
	if !s.core.isActive() {
		return new(Proposals)
	}
	return &Proposals{remove: s.core.cluster.PrepareRemovals(s.core.ctx, s.nodes.All())}
}

// proposalTime is how long a proposal is repeated, in elections. It is so short that no later leader can get the
// request.
const proposalTime = 0.2

// Propose asks the latest leader to remove a node, and does not wait for the answer, which may be a refusal. It adds
// the node to p, so that [Members.CompleteProposals] can complete the removal.
func (s *Members) Propose(p *Proposals, node string) {
	if !s.core.isActive() {
		return
	}
	s.core.tell("the leader is asked to remove %s", node)
	s.core.cluster.Record(evidence.Request(evidence.RemovalRequested, node))
	p.nodes = append(p.nodes, node)
	s.core.work.Go(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, s.core.timeOf(proposalTime))
		defer cancel()
		p.remove(ctx, node)
		return nil
	})
	// Give the request time to arrive, but return while it may still be open, so that the next move can overlap it.
	s.core.Wait(proposalTime / 2)
}

// CompleteProposals connects all nodes, and lets the nemesis make the proposed removals, so that the members are known
// again whether or not a proposal has taken effect. A script should defer it, because it must run even if the attempt
// has missed its situation.
func (s *Members) CompleteProposals(p *Proposals) {
	const (
		// patience is how long each removal is requested, in elections. It must cover the election that may follow the
		// reconnection, and the removals before this one.
		patience = 20
		// minVoters is how many voters a removal must leave. By default the nemesis keeps three, and would refuse to
		// complete a proposal that leaves two.
		minVoters = 2
	)
	s.core.evenIfMissed(func() {
		removals := lists.Map(p.nodes, func(node string) *Fault {
			return s.Request(RemoveRunning.With("voters", minVoters), node, patience)
		})
		s.links.Connect(s.core.cluster.Nodes...)
		for _, removal := range removals {
			s.core.Expect(s.Settle(removal), "%s could not be removed", removal.nodes[0])
		}
	})
}
