package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/raftnode/raft"
)

// adminRequest is a request that concerns the cluster instead of its keys: a membership change, a
// leadership transfer or a snapshot. It is processed once and never retried.
type adminRequest struct {
	id       uint64
	kind     Kind
	deadline int
	number   uint64 // Reconfigure: its number in the tag of the entry
	target   uint64 // Transfer
}

// ChangeOp is a change of a member.
type ChangeOp uint8

const (
	AddVoter   ChangeOp = iota // adds a voter
	AddLearner                 // adds a learner
	Promote                    // makes a learner a voter
	Demote                     // makes a voter a learner
	Remove
	Update // changes the address
)

// confChangeTypes are the corresponding types of the consensus core.
var confChangeTypes = [...]raft.ConfChangeType{
	AddVoter: raft.ConfChangeAddNode, AddLearner: raft.ConfChangeAddLearnerNode, Promote: raft.ConfChangeAddNode,
	Demote: raft.ConfChangeAddLearnerNode, Remove: raft.ConfChangeRemoveNode, Update: raft.ConfChangeUpdateNode,
}

// Change is a membership change. Several changes take effect together, through a joint
// configuration (Raft paper 6).
type Change struct {
	Op      ChangeOp
	Name    string
	Address string // AddVoter, AddLearner, Update
}

// maxPromotionLag is the number of entries that a learner may lack when it becomes a voter. A voter
// that lacks many would stop the cluster as soon as a majority needs it.
const maxPromotionLag = 1024

func (r *Replica) addAdminRequest(q Request, deadline int) {
	e := &adminRequest{id: q.ID, kind: q.Kind, deadline: deadline}
	var err error
	switch q.Kind {
	case Reconfigure:
		err = r.reconfigure(e, q.Changes)
	case Transfer:
		err = r.transfer(e, q.To)
	case TakeSnapshot:
		if r.store.Applied() == r.snapshots.taken {
			r.reply(Reply{ID: q.ID, Outcome: Done, Snapshot: r.snapshots.taken})
			return
		}
		r.admin = append(r.admin, e)
		r.takeSnapshot(true)
		return
	}
	if err != nil {
		r.reply(Reply{ID: q.ID, Outcome: Refused, Err: err})
		return
	}
	r.admin = append(r.admin, e)
	r.finishTransfers() // the node may already be the leader
}

// finishTransfers answers the requests for a transfer to the current leader.
func (r *Replica) finishTransfers() {
	r.finishAdminRequests(func(e *adminRequest) bool {
		return e.kind == Transfer && e.target == r.leader
	}, Reply{Outcome: Done})
}

// reconfigure proposes a membership change. Only the leader can: it alone knows whether a change is
// possible now, and which ID is next.
func (r *Replica) reconfigure(e *adminRequest, changes []Change) error {
	if r.node.BasicStatus().RaftState != raft.Leader {
		return ErrNotLeader
	}
	change, described, err := r.resolve(changes)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if _, err := r.state.members.next(change, described, r.nodes); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if err := r.node.CheckConfChange(change); err != nil {
		return fmt.Errorf("%w: %w", ErrConfChange, err)
	}
	if err := r.checkCaughtUp(change); err != nil {
		return err
	}
	r.writes.last++
	e.number = r.writes.last
	change.Context = encodeContext(tag{r.config.ID, r.config.Incarnation, e.number}, described)
	if err := r.node.ProposeConfChange(change); err != nil {
		return r.rejectReason()
	}
	return nil
}

var errFixedNodes = errors.New("the nodes of a cluster with several groups cannot change")

// resolve translates names to IDs and assigns IDs to new members. described has the names and
// addresses that the change sets.
func (r *Replica) resolve(changes []Change) (change raft.ConfChangeV2, described []Member, err error) {
	if len(changes) == 0 {
		return change, nil, errors.New("no changes")
	}
	next := r.state.members.Last
	removed := map[string]bool{} // by this change: another member can have the name
	for _, c := range changes {
		member := r.state.members.named(c.Name)
		added := c.Op == AddVoter || c.Op == AddLearner
		switch {
		case added && member != nil && !removed[c.Name]:
			return change, nil, fmt.Errorf("%s is already a member", c.Name)
		case !added && (member == nil || removed[c.Name]):
			return change, nil, fmt.Errorf("%s is not a member", c.Name)
		case c.Op == Remove:
			removed[c.Name] = true
		case len(r.nodes.List) > 0 && (c.Op == Update || removed[c.Name] || r.nodes.named(c.Name) == nil):
			return change, nil, errFixedNodes
		case added && len(r.nodes.List) > 0:
			member = r.nodes.named(c.Name)
			described = append(described, *member)
		case added:
			next++
			member = &Member{ID: next, Name: c.Name, Address: c.Address}
			described = append(described, *member)
		case c.Op == Update:
			described = append(described, Member{ID: member.ID, Name: c.Name, Address: c.Address})
		}
		change.Changes = append(change.Changes, raft.ConfChangeSingle{Type: confChangeTypes[c.Op], NodeID: member.ID})
	}
	return change, described, nil
}

