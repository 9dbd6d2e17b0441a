package reference

import (
	"slices"

	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// tail has the latest entries of a node's log.
type tail struct {
	before raft.Entry // the one before them; only its index and term are known
	list   []raft.Entry
}

const maxTail = 256

// follow changes the tail like the log.
func (t *tail) follow(w replica.Write) {
	if w.Snapshot != nil {
		*t = tail{before: raft.Entry{Index: w.Snapshot.Metadata.Index, Term: w.Snapshot.Metadata.Term}}
	}
	if len(w.Entries) == 0 {
		return
	}
	first, next := w.Entries[0].Index, t.before.Index+1
	if first < next || first > next+uint64(len(t.list)) {
		*t = tail{before: w.Entries[0], list: slices.Clone(w.Entries[1:])}
		return
	}
	if kept := first - next; kept < uint64(len(t.list)) {
		t.list = t.list[:kept:kept] // messages on their way have the others
	}
	t.list = append(t.list, w.Entries...)
	if len(t.list) > 2*maxTail {
		t.before = t.list[maxTail-1]
		t.list = append(make([]raft.Entry, 0, 3*maxTail), t.list[maxTail:]...)
	}
}

// sendExtraAppend sends an append beside some heartbeats, which begins where the follower's committed entries end. A
// leader may send any part of its log at any time, but the reference node never sends what it does not need to. So a
// follower whose log differs from the leader's is also asked about entries before the difference: it must neither
// acknowledge nor commit those after them.
func (p *process) sendExtraAppend(heartbeat *raft.Message) {
	c := p.host.cluster
	if every := c.conditions.extraAppends; every == 0 || c.now >= c.roughUntil || !c.chance(every) {
		return // no fault explains a slow recovery
	}
	status, to := p.replica.Status(), c.byMember[heartbeat.To]
	if to == nil || to.process == nil || status.Role != raft.Leader || status.Term != heartbeat.Term {
		return // the log of a node that no longer leads may have changed
	}
	// A later entry may be missing there. The leader would take that for a lost message, and start again.
	index := to.process.replica.Status().Commit
	before, entries := p.tail.before, p.tail.list
	if index < before.Index || index > before.Index+uint64(len(entries)) {
		return
	}
	if skip := index - before.Index; skip > 0 {
		before, entries = entries[skip-1], entries[skip:]
	}
	p.host.send(&raft.Message{
		Type: raft.MsgApp, From: heartbeat.From, To: heartbeat.To, Term: heartbeat.Term,
		Index: index, LogTerm: before.Term,
		Entries: entries[:min(len(entries), c.random.IntN(4))], Commit: status.Commit,
	})
}
