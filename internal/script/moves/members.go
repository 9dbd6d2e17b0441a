package moves

import (
	"context"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// interceptLimit is how long a request may take to become ready, in elections.
const interceptLimit = 1

// Intercept calls begin, which requests a change of the members or a transfer, and holds that request back while it
// calls meanwhile. The nemesis and the adapter have listed the members by then, which many systems cannot do without a
// quorum, so meanwhile may cut the links of the leader.
func (s *Player) Intercept(leader string, begin, meanwhile func()) {
	if s.cluster.Intercept == nil {
		meanwhile()
		begin()
		return
	}
	isReady := false
	send, awaitSending := s.cluster.Clock.NewWaiter()
	defer send()
	end := s.cluster.Intercept(leader, func(ctx context.Context) {
		s.locked(func() { isReady = true })
		awaitSending(ctx, clock.Never)
	})
	defer end()
	begin()
	s.await(s.timeOf(interceptLimit), func() bool { return isReady })
	meanwhile()
}

// AwaitJoining waits for the first answer of a node that may have been added without its data. Such a node may need a
// leader in order to start, so all nodes must be connected. If it never answers, the next demand on it fails.
func (s *Player) AwaitJoining(node string) {
	if s.IsUp(node) == follow.No {
		s.endDelays()
		s.watchFor(s.cluster.Patience, func() bool { return s.IsUp(node) == follow.Yes })
	}
}

// Proposals are removals that overlap, which the nemesis never requests, because it completes one change before the
// next.
type Proposals struct {
	remove func(ctx context.Context, node string)
	nodes  []string
}

// PrepareProposals must be called while all nodes are connected.
func (s *Player) PrepareProposals() *Proposals {
	s.require(s.cluster.PrepareRemovals != nil, "`members` in the system file")
	if !s.isActive() {
		return new(Proposals)
	}
	return &Proposals{remove: s.cluster.PrepareRemovals(s.ctx, s.Others())}
}

// proposalTime is how long a proposal is repeated, in elections. No other leader can get it that soon.
const proposalTime = 0.2

// Propose asks the latest leader to remove a node, which it may refuse.
func (s *Player) Propose(p *Proposals, node string) {
	if !s.isActive() {
		return
	}
	s.tell("the leader is asked to remove %s", node)
	s.cluster.Record(evidence.Request(evidence.RemovalRequested, node))
	p.nodes = append(p.nodes, node)
	s.work.Go(func(ctx context.Context) error {
		ctx, cancel := s.cluster.Clock.WithTimeout(ctx, s.timeOf(proposalTime))
		defer cancel()
		p.remove(ctx, node)
		return nil
	})
	s.Wait(proposalTime / 2) // for the request to arrive
}

// CompleteProposals connects all nodes, and lets the nemesis make the removals, because a proposal may still take
// effect. It does so even if the attempt has missed its situation, so a script defers it.
func (s *Player) CompleteProposals(p *Proposals) {
	const patience = 20 // elections
	s.evenIfMissed(func() {
		removals := lists.Map(p.nodes, func(node string) *Fault {
			return s.Request(RemoveRunning.With("voters", 2), node, patience)
		})
		s.Connect(s.cluster.Nodes...)
		for _, removal := range removals {
			s.Expect(s.Settle(removal), "%s could not be removed", removal.nodes[0])
		}
	})
}
