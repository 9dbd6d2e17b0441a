package raft

import (
	"errors"
	"fmt"
)

// RawNode is the consensus core of one node. It is not safe for concurrent use. Its owner provides
// the input and processes its Readys.
type RawNode struct {
	raft      *raft
	hard      HardState // as returned last
	soft      SoftState // as returned last
	onAdvance []Message // messages of the current Ready to this node itself
	advancing bool      // a Ready was returned, Advance was not called yet
}

// NewRawNode returns a node with the state in its storage. It rejects a storage that has lost
// entries.
func NewRawNode(c Config) (*RawNode, error) {
	r, err := newRaft(c)
	if err != nil {
		return nil, err
	}
	return &RawNode{raft: r, hard: r.hardState(), soft: r.softState()}, nil
}

func (n *RawNode) async() bool { return n.raft.config.AsyncStorageWrites }

// Err returns the error that stopped the node; nil while it works. A stopped node never works
// again.
func (n *RawNode) Err() error { return n.raft.log.failure }

// Peer is a member of a new cluster.
type Peer struct {
	ID      uint64
	Context []byte // of the entry that adds the peer: an address, for example
}

// Bootstrap initializes a node of a new cluster: its log begins with one committed entry for each
// member. All members must use the same list.
func (n *RawNode) Bootstrap(peers []Peer) error {
	r := n.raft
	if len(peers) == 0 {
		return errors.New("raft: bootstrap: the cluster has no members")
	}
	if last := r.log.lastIndex(); last != 0 {
		return fmt.Errorf("raft: bootstrap: the node is not new: its log ends at %d", last)
	}
	n.hard = HardState{} // so that Ready returns all of it
	r.becomeFollower(1, None)
	entries := make([]Entry, len(peers))
	for i, peer := range peers {
		change := ConfChange{Type: ConfChangeAddNode, NodeID: peer.ID, Context: peer.Context}
		entries[i] = change.entry()
		entries[i].Term, entries[i].Index = 1, uint64(i)+1
	}
	r.appendEntries(entries)
	r.commitTo(uint64(len(entries)))
	// The members are active now, so that the node knows its peers before the user applies the
	// entries, which then changes nothing.
	for _, peer := range peers {
		change := ConfChange{Type: ConfChangeAddNode, NodeID: peer.ID}
		if err := r.applyConfChange(change.AsV2()); err != nil {
			return fmt.Errorf("raft: bootstrap node %d: %w", peer.ID, err)
		}
	}
	return n.Err()
}

// Tick advances the node's clock by one tick.
func (n *RawNode) Tick() {
	if n.Err() == nil {
		n.raft.tick(n.raft)
	}
}

// TickQuiesced advances only the time that counts towards an election. It is for nodes that sleep
// while the cluster is idle.
func (n *RawNode) TickQuiesced() { n.raft.electionElapsed++ }

// Campaign starts an election. It has no effect on a leader or on a node that cannot lead.
func (n *RawNode) Campaign() error {
	return n.raft.Step(Message{Type: MsgHup, From: n.raft.config.ID})
}

// Propose proposes data for the log: a leader appends it, another node forwards it. The node keeps
// a reference to data. An error means that the data will never be appended; nil guarantees nothing,
// because the proposal can be lost without notice.
func (n *RawNode) Propose(data []byte) error {
	return n.raft.Step(Message{Type: MsgProp, From: n.raft.config.ID, Entries: []Entry{{Data: data}}})
}

// ProposeBatch proposes several entries at once: all of them are accepted, next to each other, or
// none. The node keeps references to the data, but not to the list.
func (n *RawNode) ProposeBatch(data [][]byte) error {
	entries := make([]Entry, len(data))
	for i := range data {
		entries[i].Data = data[i]
	}
	return n.raft.Step(Message{Type: MsgProp, From: n.raft.config.ID, Entries: entries})
}

// ProposeConfChange proposes a membership change. If the change is not possible at the time, an
// empty entry replaces it. The proposal can also be lost without notice. A committed change is
// among the entries to apply, and takes effect with ApplyConfChange.
func (n *RawNode) ProposeConfChange(change ConfChangeI) error {
	return n.raft.Step(Message{Type: MsgProp, From: n.raft.config.ID, Entries: []Entry{change.entry()}})
}

