package replica

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/raftnode/internal/varint"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/raft/membership"
	"github.com/capsize-raft/capsize/raftnode/trace"
)

// Snapshot is a snapshot to save: raft's metadata, and the content, which View.WriteTo writes from
// any goroutine.
type Snapshot struct {
	*raft.Snapshot
	View  *kv.View
	state state // encoded in Data
}

// state is the replica's state outside the state machine, as of the last applied entry. It is the
// data of a raft snapshot.
type state struct {
	hash    uint64 // of the log up to that entry
	members Members
	conf    raft.ConfState
}

// nextConf returns the configuration after a change. It depends on the log alone, unlike the core's
// configuration while a new cluster is bootstrapped.
func (s *state) nextConf(change raft.ConfChangeV2) (raft.ConfState, error) {
	var current membership.Config
	if len(s.conf.Voters) > 0 {
		var err error
		if current, err = membership.Restore(s.conf); err != nil {
			return raft.ConfState{}, err
		}
	}
	next, err := change.Next(current)
	return next.State(), err
}

func (s *state) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, s.hash)
	b = binary.AppendUvarint(b, s.members.Last)
	return appendMembers(b, s.members.List)
}

func decodeState(s *raft.Snapshot) (state, error) {
	b := s.Data
	if len(b) < 8 {
		return state{}, errors.New("snapshot without a chain hash")
	}
	decoded := state{hash: binary.LittleEndian.Uint64(b), conf: s.Metadata.ConfState}
	in := varint.NewReader(b[8:])
	last := in.Next()
	list, err := decodeMembers(in)
	if err != nil {
		return state{}, err
	}
	decoded.members = Members{List: list, Last: last}
	return decoded, nil
}

// snapshots is the state of taking and receiving snapshots.
type snapshots struct {
	taken   uint64 // index of the latest durable one
	entries uint64 // applied since the last snapshot was started
	bytes   uint64
	saving  *Snapshot // returned and not durable yet
	// received are snapshots that the core may accept in its next Ready, usually one.
	received []*receivedSnapshot
	catchUps map[uint64]catchUp // by member
}

// contentAt returns the content of a snapshot that the core has accepted.
func (q *snapshots) contentAt(index uint64) *receivedSnapshot {
	for _, a := range q.received {
		if a.index == index {
			return a
		}
	}
	panic(fmt.Sprintf("replica: the core accepted a snapshot at %d that was not received", index))
}

type receivedSnapshot struct {
	index uint64
	state state
	store *kv.Store
}

// takeSnapshot starts a snapshot of the current state if one is due or requested. It takes constant
// time: another goroutine writes the view while the replica continues.
func (r *Replica) takeSnapshot(requested bool) {
	q := &r.snapshots
	due := q.entries >= r.config.SnapshotEntries || q.bytes >= r.config.SnapshotBytes
	index := r.store.Applied()
	if !due && !requested || q.saving != nil || index <= q.taken {
		return
	}
	term, err := r.config.Storage.Term(index)
	if err != nil {
		r.fail(fmt.Errorf("take a snapshot at %d: %w", index, err))
		return
	}
	q.entries, q.bytes = 0, 0
	q.saving = &Snapshot{
		Snapshot: &raft.Snapshot{
			Data:     r.state.encode(),
			Metadata: raft.SnapshotMetadata{Index: index, Term: term, ConfState: r.state.conf},
		},
		View: r.store.View(), state: r.state,
	}
	r.out.SaveSnapshot = q.saving
}

// SnapshotSaved reports that the snapshot in Output.SaveSnapshot is durable. The replica then
// compacts the log, except for entries that other nodes may need.
func (r *Replica) SnapshotSaved() {
	saved := r.snapshots.saving
	r.snapshots.saving = nil
	if r.failure != nil || saved == nil {
		return
	}
	meta := saved.Metadata
	if meta.Index <= r.snapshots.taken {
		return // the leader has sent a newer one
	}
	if _, err := r.config.Storage.CreateSnapshot(meta.Index, meta.ConfState, saved.Data); err != nil {
		r.fail(err)
		return
	}
	r.snapshots.taken = meta.Index
	r.tracer.snapshot(trace.SnapTake, meta, saved.state.hash, saved.View.Digest())
	r.compact(meta.Index - min(meta.Index, r.config.KeepEntries))
	r.finishAdminRequests(func(e *adminRequest) bool { return e.kind == TakeSnapshot },
		Reply{Outcome: Done, Snapshot: meta.Index})
}

// ReceiveSnapshot handles a MsgSnap whose content has been received and saved durably. store is the
// state machine restored from the content.
func (r *Replica) ReceiveSnapshot(m raft.Message, store *kv.Store) {
	if r.failure != nil || m.To != r.config.ID || m.From == r.config.ID || m.Type != raft.MsgSnap || m.Snapshot == nil {
		return
	}
	state, err := decodeState(m.Snapshot)
	if index := m.Snapshot.Metadata.Index; err == nil && store.Applied() == index {
		r.snapshots.received = append(r.snapshots.received, &receivedSnapshot{index: index, state: state, store: store})
		r.config.Limits.applyToStore(store)
		// The core ignores a snapshot that it does not need: this node has caught up, or the sender
		// is no longer the leader.
		_ = r.node.Step(m)
		r.checkCore()
	}
}

// sendSnapshot outputs a snapshot to send, unless the snapshot is older than the membership of its
// receiver: a node ignores a snapshot of a configuration without itself. In that case the replica
// takes a new snapshot, and the core tries again later.
func (r *Replica) sendSnapshot(m raft.Message) {
	if members, err := membership.Restore(m.Snapshot.Metadata.ConfState); err == nil && members.Contains(m.To) {
		r.out.SendSnapshots = append(r.out.SendSnapshots, m)
		r.awaitCatchUp(m.To, m.Snapshot.Metadata.Index)
		return
	}
	r.takeSnapshot(true)
	r.SnapshotSent(m.To, false)
}

// SnapshotSent reports whether a snapshot in Output.SendSnapshots was delivered.
func (r *Replica) SnapshotSent(to uint64, delivered bool) {
	if r.failure != nil {
		return
	}
	status := raft.SnapshotFailure
	if delivered {
		status = raft.SnapshotFinish
		r.awaitCatchUp(to, r.snapshots.catchUps[to].index)
	} else {
		delete(r.snapshots.catchUps, to)
	}
	r.node.ReportSnapshot(to, status)
	r.checkCore()
}

// outputMembers outputs the current members.
func (r *Replica) outputMembers() {
	members := r.state.members
	for _, id := range r.state.conf.VotersOutgoing {
		if members.find(id) == nil {
			members.Leaving = append(members.Leaving, id)
		}
	}
	r.out.Members = &members
}

// install replaces the state by that of a snapshot, which is durable.
func (r *Replica) install(s *raft.Snapshot, received *receivedSnapshot) {
	if err := r.config.Storage.ApplySnapshot(s); err != nil {
		r.fail(err)
		return
	}
	r.store, r.state = received.store, received.state
	r.snapshots.taken, r.snapshots.entries, r.snapshots.bytes = s.Metadata.Index, 0, 0
	r.outputMembers()
}
