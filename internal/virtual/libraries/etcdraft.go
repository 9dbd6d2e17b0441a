package libraries

import (
	"regexp"
	"strings"
)

const etcdRaft = "go.etcd.io/raft/v3"

// The hooks of etcd-raft are at the calls of its own trace, which do nothing without the build tag with_tla.
var (
	etcdRaft37 = library{etcdRaft, regexp.MustCompile(`^v3\.7\.`), etcdRaftEdits, etcdRaftSource}
	etcdRaft36 = library{etcdRaft, regexp.MustCompile(`^v3\.6\.`), etcdRaftEdits, withoutGetters(etcdRaftSource)}
)

var etcdRaftEdits = []edit{
	after("raft.go", "type raft struct {", "capsize *capsizeMember;"),
	after("rawnode.go", "r := newRaft(config)", "; r.capsizeStarted()"),
	before("node.go", "close(n.done)", "n.rn.raft.capsize.Stopped()"),
	before("raft.go", "traceBecomeLeader(r)", "r.capsizeElected()"),
	before("raft.go", "defer traceCommit(r)", "defer r.capsizeCommitted()"),
	replace("raft.go", "traceReplicate(r, ", "r.capsizeAppended("),
	replace("raft.go", "traceSendMessage(r, ", "r.capsizeQueued("),
	replace("raft.go", "traceReceiveMessage(r, ", "r.capsizeReceived("),
	before("rawnode.go", "traceReady(rn.raft)", "rn.raft.capsizeApplied(rd)"),
}

// withoutGetters adapts the hooks to v3.6, whose messages have only fields, and whose entries are values.
func withoutGetters(source string) string {
	source = regexp.MustCompile(`\.Get(\w+)\(\)`).ReplaceAllString(source, ".$1")
	return strings.ReplaceAll(source, "*pb.Entry", "pb.Entry")
}

// The library only queues a reply, and the program must make the state durable before it sends that. So a reply counts
// when it has been received.
const etcdRaftSource = `package raft

import (
	"github.com/capsize-raft/capsize/internal/virtual/observed"
	pb "github.com/capsize-raft/capsize/simulated/go.etcd.io/raft/v3/raftpb"
)

type capsizeMember = observed.Member

func (r *raft) capsizeLast() observed.Position {
	last := r.raftLog.lastEntryID()
	return observed.Position{Index: last.index, Term: last.term}
}

func (r *raft) capsizeStarted() {
	r.capsize = observed.Start(observed.State{
		ID: r.id, Term: r.Term, VoteTerm: r.Term, Vote: r.Vote,
		Last: r.capsizeLast(), LastApplied: r.raftLog.applied,
	})
}

func (r *raft) capsizeElected() {
	if r.capsize != nil {
		r.capsize.Elected(r.Term, r.capsizeLast())
	}
}

func (r *raft) capsizeCommitted() {
	if r.capsize != nil && r.state == StateLeader {
		r.capsize.Committed(r.raftLog.committed)
	}
}

func (r *raft) capsizeAppended(entries ...*pb.Entry) {
	traceReplicate(r, entries...)
	if r.capsize == nil {
		return
	}
	for _, e := range entries {
		r.capsize.Appended(observed.Position{Index: e.GetIndex(), Term: e.GetTerm()}, e.GetData())
	}
}

func (r *raft) capsizeQueued(m *pb.Message) {
	traceSendMessage(r, m)
	switch {
	case r.capsize == nil || m.GetReject():
	case m.GetType() == pb.MsgVoteResp:
		r.capsize.Voted(m.GetTerm(), m.GetTo(), m.GetTo(), false)
	case m.GetType() == pb.MsgAppResp && m.GetIndex() > 0:
		term, err := r.raftLog.term(m.GetIndex())
		if err == nil {
			r.capsize.Acknowledged(m.GetTerm(), m.GetTo(), observed.Position{Index: m.GetIndex(), Term: term}, false)
		}
	}
}

func (r *raft) capsizeReceived(m *pb.Message) {
	traceReceiveMessage(r, m)
	switch {
	case r.capsize == nil || m.GetReject():
	case m.GetType() == pb.MsgVoteResp:
		r.capsize.Received(m.GetFrom(), m.GetTerm(), 0)
	case m.GetType() == pb.MsgAppResp && m.GetIndex() > 0:
		r.capsize.Received(m.GetFrom(), m.GetTerm(), m.GetIndex())
	}
}

func (r *raft) capsizeApplied(rd Ready) {
	if r.capsize == nil {
		return
	}
	for _, e := range rd.CommittedEntries {
		r.capsize.Applied(observed.Position{Index: e.GetIndex(), Term: e.GetTerm()}, e.GetData())
	}
}
`