// checkCaughtUp returns an error if a learner that would become a voter lacks many entries.
func (r *Replica) checkCaughtUp(change raft.ConfChangeV2) (err error) {
	status := r.node.Status()
	for _, c := range change.Changes {
		for _, p := range status.Progress {
			if c.Type == raft.ConfChangeAddNode && p.ID == c.NodeID && p.IsLearner && p.Match+
				maxPromotionLag < status.LastIndex {
				err = fmt.Errorf("%w: %s has entries up to %d of %d", ErrNotCaughtUp, r.state.members.find(p.ID).Name,
					p.Match, status.LastIndex)
			}
		}
	}
	return err
}

// transfer asks the leader to transfer leadership to another voter.
func (r *Replica) transfer(e *adminRequest, to string) error {
	member := r.state.members.named(to)
	switch {
	case member == nil:
		return fmt.Errorf("%w: %s is not a member", ErrInvalid, to)
	case !slices.Contains(r.state.conf.Voters, member.ID):
		return fmt.Errorf("%w: %s is not a voter", ErrInvalid, to)
	case r.leader == raft.None:
		return ErrNoLeader
	}
	e.target = member.ID
	if r.leader != member.ID {
		r.node.TransferLeader(member.ID)
	}
	return nil
}

// TransferLeadership transfers leadership to another node if this node is the leader, because it is
// about to stop. It reports whether it found a node for that.
func (r *Replica) TransferLeadership() bool {
	if r.failure != nil || r.node.BasicStatus().RaftState != raft.Leader {
		return false
	}
	var best raft.Progress
	for _, p := range r.node.Status().Progress {
		if p.ID != r.config.ID && !p.IsLearner && p.RecentActive && p.Match >= best.Match {
			best = p
		}
	}
	if best.ID == raft.None {
		return false
	}
	r.node.TransferLeader(best.ID)
	r.checkCore()
	return true
}

func (r *Replica) finishAdminRequests(done func(*adminRequest) bool, reply Reply) {
	r.admin = slices.DeleteFunc(r.admin, func(e *adminRequest) bool {
		if !done(e) {
			return false
		}
		reply.ID = e.id
		r.reply(reply)
		return true
	})
}

// expireAdminRequests answers requests whose deadline has passed. For a snapshot the outcome
// Unknown is harmless: nothing depends on it.
func (r *Replica) expireAdminRequests() {
	r.finishAdminRequests(func(e *adminRequest) bool {
		return r.now >= e.deadline
	}, Reply{Outcome: Unknown, Err: ErrTimeout})
}

// applyConfChange applies a committed membership change, or ignores it if it is not possible, with
// the same result on every node.
func (r *Replica) applyConfChange(e raft.Entry) {
	change, err := raft.DecodeConfChangeEntry(e)
	if err != nil {
		r.fail(fmt.Errorf("apply entry %d: %w", e.Index, err))
		return
	}
	v2 := change.AsV2()
	requester, described, err := decodeContext(v2.Context)
	if len(v2.Changes) == 0 {
		requester, described, err = r.joint, nil, nil // the change leaves a joint configuration
	}
	var next Members
	if err == nil {
		next, err = r.state.members.next(v2, described, r.nodes)
	}
	var conf raft.ConfState
	if err == nil {
		conf, err = r.state.nextConf(v2)
	}
	if err == nil {
		_, err = r.node.ApplyConfChange(change)
	}
	if err == nil {
		r.state.members, r.state.conf = next, conf
		r.outputMembers()
		r.tracer.confApplied(e.Index)
	}
	mine := func(e *adminRequest) bool {
		return e.kind == Reconfigure && requester == (tag{r.config.ID, r.config.Incarnation, e.number})
	}
	switch {
	case err != nil:
		r.finishAdminRequests(mine, Reply{Outcome: Refused, Err: fmt.Errorf("%w: %w", ErrConfChange, err)})
	case len(r.state.conf.VotersOutgoing) > 0:
		r.joint = requester // the change is complete when the joint configuration is left
	default:
		r.finishAdminRequests(mine, Reply{Outcome: Done})
	}
}
