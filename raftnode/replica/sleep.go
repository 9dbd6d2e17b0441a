package replica

import (
	"math/bits"

	"github.com/capsize-raft/capsize/raftnode/raft"
)

// sleep is the state by which an idle group stops its clock, so that it costs neither heartbeats nor time.
//
// At the interval of heartbeats each node sends each peer a beat, with a bit for each group. A leader sets the bit if
// the group is idle and no peer that it hears lacks an entry. A follower sleeps while it is idle and hears that bit,
// and sets its own for as long. The leader sleeps while all voters that it hears set theirs, and they are a majority.
//
// So a group sleeps only while that is confirmed again and again. A node that restarts, steps down or gets a request
// clears its bit, and one that fails is no longer heard, so no message that wakes a group can be lost. Sleep cannot
// make a group unsafe: to the core it is a slow clock, and reads do not depend on clocks.
type sleep struct {
	asleep bool
	active int // tick of the last input that was not a heartbeat or its response

	// As of the last beat at which the group was awake.
	leader  uint64
	settled bool   // all entries are applied, and nothing waits
	lagging uint64 // on the leader: a bit for each peer that lacks entries
	voters  uint64 // likewise for each voter
}

func (s *sleep) countVoters() int { return bits.OnesCount64(s.voters) }

type bitmap []byte

func (b bitmap) has(i int) bool { return b[i/8]>>(i%8)&1 == 1 }
func (b bitmap) set(i int)      { b[i/8] |= 1 << (i % 8) }

func (s *Groups) bitmapBytes() int { return (len(s.all) + 7) / 8 }

// idleTicks is the time after which a group without input is idle, and a peer without a beat is no longer heard. It
// delays the election in a sleeping group whose leader has failed.
func (s *Groups) idleTicks() int { return s.config.ElectionTick/2 + s.config.HeartbeatTick }

func (s *Groups) hears(p *peer) bool {
	return p != nil && p.sleeping != nil && s.now-p.heard <= s.idleTicks()
}

func (s *Groups) wake(g *group) {
	g.sleep.asleep = false
	g.sleep.active = s.now
}

func (s *Groups) receiveBeat(p *peer, sleeping bitmap) error {
	if len(sleeping) != s.bitmapBytes() {
		return errPacket
	}
	p.heard = s.now
	p.sleeping = append(p.sleeping[:0], sleeping...)
	return nil
}

// beat decides which groups sleep until the next beat, and tells the peers.
func (s *Groups) beat() {
	bits := make([]bitmap, len(s.peers))
	for i := range bits {
		bits[i] = make(bitmap, s.bitmapBytes())
	}
	for i := range s.all {
		g := &s.all[i]
		if !g.sleep.asleep {
			g.review()
		}
		s.rebalance(g)
		switch {
		case !g.sleep.settled || s.now-g.sleep.active < s.idleTicks():
			g.sleep.asleep = false
		case g.sleep.leader == s.config.ID:
			g.sleep.asleep = s.leaderSleeps(g, bits)
		default:
			g.sleep.asleep = s.followerSleeps(g, bits)
		}
	}
	for i := range s.peers {
		if p := &s.peers[i]; p.id != s.config.ID {
			p.records = appendBytes(append(p.records, recordBeat), bits[i])
			p.refused = false
		}
	}
}

// review reads the state of the replica, which does not change while the group sleeps.
func (g *group) review() {
	status := g.node.BasicStatus()
	last, err := g.config.Storage.LastIndex()
	g.sleep.leader = status.Lead
	g.sleep.lagging = 0
	g.sleep.voters = 0
	g.sleep.settled = err == nil && status.Applied == last && status.LeadTransferee == raft.None &&
		len(g.pending)+g.waiting() == 0
	if status.RaftState == raft.Leader {
		g.node.WithProgress(func(p raft.Progress) {
			if !p.IsLearner {
				g.sleep.voters |= 1 << (p.ID - 1)
			}
			if p.Match < last {
				g.sleep.lagging |= 1 << (p.ID - 1)
			}
		})
	}
}

// leaderSleeps sets the bits of an idle group that this node leads, and reports whether the group sleeps.
func (s *Groups) leaderSleeps(g *group, bits []bitmap) bool {
	heard, sleeping := 1, 1 // this node
	for i := range s.peers {
		p := &s.peers[i]
		if !s.hears(p) {
			continue
		}
		if g.sleep.lagging>>i&1 == 1 {
			return false
		}
		if g.sleep.voters>>i&1 == 0 {
			continue
		}
		heard++
		if p.sleeping.has(g.index) {
			sleeping++
		}
	}
	for i := range bits {
		bits[i].set(g.index)
	}
	return sleeping == heard && 2*heard > g.sleep.countVoters()
}

// followerSleeps is like leaderSleeps for a group that this node does not lead.
func (s *Groups) followerSleeps(g *group, bits []bitmap) bool {
	leader := s.peer(g.sleep.leader)
	if !s.hears(leader) || !leader.sleeping.has(g.index) {
		return false
	}
	bits[leader.id-1].set(g.index)
	return true
}
