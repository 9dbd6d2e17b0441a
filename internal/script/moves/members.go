package moves

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// Members changes the members of the cluster, and observes how far a change has come.
type Members struct {
	core   *core
	nodes  *Nodes
	faults *Faults
	links  *Links
}

// Request begins a change of the members, which the nemesis gives up after the time of some elections. It does not
// wait, so that a later move can interrupt the change.
func (s *Members) Request(kind Kind, node string, elections float64) *Fault {
	s.core.tell(kind.requested, node)
	return s.faults.beginOn(kind.With("give-up-after", s.core.timeOf(elections).Round(time.Millisecond)), []string{node})
}

// change is like [Members.Request], but returns when the change has taken effect. Both change only the one node, even
// if a varied script has put it into a group.
func (s *Members) change(kind Kind, node string) *Fault {
	f := s.faults.beginOn(kind, []string{node})
	s.faults.awaitEffect(f)
	return f
}

// Settle waits until a change of [Members.Request] has taken effect, or was given up and undone, and reports which.
func (s *Members) Settle(f *Fault) (tookEffect bool) {
	settled := s.core.await(s.core.faultLimit(), func() bool {
		isUndone := f.over && !f.lingers
		return f.effective || isUndone
	})
	state := s.faults.stateOf(f)
	switch {
	case !s.core.isActive():
		// The attempt has ended, so there is nothing to tell.
	case !settled || state.isStuck:
		s.core.Expect(false, "the fault %s neither took effect nor was undone", f.kind.fault)
		s.core.giveUp(stuck)
	case state.effective:
		// The script may have looked only long after the change.
		s.core.tell("by now, "+f.kind.begins, lists.And(f.nodes))
	default:
		s.core.tell("the change of %s was given up, and the members are as before", lists.And(f.nodes))
	}
	return state.effective
}

// MakeLearners leaves some nodes without a vote, and returns those that are learners. In a system that cannot demote a
// voter, all are removed, and only the first one joins as a learner, because etcd accepts no second one.
func (s *Members) MakeLearners(nodes ...string) []string {
	if !s.core.cluster.NoDemotion {
		for _, node := range nodes {
			s.change(Demote, node)
		}
		return nodes
	}
	for _, node := range nodes[1:] {
		s.change(Remove, node)
	}
	s.RejoinAsLearner(nodes[0], func() {})
	return nodes[:1]
}

// RejoinAsLearner removes a node, calls meanwhile, and then adds the node as a learner without data.
func (s *Members) RejoinAsLearner(node string, meanwhile func()) {
	removal := s.change(removeForLearner, node)
	meanwhile()
	s.change(AddLearner, node)
	s.faults.End(removal) // Otherwise the end of the learner would remove the node again.
	s.faults.AwaitHealed(removal)
}

// MakeVoters undoes [Members.MakeLearners] for one node after the other. It ends the script if a node does not get
// its vote soon, because some systems, such as etcd, add no member while another one is down.
func (s *Members) MakeVoters(nodes ...string) {
	for _, node := range nodes {
		for _, f := range s.faults.attempt.faults {
			takesVote := slices.Contains([]string{Demote.fault, Remove.fault, AddLearner.fault}, f.kind.fault)
			isInEffect := f.end != nil
			if takesVote && isInEffect && slices.Contains(f.nodes, node) {
				s.returnVote(node, f)
			}
		}
	}
}

// returnVote ends a fault that keeps a node without a vote, and waits until it is healed. The script ends if the fault
// is not over soon.
func (s *Members) returnVote(node string, f *Fault) {
	// A system that refuses the change goes on refusing it, so waiting for the whole fault limit would only use up the
	// run. With a much shorter limit, a node that is slow to join would be taken for such a refusal.
	limit := s.core.cluster.Patience / 2
	s.faults.End(f)
	isOver := s.core.await(limit, func() bool { return f.over })
	if !isOver && s.core.isActive() {
		s.core.Expect(false, "%s did not become a voter; the system may change no member while another one is down", node)
		s.core.giveUp(refused) // Further attempts would only wait as long.
	}
	s.faults.AwaitHealed(f)
}

// interceptLimit is how long a request may take to become ready, in elections. [Members.Intercept] then goes on
// without it, so with a shorter limit the links could be cut while the request still lists the members.
const interceptLimit = 1

// Intercept calls begin, which must request a change of the members or a transfer. It holds the request back just
// before it is sent to the leader, calls meanwhile, and then lets the request go.
//
// This allows meanwhile to cut the links of the leader. It could not do so before begin, because a request first lists
// the members, which many systems cannot do without a quorum. If the cluster cannot intercept requests, meanwhile is
// called first nevertheless.
func (s *Members) Intercept(leader string, begin, meanwhile func()) {
	if s.core.cluster.Intercept == nil {
		meanwhile()
		begin()
		return
	}
	isReady := false
	release, awaitRelease := s.core.cluster.Clock.NewWaiter()
	defer release()
	end := s.core.cluster.Intercept(leader, func(ctx context.Context) {
		s.core.locked(func() { isReady = true })
		awaitRelease(ctx, clock.Never)
	})
	defer end()
	begin()
	s.core.await(s.core.timeOf(interceptLimit), func() bool { return isReady })
	meanwhile()
}

