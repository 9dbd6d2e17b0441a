package replica

import "github.com/capsize-raft/capsize/raftnode/raft"

// sent is what a group has sent to one peer. With many groups an append has few entries, so the messages that only
// announce a commit index, and their acknowledgements, would be half of all. Most of them are dropped, which is safe
// like any loss, and the next append or heartbeat has the commit index.
type sent struct {
	commit  uint64 // the highest in an append, also in a dropped one
	awaited uint64 // index of the last entry that the peer has proposed, and must apply to answer its client

	ackedTerm, acked uint64
	ackedAt          int // tick
}

// redundant reports whether a message can be dropped. It must see all messages to the peer. A repeated message is
// never redundant after a tick, because the core repeats what may have been lost.
func (s *sent) redundant(m *raft.Message, now int) bool {
	switch {
	case m.Type == raft.MsgApp:
		unawaited := m.Commit > s.commit && s.awaited <= s.commit
		s.commit = max(s.commit, m.Commit)
		for i := range m.Entries {
			if tag, _ := splitTag(m.Entries[i].Data); tag.node == m.To {
				s.awaited = m.Entries[i].Index
			}
		}
		return len(m.Entries) == 0 && unawaited
	case m.Type == raft.MsgAppResp && !m.Reject:
		repeated := m.Term == s.ackedTerm && m.Index == s.acked && now == s.ackedAt
		s.ackedTerm, s.acked, s.ackedAt = m.Term, m.Index, now
		return repeated
	}
	return false
}