// CheckConfChange returns why this node, if it is the leader, would reject a membership change now;
// nil if it would not. ProposeConfChange does not report that.
func (n *RawNode) CheckConfChange(change ConfChangeI) error {
	v2 := change.AsV2()
	if reason := n.raft.rejectReason(v2); reason != "" {
		return errors.New(reason)
	}
	_, err := v2.Next(n.raft.members)
	return err
}

// ApplyConfChange makes a committed membership change take effect, and returns the new
// configuration, which later snapshots must contain. It must be called when the entry is applied,
// unless the user rejects the change on every node. An error means that the change is not possible
// in the current configuration, which stays the same; the error is the same on every node.
func (n *RawNode) ApplyConfChange(change ConfChangeI) (ConfState, error) {
	err := n.raft.applyConfChange(change.AsV2())
	return n.raft.members.State(), err
}

// TransferLeader asks the leader to hand leadership to transferee.
func (n *RawNode) TransferLeader(transferee uint64) {
	_ = n.raft.Step(Message{Type: MsgTransferLeader, From: transferee}) // Err returns a failure
}

// ForgetLeader makes a follower forget its leader without leaving the term, so that it may vote
// immediately. The user calls it when the leader is known to be dead. The next message from the
// leader reverts it.
func (n *RawNode) ForgetLeader() error {
	return n.raft.Step(Message{Type: MsgForgetLeader, From: n.raft.config.ID})
}

// ReadIndex requests an index at which a read returns everything committed so far. The index is
// returned in a ReadState with the same context, or the request is lost without notice: then try
// again. A request replaces an earlier one with the same context. A context that was used before
// the node's last restart must not be used again.
func (n *RawNode) ReadIndex(context []byte) error {
	name := n.raft.ownReads.add(context)
	err := n.raft.Step(Message{Type: MsgReadIndex, From: n.raft.config.ID, Entries: []Entry{{Data: name}}})
	if err != nil {
		n.raft.ownReads.remove(name)
		return err
	}
	n.raft.ownReads.dropOldest()
	return nil
}

// ReportUnreachable reports that messages to a node may have been lost.
func (n *RawNode) ReportUnreachable(id uint64) {
	_ = n.raft.Step(Message{Type: MsgUnreachable, From: id}) // Err returns a failure
}

// SnapshotStatus is the result of sending a snapshot.
type SnapshotStatus int

const (
	SnapshotFinish  SnapshotStatus = 1
	SnapshotFailure SnapshotStatus = 2
)

// ReportSnapshot reports whether the snapshot of a MsgSnap was delivered to that node. It must
// always be called, in particular after a failure: until then nothing else is sent to the node.
func (n *RawNode) ReportSnapshot(id uint64, status SnapshotStatus) {
	_ = n.raft.Step(Message{Type: MsgSnapStatus, From: id, Reject: status == SnapshotFailure})
}

// Step handles a message from another node, or a response from a local thread. If it rejects the
// message, it returns one of this package's errors. For the sender the message is lost.
func (n *RawNode) Step(m Message) error {
	if err := n.raft.checkMessage(m); err != nil {
		return err
	}
	return n.raft.Step(m)
}

// HasReady reports whether Ready has work to return.
func (n *RawNode) HasReady() bool {
	r := n.raft
	log := r.log
	return log.failure == nil && (len(r.out.immediate)+len(r.out.afterPersist)+len(r.out.readStates) > 0 ||
		len(log.unstable.next()) > 0 || log.unstable.nextSnapshot() != nil ||
		r.hardState() != n.hard || r.softState() != n.soft || log.hasNextCommitted(!n.async()))
}

// Ready returns the work to do next. Without AsyncStorageWrites the caller must call Advance before
// the next Ready.
func (n *RawNode) Ready() Ready {
	rd := n.readyWithoutAccept()
	n.accept(rd)
	return rd
}

// Recycle lets the node use a list of messages again: the Messages of a Ready, or the Responses of one of them. The
// caller must not use the list any more. A call is never necessary, and saves memory.
func (n *RawNode) Recycle(list []Message) {
	const enough = 32
	if out := &n.raft.out; cap(list) > 0 && len(out.spare) < enough {
		clear(list)
		out.spare = append(out.spare, list[:0])
	}
}

// Advance reports that the last Ready is processed. It panics with AsyncStorageWrites, where
// responses report that.
func (n *RawNode) Advance() {
	assert(!n.async(), "Advance is called with AsyncStorageWrites")
	n.advancing = false
	for _, m := range n.onAdvance {
		_ = n.raft.Step(m) // Err returns a failure
	}
	n.onAdvance = n.onAdvance[:0]
}