// AwaitJoining waits for the first answer of a node that may have been added without its data. Such a node may need a
// leader in order to start, so all nodes must be connected. If it never answers, the next demand on it fails.
func (s *Members) AwaitJoining(node string) {
	if s.nodes.IsUp(node) == follow.No {
		s.faults.endDelays()
		s.core.watchFor(s.core.cluster.Patience, func() bool { return s.nodes.IsUp(node) == follow.Yes })
	}
}

// CompareMembers demands that the leader lists the requested members, and that the followers agree. The leader must
// have just committed a write for which it needed these followers. If the members are wrong, the script ends, because
// each further attempt would only wait for the same result.
func (s *Members) CompareMembers(leader string, followers ...string) {
	if s.core.cluster.Demands.Members != nil && s.core.isActive() {
		s.faults.endDelays()
		s.core.tell("the members are listed at %s", leader)
		if !s.core.cluster.Demands.Members(s.core.ctx, leader, followers) {
			s.core.Expect(false, "the members were wrong under %s", leader)
			s.core.giveUp(stuck)
		}
	}
}

// NeedCatchUp lets the probes demand that a learner of a connected cluster catches up. No quorum needs it, so nothing
// else would show that it is stuck before its promotion has repaired that.
func (s *Members) NeedCatchUp(learner string) {
	if s.core.cluster.Demands.CatchUp == nil || !s.core.isActive() {
		return
	}
	s.faults.endDelays()
	s.core.tell("the learner %s has to catch up", learner)
	if !s.core.cluster.Demands.CatchUp(s.core.ctx, learner) {
		// The healing after the attempt promotes the learner. This gap, in elections, only has to put the promotion
		// clearly after the failure in the history, so that a report does not blame the failure on it.
		const gapBeforeHealing = 0.05
		s.core.Wait(gapBeforeHealing)
		s.core.Expect(false, "the learner %s was not seen to catch up", learner)
		s.core.giveUp(refused) // Further attempts would only wait as long.
	}
}

// Appends returns a function that observes whether the node has got the entry of a change of the members since this
// call. It takes any new entry for that one, so no client may write meanwhile. If the status has no last index, it
// compares the members that the node lists instead.
func (s *Members) Appends(node string) func() Observation {
	last := s.nodes.statusOf(node).Last
	listed := s.ListsNewMembers(node)
	return func() Observation {
		current := s.nodes.statusOf(node).Last
		if last > 0 {
			return Saw(current > last, "%s has appended the entry %d, which no client has written", node, last+1)
		}
		if o := listed(); o.IsSeen() {
			return o
		}
		return s.nodes.withoutLastIndex(node, "who has the entry of the change")
	}
}

// ListsNewMembers returns a function that observes whether each of the nodes lists other members than it did at this
// call. It is meant as evidence of a change. To tell unchanged members from a node that does not answer, use
// [Members.MembersChange].
func (s *Members) ListsNewMembers(nodes ...string) func() Observation {
	before := lists.Map(nodes, s.listAt)
	return func() Observation {
		now := "" // The observation quotes only the list of the last node.
		for i, node := range nodes {
			now = s.listAt(node)
			if now == "" || before[i] == "" || now == before[i] {
				return Saw(false, "the members of %s had changed", node)
			}
		}
		return Seen("the members of %s are %s", lists.And(nodes), now)
	}
}

// MembersChange returns a function that says whether a node lists other members than it did at this call. That is
// unknown unless the node has answered both times. Unlike [Members.ListsNewMembers], it can thus show that the members
// are unchanged.
func (s *Members) MembersChange(node string) func() follow.Answer {
	before := s.listAt(node)
	return func() follow.Answer {
		now := s.listAt(node)
		switch {
		case before == "" || now == "":
			return follow.Unknown
		case now == before:
			return follow.No
		}
		return follow.Yes
	}
}

// listAt returns the members that a node lists, or "" if it does not answer.
func (s *Members) listAt(node string) string {
	if s.core.cluster.Members == nil || !s.core.isActive() {
		return ""
	}
	// listTimeout is in elections. A node without a quorum may never answer, and the script stands still meanwhile, so
	// a longer timeout would let its situation pass. With a shorter one, a busy node would seem not to answer.
	const listTimeout = 0.25
	ctx, cancel := context.WithTimeout(s.core.ctx, s.core.timeOf(listTimeout))
	defer cancel()
	return s.core.cluster.Members(ctx, node)
}
