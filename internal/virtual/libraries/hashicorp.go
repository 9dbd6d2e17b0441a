package libraries

import (
	"regexp"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

const hashicorpRaft = "github.com/hashicorp/raft"

// The requests of hashicorp/raft have the ID of their sender since v1.4.
var hashicorp = library{
	hashicorpRaft, regexp.MustCompile(`^v1\.[4-8]\.`), hashicorpEdits, hashicorpExtras, hashicorpSource,
}

var hashicorpEdits = []edit.Edit{
	edit.After("api.go", "type Raft struct {", "capsize *capsizeMember; capsizeServers []Server; capsizeDecides bool;"),
	// Tools make a Raft that never runs.
	edit.After("raft.go", "func (r *Raft) run() {", "r.capsizeStarted(); defer r.capsize.Stopped();"),
	edit.Before("raft.go", "respCh <- &voteResult{", "r.capsizeVoted(req)"),
	// A heartbeat can raise the current term at any time, so the term of the election is that of the last vote.
	edit.Before("raft.go", "r.setState(Leader)", "r.capsizeElected(vote.Term)"),
	edit.Before("raft.go", "if err := r.logs.StoreLogs(logs);", "r.capsizeAppended(logs)"),
	edit.Before("raft.go", "r.leaderState.commitment.match(r.localID, lastIndex)", "r.capsizeStored(lastIndex, term)"),
	edit.Before("raft.go", "r.setCommitIndex(commitIndex)", "r.capsizeCommitted(commitIndex)"),
	edit.Before("raft.go", "if err := r.logs.DeleteRange(entry.Index,", "r.capsizeAdopts(entry.Index, entry.Term)"),
	edit.Before("raft.go", "sink, err := r.snapshots.Create(version, req.LastLogIndex,",
		"r.capsizeAdopts(req.LastLogIndex, req.LastLogTerm)"),
	edit.Before("raft.go", "rpc.Respond(resp, rpcErr)", "r.capsizeResponds(rpc.Command, resp, rpcErr)").
		In("appendEntries", "requestVote", "installSnapshot"),
	edit.After("raft.go", "func (r *Raft) prepareLog(l *Log, future *logFuture) *commitTuple {", "r.capsizeApplied(l);"),
}

var hashicorpExtras = []extra{
	{invariants.Membership, []edit.Edit{
		// A server campaigns whenever a leader asks it to, by design, so only its own decisions are recorded.
		edit.After("raft.go", "func (r *Raft) runFollower() {", "r.capsizeDecides = true;"),
		edit.After("raft.go", "func (r *Raft) timeoutNow(rpc RPC, req *TimeoutNowRequest) {", "r.capsizeDecides = false;"),
		edit.After("raft.go", "func (r *Raft) runCandidate() {", "r.capsizeCampaigns();"),
	}},
	{invariants.ReplicationView, []edit.Edit{
		edit.After("commitment.go", "type commitment struct {", "capsize *capsizeLeadership;"),
		edit.Before("raft.go", "r.leaderState.inflight = list.New()",
			"r.leaderState.commitment.capsize = r.capsize.Leadership()"),
		edit.Before("commitment.go", "c.recalculate()", "capsizeMatched(c.capsize, c.matchIndexes)"),
	}},
	{invariants.Snapshots, []edit.Edit{
		edit.Requires("snapshot.go", "r.snapshots.Create(version, snapReq.index, snapReq.term, committed,"),
		edit.Before("snapshot.go", "r.setLastSnapshot(snapReq.index, snapReq.term)",
			"r.capsizeTook(snapReq.index, snapReq.term, committed)"),
		edit.Before("snapshot.go", "if err := r.logs.DeleteRange(minLog, maxLog);", "r.capsizeCompacts(maxLog)"),
		edit.Before("raft.go", "r.setLastSnapshot(req.LastLogIndex, req.LastLogTerm)", "r.capsizeInstalls(req)"),
	}},
}

// The library responds when its stores have returned, which promise that the data is durable by then. The file is not
// rewritten like the others, so it must not use the package's variables.
const hashicorpSource = `package raft

import "github.com/capsize-raft/capsize/internal/virtual/observed"

type (
	capsizeMember     = observed.Member
	capsizeLeadership = observed.Leadership
)

func capsizePosition(index, term uint64) observed.Position { return observed.Position{Index: index, Term: term} }

func (r *Raft) capsizeStarted() {
	voteTerm, termErr := r.stable.GetUint64([]byte("LastVoteTerm"))
	vote, voteErr := r.stable.Get([]byte("LastVoteCand"))
	for _, err := range []error{termErr, voteErr} {
		if err != nil && err.Error() != "not found" {
			observed.Unreadable()
			return
		}
	}
	r.capsize = observed.Start(observed.State{
		ID: observed.Digest([]byte(r.localID)), Term: r.getCurrentTerm(), VoteTerm: voteTerm, Vote: observed.Digest(vote),
		Last: capsizePosition(r.getLastEntry()), Snapshot: capsizePosition(r.getLastSnapshot()),
		LastApplied: r.getLastApplied(),
	})
	r.capsizeUses()
}

func capsizeConf(c Configuration) *observed.Conf {
	conf := new(observed.Conf)
	for _, s := range c.Servers {
		if s.Suffrage == Voter {
			conf.Voters = append(conf.Voters, observed.Digest([]byte(s.ID)))
		} else {
			conf.Learners = append(conf.Learners, observed.Digest([]byte(s.ID)))
		}
	}
	return conf
}

// capsizeUses may be called only by the main goroutine, which does not handle heartbeats.
func (r *Raft) capsizeUses() {
	if r.capsize != nil {
		r.capsizeServers = r.configurations.latest.Servers
		r.capsize.UsesLatest(capsizeConf(r.configurations.latest), capsizePosition(r.getLastEntry()),
			capsizePosition(r.getLastSnapshot()))
	}
}

// capsizeMayHaveChanged reports whether the configuration has changed with some entries, or should have.
func (r *Raft) capsizeMayHaveChanged(entries []*Log) bool {
	for _, l := range entries {
		if l.Type == LogConfiguration {
			return true
		}
	}
	latest := r.configurations.latest.Servers
	return len(latest) != len(r.capsizeServers) || len(latest) > 0 && &latest[0] != &r.capsizeServers[0]
}

func (r *Raft) capsizeCampaigns() {
	if r.capsize != nil && r.capsizeDecides {
		r.capsizeDecides = false
		r.capsizeUses()
		r.capsize.Campaigns(r.getCurrentTerm(), true, observed.Position{}, 0)
	}
}

func (r *Raft) capsizeVoted(req *RequestVoteRequest) {
	if r.capsize == nil {
		return
	}
	candidate := req.Addr
	if len(candidate) == 0 {
		candidate = req.Candidate
	}
	last := capsizePosition(req.LastLogIndex, req.LastLogTerm)
	r.capsize.Voted(req.Term, observed.Digest(req.ID), observed.Digest(candidate), last, true)
}

func (r *Raft) capsizeElected(term uint64) {
	if r.capsize != nil {
		r.capsizeUses()
		r.capsize.Elected(term, capsizePosition(r.getLastEntry()))
	}
}

func (r *Raft) capsizeAppended(logs []*Log) {
	if r.capsize == nil {
		return
	}
	for _, l := range logs {
		at := capsizePosition(l.Index, l.Term)
		switch l.Type {
		case LogConfiguration:
			r.capsize.AppendedChange(at, l.Data, capsizeConf(DecodeConfiguration(l.Data)))
		case LogAddPeerDeprecated, LogRemovePeerDeprecated:
			peers, _ := decodePeers(l.Data, r.trans) // the library has just encoded them
			r.capsize.AppendedChange(at, l.Data, capsizeConf(peers))
		default:
			r.capsize.Appended(at, l.Data)
		}
	}
}

func capsizeMatched(l *capsizeLeadership, matches map[ServerID]uint64) {
	for id, match := range matches {
		l.Matched(observed.Digest([]byte(id)), match, match+1)
	}
}

func (r *Raft) capsizeTook(index, term uint64, conf Configuration) {
	if r.capsize != nil {
		r.capsize.Took(capsizePosition(index, term), capsizeConf(conf))
	}
}

func (r *Raft) capsizeInstalls(req *InstallSnapshotRequest) {
	if r.capsize == nil {
		return
	}
	var conf *observed.Conf
	if req.SnapshotVersion > 0 {
		conf = capsizeConf(DecodeConfiguration(req.Configuration))
	}
	r.capsize.Installs(capsizePosition(req.LastLogIndex, req.LastLogTerm), conf, observed.Position{})
}

// capsizeCompacts ignores a log without gaps, of which the library removes all entries after it has got a snapshot.
func (r *Raft) capsizeCompacts(index uint64) {
	logs, can := r.logs.(interface{ IsMonotonic() bool })
	if r.capsize != nil && !(can && logs.IsMonotonic()) {
		r.capsize.Compacts(index)
	}
}

func (r *Raft) capsizeStored(index, term uint64) {
	if r.capsize != nil {
		r.capsize.Acknowledged(term, r.capsize.ID, capsizePosition(index, term), true)
	}
}

func (r *Raft) capsizeCommitted(index uint64) {
	if r.capsize != nil {
		r.capsize.Committed(index)
	}
}

func (r *Raft) capsizeAdopts(index, term uint64) {
	if r.capsize != nil {
		r.capsizeServers = nil // the entries may have had the latest configuration
		r.capsize.Adopts(capsizePosition(index, term))
	}
}

func (r *Raft) capsizeResponds(request, response interface{}, err error) {
	if r.capsize == nil || err != nil {
		return
	}
	switch req := request.(type) {
	case *RequestVoteRequest:
		if response.(*RequestVoteResponse).Granted {
			r.capsizeVoted(req)
		}
	case *AppendEntriesRequest:
		last := capsizePosition(req.PrevLogEntry, req.PrevLogTerm)
		if n := len(req.Entries); n > 0 {
			last = capsizePosition(req.Entries[n-1].Index, req.Entries[n-1].Term)
		}
		if response.(*AppendEntriesResponse).Success && last.Index > 0 {
			r.capsize.Acknowledged(req.Term, observed.Digest(req.ID), last, true)
			if r.capsizeMayHaveChanged(req.Entries) {
				r.capsizeUses()
			}
		}
	case *InstallSnapshotRequest:
		if response.(*InstallSnapshotResponse).Success {
			last := capsizePosition(req.LastLogIndex, req.LastLogTerm)
			r.capsize.Acknowledged(req.Term, observed.Digest(req.ID), last, true)
			r.capsizeUses()
		}
	}
}

func (r *Raft) capsizeApplied(l *Log) {
	if r.capsize != nil {
		r.capsize.Applied(capsizePosition(l.Index, l.Term), l.Data)
	}
}
`
