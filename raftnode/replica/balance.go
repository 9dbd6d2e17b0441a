package replica

import "github.com/capsize-raft/capsize/raftnode/raft"

// balance is the state by which leaders spread over the nodes. The groups are assigned to the members in turn, and
// another leader transfers a group to its member when it has heard that member for a while.
type balance struct {
	waited   int // ticks
	attempts int // since the group's member has led
}

const (
	// transferAfter is the number of election timeouts before a transfer. It doubles with each attempt, up to
	// maxDoublings times, because a group refuses writes during a transfer, and a member with a bad disk or link fails
	// every time.
	transferAfter = 4
	maxDoublings  = 5
)

// rebalance is called at each beat.
func (s *Groups) rebalance(g *group) {
	b := &g.balance
	preferred := s.peers[g.index%len(s.peers)].id
	switch {
	case g.sleep.leader == preferred:
		*b = balance{}
	case g.sleep.leader != s.config.ID || !s.hears(s.peer(preferred)):
		b.waited = 0
	case b.waited < transferAfter*s.config.ElectionTick<<min(b.attempts, maxDoublings):
		b.waited += s.config.HeartbeatTick
	case g.keepsUp(preferred):
		*b = balance{attempts: b.attempts + 1}
		s.Wake(g.index).node.TransferLeader(preferred)
	}
}

// keepsUp reports whether a follower lacks so few entries that it can take over soon.
func (g *group) keepsUp(id uint64) (near bool) {
	commit := g.node.BasicStatus().Commit
	g.node.WithProgress(func(p raft.Progress) {
		near = near || p.ID == id && p.State == raft.StateReplicate && p.Match+maxPromotionLag >= commit
	})
	return near
}
