package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// changeLimit is the time for a change to be committed. The leader drops a change without notice while it has
// not applied the one before.
const changeLimit = time.Second

// lastingTicks is how long leaders keep a joint configuration open with -joint=lasting.
const lastingTicks = 20

// step is a part of a change: what happens to one member.
type step struct {
	kind raftpb.ConfChangeType
	id   uint64
}

var kinds = map[string]raftpb.ConfChangeType{
	store.AddVoter: raftpb.ConfChangeAddNode, store.Promote: raftpb.ConfChangeAddNode,
	store.AddLearner: raftpb.ConfChangeAddLearnerNode, store.Demote: raftpb.ConfChangeAddLearnerNode,
	store.Remove: raftpb.ConfChangeRemoveNode,
}

var transitions = map[string]raftpb.ConfChangeTransition{
	"auto":     raftpb.ConfChangeTransitionAuto,
	"implicit": raftpb.ConfChangeTransitionJointImplicit,
	"explicit": raftpb.ConfChangeTransitionJointExplicit,
	"lasting":  raftpb.ConfChangeTransitionJointExplicit,
}

// applyChange applies a change of the members, unless there are others since it was requested. Its context is
// the number of the pending request and the index of the members to change. A third number is a member that is to
// return as a learner. A joint configuration is left by a change without context.
func (n *node) applyChange(e entry) error {
	change, wanted, err := changeOf(e)
	if err != nil {
		return err
	}
	isRequested := len(wanted) >= 16
	applies := !isRequested || binary.LittleEndian.Uint64(wanted[8:]) == n.membersAt
	if applies {
		if len(wanted) == 24 {
			n.returning = binary.LittleEndian.Uint64(wanted[16:])
		}
		n.setMembers(indexOf(e), n.raft.raw.ApplyConfChange(change))
	}
	if isRequested {
		n.pending.complete(binary.LittleEndian.Uint64(wanted), store.Result{Done: applies})
	}
	return nil
}

// setMembers replaces the members by those that the entry at an index made.
func (n *node) setMembers(at uint64, state *raftpb.ConfState) {
	n.membersAt, n.members = at, state
	n.jointTicks = 0
	listed := &store.Members{At: at}
	joint := len(state.VotersOutgoing) > 0
	add := func(id uint64, voter bool) {
		// Only the members whose vote differs between the two configurations are being changed.
		before := slices.Contains(state.VotersOutgoing, id)
		listed.Members = append(listed.Members, store.Member{ID: id, Voter: voter, Joint: joint && before != voter})
	}
	for _, id := range state.Voters {
		add(id, true)
	}
	for _, id := range slices.Concat(state.Learners, state.LearnersNext) {
		add(id, false)
	}
	for _, id := range state.VotersOutgoing {
		if !slices.Contains(state.Voters, id) && !slices.Contains(state.LearnersNext, id) {
			listed.Members = append(listed.Members, store.Member{ID: id, Voter: true, Joint: true}) // being removed
		}
	}
	if slices.Contains(state.Learners, n.returning) {
		n.returning = 0
	}
	if n.returning != 0 && !joint {
		listed.Members = append(listed.Members, store.Member{ID: n.returning, Voter: true, Joint: true})
	}
	n.listed.Store(listed)
}

// continueChange lets a leader propose the next part of a change: it leaves a joint configuration that the library does
// not leave, or adds the returning member. It does so only at some ticks, so that faults can meet the state in between.
// The library drops a proposal while an earlier one is pending.
func (n *node) continueChange() {
	const meanTicks = 3
	if n.members == nil {
		return
	}
	joint := len(n.members.VotersOutgoing) > 0
	waits := joint && !leavesAutomatically(n.members) || !joint && n.returning != 0
	if !waits || n.raft.raw.BasicStatus().RaftState != raft.StateLeader {
		return
	}
	n.jointTicks++
	if joint && n.jointTicks <= n.habits.leastJointTicks() || rand.IntN(meanTicks) > 0 {
		return
	}
	change := changeTo(nil, transitions["auto"], nil)
	if !joint {
		wanted := binary.LittleEndian.AppendUint64(make([]byte, 8), n.membersAt) // no request waits for it
		change = changeTo([]step{{raftpb.ConfChangeAddLearnerNode, n.returning}}, transitions["auto"], wanted)
	}
	_ = n.raft.raw.ProposeConfChange(change) // a later tick repeats it
}

func (h *habits) leastJointTicks() int {
	if h.transition == "lasting" {
		return lastingTicks
	}
	return 0
}

var _ store.Operated = (*node)(nil)

// Members returns the members that the node has applied.
func (n *node) Members() (store.Members, error) {
	if listed := n.listed.Load(); listed != nil {
		return *listed, nil
	}
	return store.Members{}, nil
}

// Change proposes all changes as one, which is joint if there are several, or if that is the node's habit.
func (n *node) Change(ctx context.Context, c store.Changes) error {
	var steps []step
	for _, change := range c.Changes {
		kind, known := kinds[change.Op]
		if !known {
			return store.NotDone(fmt.Sprintf("unknown change %q", change.Op))
		}
		steps = append(steps, step{kind, change.ID})
	}
	wanted := binary.LittleEndian.AppendUint64(nil, c.At)
	mayReturn := n.habits.demoteByRemoval && !n.habits.raftNode // a Node accepts no proposals after its own removal
	if mayReturn && len(steps) == 1 && c.Changes[0].Op == store.Demote {
		steps[0].kind = raftpb.ConfChangeRemoveNode
		wanted = binary.LittleEndian.AppendUint64(wanted, steps[0].id)
	}
	// The operator starts a new voter only after the answer, and the new quorum may need it to leave the configuration.
	addsVoter := slices.ContainsFunc(c.Changes, func(c store.Change) bool { return c.Op == store.AddVoter })
	transition := transitions[n.habits.transition]
	if addsVoter && len(steps) == 1 {
		transition = transitions["auto"]
	}
	err := n.proposeChange(ctx, steps, transition, wanted)
	if err != nil || addsVoter {
		return err
	}
	return n.awaitLastPart(ctx) // the operator may stop a member that the old quorum needs until then
}

// awaitLastPart waits until the vote of no member is being changed.
func (n *node) awaitLastPart(ctx context.Context) error {
	isComplete := func() bool {
		return !slices.ContainsFunc(n.listed.Load().Members, func(m store.Member) bool { return m.Joint })
	}
	if isComplete() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, changeLimit+time.Duration(n.habits.leastJointTicks())*tick)
	defer cancel()
	return poll(ctx, isComplete)
}

// proposeChange returns when a change is applied. wanted is its context after the number of the request.
func (n *node) proposeChange(
	ctx context.Context, steps []step, transition raftpb.ConfChangeTransition, wanted []byte,
) error {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	result, err := n.await(ctx, func(number []byte) error {
		return n.raft.proposeChange(ctx, changeTo(steps, transition, append(number, wanted...)))
	})
	if err == nil && !result.Done {
		return store.NotDone("the members have changed since the request")
	}
	return err
}

// Transfer asks the leader, which does not report the outcome.
func (n *node) Transfer(ctx context.Context, to uint64) error {
	return n.raft.call(ctx, func(raw library) error { raw.TransferLeader(to); return nil }, never)
}

// Maintain takes a snapshot and compacts the log.
func (n *node) Maintain(ctx context.Context) error {
	done := make(chan error, 1)
	select {
	case n.maintenance <- done:
		return <-done
	case <-ctx.Done():
		return ctx.Err()
	}
}
