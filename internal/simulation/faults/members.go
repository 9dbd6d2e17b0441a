package faults

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/scheduler"
)

// Member is what a node must be to its cluster. The zero value is a voter.
type Member struct {
	State faultspec.State
	// AtOnce: a removed node is added as a voter, not as a learner that is promoted later.
	AtOnce bool
	// Replaced, if not 0, is the step for which a new member, without data, takes the place of the present one.
	Replaced int
}

// Limits in virtual time: how long members may take to change, and to be voters again after the clients have ended.
const (
	memberLimit  = 20 * time.Second
	restoreLimit = 60 * time.Second
)

// claimsMembers reports whether the fault of a step is simulated by telling the cluster what its members must be.
func (s *step) claimsMembers() bool { return s.implementation().claim != nil }

// claim returns what a step wants some nodes to be. Of several steps the latest one decides.
func (s *step) claim() (nodes []string, want Member) {
	if s.Phase != scheduler.Injecting && s.Phase != scheduler.Active || s.running != nil || !s.claimsMembers() {
		return nil, Member{}
	}
	return s.implementation().claim(s)
}

func claimRemoval(s *step) ([]string, Member) { return s.changing(), Member{State: faultspec.Removed} }

func claimAddition(s *step) ([]string, Member) {
	if s.Planned.Params.Is("as", "learner") {
		return claimLearner(s)
	}
	return s.Planned.Nodes, Member{AtOnce: true}
}

func claimLearner(s *step) ([]string, Member) {
	return s.Planned.Nodes, Member{State: faultspec.Learner}
}

func claimVoter(s *step) ([]string, Member) { return s.Planned.Nodes, Member{} }

func claimReplacement(s *step) ([]string, Member) { return s.Planned.Nodes, Member{Replaced: s.ID} }

// claimInTurn claims nothing in an odd turn, so that the node joins again.
func claimInTurn(s *step) ([]string, Member) {
	if s.turn%2 == 0 {
		return claimRemoval(s)
	}
	return nil, Member{}
}

// changing returns the nodes that a step changes now: the fault churn changes one after the other.
func (s *step) changing() []string {
	if s.implementation().takesTurns {
		return s.Planned.Nodes[s.turn/2%len(s.Planned.Nodes):][:1]
	}
	return s.Planned.Nodes
}

// members returns what the steps want the nodes to be. Nodes that are not in it are voters.
func (n *Nemesis) members() map[string]Member {
	var claiming []*step
	for _, s := range n.steps {
		if nodes, _ := s.claim(); len(nodes) > 0 {
			claiming = append(claiming, s)
		}
	}
	slices.SortStableFunc(claiming, func(a, b *step) int { return cmp.Compare(a.claimed, b.claimed) })
	want := make(map[string]Member)
	for _, s := range claiming {
		nodes, as := s.claim()
		for _, node := range nodes {
			want[node] = as
		}
	}
	return want
}

// checkVoters rejects a step that would leave fewer voters than its parameter demands.
func (n *Nemesis) checkVoters(s *step) error {
	taken := map[string]bool{}
	for node, want := range n.members() {
		taken[node] = want.State != faultspec.Voter
	}
	trial := *s
	trial.Phase = scheduler.Injecting
	nodes, want := trial.claim()
	for _, node := range nodes {
		taken[node] = want.State != faultspec.Voter || want.Replaced != 0
	}
	left := len(n.cluster.Nodes)
	for _, gone := range taken {
		if gone {
			left--
		}
	}
	if least := int(s.Planned.Params.Count("voters")); left < least {
		return fmt.Errorf("%d voters would be left, want at least %d (parameter voters)", left, least)
	}
	return nil
}

// settled returns the evidence that nodes are what the steps want them to be; nil if one of them is not.
func (n *Nemesis) settled(nodes []string) (proof []string) {
	for _, node := range nodes {
		line := n.cluster.Member(node)
		if line == "" {
			return nil
		}
		proof = append(proof, line)
	}
	return proof
}

// isJoining reports whether a node is not yet what it must be after a step that took it out of the cluster.
func (n *Nemesis) isJoining(node string) bool {
	return slices.ContainsFunc(n.steps, func(s *step) bool {
		return s.Phase == scheduler.Healing && s.running == nil && s.claimsMembers() &&
			slices.Contains(s.Planned.Nodes, node) && n.cluster.Member(node) == ""
	})
}

// awaitMembers makes a step active when its nodes are what it wants.
func (n *Nemesis) awaitMembers(s *step) {
	proof := n.settled(s.changing())
	switch {
	case proof != nil:
		n.activate(s, proof)
	case n.now-s.Since >= memberLimit:
		n.miss(s, fmt.Errorf("the members did not change within %s", memberLimit))
	default:
		s.Next = n.now + poll
	}
}

// churn removes the next node when the last one has joined again, and lets a removed one join after a while.
func (n *Nemesis) churn(s *step) {
	s.Next = min(n.now+poll, s.Since+s.Duration)
	if n.settled(s.changing()) == nil {
		s.settledAt = n.now
		return
	}
	removed := s.turn%2 == 0
	if removed && n.now-s.settledAt < s.Planned.Params.Duration("out") {
		return
	}
	trial := *s
	trial.turn++
	if !removed && n.checkVoters(&trial) != nil {
		return // other steps have taken too many votes
	}
	s.turn++
	s.settledAt = n.now
	n.claim(s)
}

// claim makes a step the latest one.
func (n *Nemesis) claim(s *step) {
	n.claims++
	s.claimed = n.claims
}

// restore waits until the nodes of a step that has ended are what the other steps want: without another, voters.
func (n *Nemesis) restore(s *step) {
	proof := n.settled(s.Planned.Nodes)
	late := n.ending && n.now-max(s.Since, n.endedAt) >= restoreLimit
	if proof == nil && !late {
		s.Next = n.now + poll
		return
	}
	event := n.scheduler.Event(s.Planned, histories.Healed, nil)
	event.Fault.Took, event.Fault.Proof = n.now-s.Since, proof
	if proof == nil {
		event.Fault.Phase = histories.Stuck
		event.Error = fmt.Sprintf("the members did not change within %s", restoreLimit)
	}
	if s.wasActive || proof == nil { // of a step without effect only a failure is recorded
		n.record(event)
	}
	n.end(s)
}
