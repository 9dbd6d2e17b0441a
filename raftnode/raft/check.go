package raft

import "fmt"

// maxTerm is the largest term that a node enters, so that adding one to a term cannot overflow.
const maxTerm = ^uint64(0) - 1

// checkMessage rejects what must not come from the network. Whatever an accepted message contains,
// it cannot make a node corrupt its own data. Requests may come from nodes that this node does not
// know: it may lack the entry by which they joined, or may not be a member itself yet.
func (r *raft) checkMessage(m Message) error {
	fromThread := m.From == LocalAppendThread || m.From == LocalApplyThread
	switch {
	case m.Type < 0 || int(m.Type) >= len(messageTypeNames):
		return fmt.Errorf("%w: %v from node %d", ErrUnsupported, m.Type, m.From)
	case m.Type == MsgStorageAppend || m.Type == MsgStorageApply,
		m.Type.isLocal() && !fromThread, fromThread && !m.Type.isLocal():
		return fmt.Errorf("%w: %v from node %d", ErrStepLocalMsg, m.Type, m.From)
	case m.To != r.config.ID:
		return fmt.Errorf("%w: %v from node %d to node %d, this is node %d", ErrMisdirected, m.Type,
			m.From, m.To, r.config.ID)
	case fromThread && lastApplied(m) > r.log.committed:
		return fmt.Errorf("%w: %v reports entry %d as applied, but only %d is committed", ErrMalformed, m.Type,
			lastApplied(m), r.log.committed)
	case fromThread:
		return nil
	case m.From == None:
		return fmt.Errorf("%w: %v from no node", ErrMalformed, m.Type)
	case m.Type.isResponse() && r.progress.of(m.From) == nil:
		return fmt.Errorf("%w: %v from node %d", ErrStepPeerNotFound, m.Type, m.From)
	case m.From == r.config.ID && m.Type != MsgAppResp && m.Type != MsgVoteResp && m.Type != MsgPreVoteResp &&
		m.Type != MsgTransferLeader: // From is the new leader
		return fmt.Errorf("%w: %v from this node itself", ErrMalformed, m.Type)
	}
	if flaw := flaw(m); flaw != "" {
		return fmt.Errorf("%w: %v from node %d: %s", ErrMalformed, m.Type, m.From, flaw)
	}
	return nil
}

// lastApplied returns the last index that a storage thread's response reports as applied, or 0.
func lastApplied(m Message) uint64 {
	switch {
	case m.Type == MsgStorageApplyResp && len(m.Entries) > 0:
		return m.Entries[len(m.Entries)-1].Index
	case m.Type == MsgStorageAppendResp && m.Snapshot != nil:
		return m.Snapshot.Metadata.Index
	}
	return 0
}

// flaw returns what is invalid about a message regardless of the node's state, or "".
func flaw(m Message) string {
	requested := m.Type == MsgProp || m.Type == MsgReadIndex // forwarded, without a term
	either := m.Type == MsgTransferLeader || m.Type == MsgForgetLeader
	switch {
	case requested && m.Term != 0:
		return fmt.Sprintf("it has term %d, want none", m.Term)
	case !requested && !either && m.Term == 0:
		return "it has no term"
	case m.Term > maxTerm:
		return "its term is the largest possible"
	case m.Reject && m.From == m.To:
		return "a node does not reject its own request"
	}
	switch m.Type {
	case MsgApp:
		return appendFlaw(m)
	case MsgSnap:
		return snapshotFlaw(m)
	case MsgProp:
		if len(m.Entries) == 0 {
			return "it has no entries"
		}
	case MsgReadIndex, MsgReadIndexResp:
		if len(m.Entries) != 1 {
			return fmt.Sprintf("it has %d entries, want one with the ID of the read", len(m.Entries))
		}
	}
	return ""
}

// appendFlaw checks that the entries follow the entry that the message names: without a gap, and
// with terms that never fall nor exceed the leader's. A leader appends only membership changes that
// it can decode.
func appendFlaw(m Message) string {
	if m.Index > ^uint64(0)-uint64(len(m.Entries))-1 {
		return fmt.Sprintf("no %d entries could follow index %d", len(m.Entries), m.Index)
	}
	if m.LogTerm > m.Term || (m.Index == 0) != (m.LogTerm == 0) {
		return fmt.Sprintf("the entry before it, %d of term %d, cannot be in a log of term %d", m.Index, m.LogTerm, m.Term)
	}
	term := m.LogTerm
	for i, e := range m.Entries {
		if want := m.Index + 1 + uint64(i); e.Index != want {
			return fmt.Sprintf("it has entry %d, want %d", e.Index, want)
		}
		if e.Term == 0 || e.Term < term || e.Term > m.Term {
			return fmt.Sprintf("entry %d of term %d follows term %d in a log of term %d", e.Index, e.Term, term, m.Term)
		}
		if e.isConfChange() {
			if _, err := DecodeConfChangeEntry(e); err != nil {
				return fmt.Sprintf("entry %d: %v", e.Index, err)
			}
		}
		term = e.Term
	}
	return ""
}

func snapshotFlaw(m Message) string {
	switch {
	case m.Snapshot == nil || m.Snapshot.Metadata.Index == 0:
		return "it has no snapshot"
	case m.Snapshot.Metadata.Index >= 1<<63:
		return "the indexes after its snapshot could overflow"
	case m.Snapshot.Metadata.Term == 0 || m.Snapshot.Metadata.Term > m.Term:
		return fmt.Sprintf("its snapshot ends in term %d, after its own term %d", m.Snapshot.Metadata.Term, m.Term)
	}
	return ""
}
