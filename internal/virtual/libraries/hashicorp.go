package libraries

import "regexp"

const hashicorpRaft = "github.com/hashicorp/raft"

// The requests of hashicorp/raft have the ID of their sender since v1.4.
var hashicorp = library{hashicorpRaft, regexp.MustCompile(`^v1\.[4-8]\.`), hashicorpEdits, hashicorpSource}

var hashicorpEdits = []edit{
	after("api.go", "type Raft struct {", "capsize *capsizeMember;"),
	// Tools make a Raft that never runs.
	after("raft.go", "func (r *Raft) run() {", "r.capsizeStarted(); defer r.capsize.Stopped();"),
	before("raft.go", "respCh <- &voteResult{", "r.capsizeVoted(req)"),
	// A heartbeat can raise the current term at any time, so the term of the election is that of the last vote.
	before("raft.go", "r.setState(Leader)", "r.capsizeElected(vote.Term)"),
	before("raft.go", "if err := r.logs.StoreLogs(logs);", "r.capsizeAppended(logs)"),
	before("raft.go", "r.leaderState.commitment.match(r.localID, lastIndex)", "r.capsizeStored(lastIndex, term)"),
	before("raft.go", "r.setCommitIndex(commitIndex)", "r.capsizeCommitted(commitIndex)"),
	before("raft.go", "if err := r.logs.DeleteRange(entry.Index,", "r.capsizeAdopts(entry.Index, entry.Term)"),
	before("raft.go", "sink, err := r.snapshots.Create(version, req.LastLogIndex,",
		"r.capsizeAdopts(req.LastLogIndex, req.LastLogTerm)"),
	before("raft.go", "rpc.Respond(resp, rpcErr)", "r.capsizeResponds(rpc.Command, resp, rpcErr)").
		in("appendEntries", "requestVote", "installSnapshot"),
	after("raft.go", "func (r *Raft) prepareLog(l *Log, future *logFuture) *commitTuple {", "r.capsizeApplied(l);"),
}

// The library responds when its stores have returned, which promise that the data is durable by then. The file is not
// rewritten like the others, so it must not use the package's variables.
const hashicorpSource = `package raft

import "github.com/capsize-raft/capsize/internal/virtual/observed"

type capsizeMember = observed.Member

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
}

func (r *Raft) capsizeVoted(req *RequestVoteRequest) {
	if r.capsize == nil {
		return
	}
	candidate := req.Addr
	if len(candidate) == 0 {
		candidate = req.Candidate
	}
	r.capsize.Voted(req.Term, observed.Digest(req.ID), observed.Digest(candidate), true)
}

func (r *Raft) capsizeElected(term uint64) {
	if r.capsize != nil {
		r.capsize.Elected(term, capsizePosition(r.getLastEntry()))
	}
}

func (r *Raft) capsizeAppended(logs []*Log) {
	if r.capsize == nil {
		return
	}
	for _, l := range logs {
		r.capsize.Appended(capsizePosition(l.Index, l.Term), l.Data)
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
		}
	case *InstallSnapshotRequest:
		if response.(*InstallSnapshotResponse).Success {
			last := capsizePosition(req.LastLogIndex, req.LastLogTerm)
			r.capsize.Acknowledged(req.Term, observed.Digest(req.ID), last, true)
		}
	}
}

func (r *Raft) capsizeApplied(l *Log) {
	if r.capsize != nil {
		r.capsize.Applied(capsizePosition(l.Index, l.Term), l.Data)
	}
}
`
