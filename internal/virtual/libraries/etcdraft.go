package libraries

import (
	"regexp"
	"strings"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

const etcdRaft = "go.etcd.io/raft/v3"

// Most hooks of etcd-raft are at the calls of its own trace, which do nothing without the build tag with_tla.
var (
	etcdRaft37 = library{etcdRaft, regexp.MustCompile(`^v3\.7\.`), etcdRaftSource, etcdRaftHooks}
	etcdRaft36 = library{etcdRaft, regexp.MustCompile(`^v3\.6\.`), withoutGetters(etcdRaftSource), etcdRaftHooks}
)

var etcdRaftHooks = []edit.Hook{
	coreHook(etcdRaft,
		edit.Field("raft.go", "raft", memberFields),
		edit.After("rawnode.go", "newRaft(config)", "r.capsizeStarted()"),
		edit.Before("node.go", "close(n.done)", "n.rn.raft.capsize.Stopped()"),
		edit.Before("raft.go", "traceBecomeLeader(", "r.capsizeElected()"),
	),
	votes.hook(etcdRaft,
		edit.Field("raft.go", "raft", "capsizeCandidate capsizeEnd"),
		edit.After("rawnode.go", "newRaft(config)", "r.capsizeFindsVote()"),
		edit.Before("raft.go", "traceSendMessage(", "r.capsizeQueuesVote("+edit.Argument+")"),
		edit.Before("raft.go", "traceReceiveMessage(", "r.capsizeReceivesVote("+edit.Argument+")"),
	),
	logs.hook(etcdRaft,
		edit.After("rawnode.go", "newRaft(config)", "r.capsizeFindsLog(config.Storage)"),
		edit.Before("raft.go", "traceConfChangeEvent(", "r.capsizeSwitches(cfg)"),
		edit.Before("raft.go", "r.raftLog.restore(", "r.capsizeRestores(s)"),
		edit.Before("raft.go", "r.raftLog.restore(", "r.capsizeHasRestored(s)").In("restore").Deferred(),
		edit.Before("raft.go", "traceReplicate(", "r.capsizeAppended("+edit.Argument+")"),
		edit.Before("raft.go", "traceSendMessage(", "r.capsizeQueuesAcknowledgement("+edit.Argument+")"),
		edit.Before("raft.go", "traceReceiveMessage(", "r.capsizeReceivesAcknowledgement("+edit.Argument+")"),
	),
	commits.hook(etcdRaft,
		edit.Before("raft.go", "traceCommit(", "r.capsizeCommitted(capsizeBefore)").
			Using("capsizeBefore := r.raftLog.committed").In("maybeCommit").Deferred(),
	),
	// This call is deferred later than the one for the commit, so it runs before it.
	extraHook(etcdRaft, invariants.ReplicationView, "capsizeLoseMatches",
		edit.Before("raft.go", "traceCommit(", "r.capsizeMatched()").In("maybeCommit").Deferred(),
	),
	extraHook(etcdRaft, invariants.StateMachine, "capsizeLoseApplied",
		edit.Before("rawnode.go", "traceReady(", "rn.raft.capsizeApplied(rd)"),
	),
	extraHook(etcdRaft, invariants.Membership, "capsizeLoseCampaigns",
		edit.AtEntry("raft.go", "campaign", "r.capsizeCampaigns(t)"),
	),
}

// withoutGetters adapts the hooks to v3.6, whose messages have only fields, and whose entries and snapshots are
// values.
func withoutGetters(source string) string {
	source = regexp.MustCompile(`\.Get(\w+)\(\)`).ReplaceAllString(source, ".$1")
	return strings.NewReplacer("*pb.Entry", "pb.Entry", "*pb.Snapshot", "pb.Snapshot", "*pb.ConfState", "pb.ConfState").
		Replace(source)
}

// The library only queues a reply, and the program must make the state durable before it sends that. So a reply counts
// when it has been received.
const etcdRaftSource = `package raft

import (
	"github.com/capsize-raft/capsize/internal/virtual/observed"
	pb "github.com/capsize-raft/capsize/simulated/go.etcd.io/raft/v3/raftpb"
	"github.com/capsize-raft/capsize/simulated/go.etcd.io/raft/v3/tracker"
)

type (
	capsizeMember = observed.Member
	capsizeState  = observed.State
	capsizeEnd    = observed.Position
)

func capsizeLoseApplied()   { observed.Lose(observed.Applied) }
func capsizeLoseMatches()   { observed.Lose(observed.Matched) }
func capsizeLoseCampaigns() { observed.Lose(observed.Campaigns) }
func capsizeLoseAll()       { observed.LoseAll() }

func (r *raft) capsizeLast() observed.Position {
	last := r.raftLog.lastEntryID()
	return observed.Position{Index: last.index, Term: last.term}
}

func (r *raft) capsizeCommit() observed.Position {
	term, err := r.raftLog.term(r.raftLog.committed)
	if err != nil {
		return observed.Position{}
	}
	return observed.Position{Index: r.raftLog.committed, Term: term}
}

func capsizeConf(c tracker.Config) *observed.Conf {
	conf := &observed.Conf{Voters: c.Voters[0].Slice(), Outgoing: c.Voters[1].Slice()}
	for id := range c.Learners {
		conf.Learners = append(conf.Learners, id)
	}
	return conf
}

func capsizeConfOfState(s *pb.ConfState) *observed.Conf {
	return &observed.Conf{Voters: s.GetVoters(), Outgoing: s.GetVotersOutgoing(), Learners: s.GetLearners()}
}

func (r *raft) capsizeFindsVote() {
	r.capsizeFound.VoteTerm = r.Term
	r.capsizeFound.Vote = r.Vote
}

// capsizeFindsLog lets the first description of the log have the configuration in the storage too.
func (r *raft) capsizeFindsLog(storage Storage) {
	r.capsizeFound.Last = r.capsizeLast()
	r.capsizeFound.LastApplied = r.raftLog.applied
	isStarting := true
	r.capsizeDescribeLog = func() capsizeEnd {
		if !isStarting {
			r.capsize.Uses(capsizeConf(r.trk.Config), nil)
			return r.capsizeLast()
		}
		isStarting = false
		if _, stored, err := storage.InitialState(); err == nil {
			r.capsize.Uses(capsizeConf(r.trk.Config), capsizeConfOfState(stored))
		}
		return r.capsizeFound.Last
	}
}

func (r *raft) capsizeStarted() {
	r.capsizeFound.ID = r.id
	r.capsizeFound.Term = r.Term
	r.capsize = observed.Start(r.capsizeFound)
	if r.capsize != nil && r.capsizeDescribeLog != nil {
		r.capsizeDescribeLog()
	}
}

func (r *raft) capsizeCampaigns(t CampaignType) {
	if r.capsize == nil {
		return
	}
	r.capsize.Uses(capsizeConf(r.trk.Config), nil)
	term := r.Term + 1
	if t == campaignPreElection {
		term = r.Term
	}
	r.capsize.Campaigns(term, t == campaignPreElection, r.capsizeCommit(), r.raftLog.applied)
}

func (r *raft) capsizeElected() {
	if r.capsize == nil {
		return
	}
	var last capsizeEnd
	if r.capsizeDescribeLog != nil {
		last = r.capsizeDescribeLog()
	}
	r.capsize.Elected(r.Term, last)
}

func (r *raft) capsizeSwitches(to tracker.Config) {
	if r.capsize != nil && r.state == StateLeader {
		r.capsize.Changed(capsizeConf(to))
	}
}

func (r *raft) capsizeRestores(s *pb.Snapshot) {
	if r.capsize != nil {
		at := observed.Position{Index: s.GetMetadata().GetIndex(), Term: s.GetMetadata().GetTerm()}
		r.capsize.Installs(at, capsizeConfOfState(s.GetMetadata().GetConfState()), r.capsizeCommit())
	}
}

func (r *raft) capsizeHasRestored(s *pb.Snapshot) {
	if r.capsize != nil {
		r.capsize.Uses(capsizeConf(r.trk.Config), capsizeConfOfState(s.GetMetadata().GetConfState()))
	}
}

func (r *raft) capsizeMatched() {
	if r.capsize == nil || r.state != StateLeader {
		return
	}
	for id, p := range r.trk.Progress {
		r.capsize.Leadership().Matched(id, p.Match, p.Next)
	}
}

func (r *raft) capsizeCommitted(before uint64) {
	if r.capsize != nil && r.state == StateLeader && r.raftLog.committed > before {
		r.capsize.Committed(r.raftLog.committed)
	}
}

// capsizeAppended takes no entry for a change if the program has taken over the rule that they must not overlap.
func (r *raft) capsizeAppended(entries ...*pb.Entry) {
	if r.capsize == nil {
		return
	}
	for _, e := range entries {
		at := observed.Position{Index: e.GetIndex(), Term: e.GetTerm()}
		if e.GetType() == pb.EntryNormal || r.disableConfChangeValidation {
			r.capsize.Appended(at, e.GetData())
		} else {
			r.capsize.AppendedChange(at, e.GetData(), nil)
		}
	}
}

func (r *raft) capsizeQueuesVote(m *pb.Message) {
	if r.capsize != nil && m.GetType() == pb.MsgVoteResp && !m.GetReject() {
		r.capsize.Voted(m.GetTerm(), m.GetTo(), m.GetTo(), r.capsizeCandidate, false)
	}
}

func (r *raft) capsizeReceivesVote(m *pb.Message) {
	switch {
	case r.capsize == nil || m.GetReject():
	case m.GetType() == pb.MsgVote:
		r.capsizeCandidate = observed.Position{Index: m.GetIndex(), Term: m.GetLogTerm()}
	case m.GetType() == pb.MsgVoteResp:
		r.capsize.Received(m.GetFrom(), m.GetTerm(), 0)
	}
}

func capsizeIsAcknowledgement(m *pb.Message) bool {
	return m.GetType() == pb.MsgAppResp && m.GetIndex() > 0 && !m.GetReject()
}

func (r *raft) capsizeQueuesAcknowledgement(m *pb.Message) {
	if r.capsize == nil || !capsizeIsAcknowledgement(m) {
		return
	}
	term, err := r.raftLog.term(m.GetIndex())
	if err == nil {
		r.capsize.Acknowledged(m.GetTerm(), m.GetTo(), observed.Position{Index: m.GetIndex(), Term: term}, false)
	}
}

func (r *raft) capsizeReceivesAcknowledgement(m *pb.Message) {
	if r.capsize != nil && capsizeIsAcknowledgement(m) {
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
