package libraries

import (
	"regexp"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

const hashicorpRaft = "github.com/hashicorp/raft"

// The requests of hashicorp/raft have the ID of their sender since v1.4.
var hashicorp = library{hashicorpRaft, regexp.MustCompile(`^v1\.[4-8]\.`), hashicorpSource, []edit.Hook{
	coreHook(hashicorpRaft,
		edit.Field("api.go", "Raft", memberFields),
		// Tools make a Raft that never runs.
		edit.AtEntry("raft.go", "run", "r.capsizeStarted()"),
		edit.AtEntry("raft.go", "run", "r.capsize.Stopped()").Deferred(),
		// A heartbeat can raise the current term at any time, so the term of the election is that of the last vote.
		edit.Before("raft.go", "r.setState(Leader)", "r.capsizeElected(vote.Term)"),
	),
	votes.hook(hashicorpRaft,
		edit.AtEntry("raft.go", "run", "r.capsizeFindsVote()"),
		edit.Before("raft.go", "respCh <- &voteResult{", "r.capsizeVoted(req)").In("electSelf"),
		edit.Before("raft.go", "rpc.Respond(resp, rpcErr)", "r.capsizeAnswersCandidate(rpc.Command, resp, rpcErr)").
			In("requestVote"),
	),
	logs.hook(hashicorpRaft,
		edit.Field("api.go", "Raft", "capsizeServers []Server; capsizeTerm uint64"),
		edit.AtEntry("raft.go", "run", "r.capsizeFindsLog()"),
		edit.Before("raft.go", "r.logs.StoreLogs(", "r.capsizeAppended("+edit.Argument+")").In("dispatchLogs"),
		edit.Before("raft.go", "r.leaderState.commitment.match(", "r.capsizeStored("+edit.Argument+")").In("dispatchLogs"),
		edit.Before("raft.go", "r.logs.DeleteRange(", "r.capsizeAdopts(entry.Index, entry.Term)").In("appendEntries"),
		edit.Before("raft.go", "r.snapshots.Create(", "r.capsizeAdopts(req.LastLogIndex, req.LastLogTerm)").
			In("installSnapshot"),
		edit.Before("raft.go", "rpc.Respond(resp, rpcErr)", "r.capsizeAnswersLeader(rpc.Command, resp, rpcErr)").
			In("appendEntries", "installSnapshot"),
	),
	commits.hook(hashicorpRaft,
		edit.Before("raft.go", "r.setCommitIndex(", "r.capsizeCommitted("+edit.Argument+")").In("leaderLoop"),
	),
	extraHook(hashicorpRaft, invariants.StateMachine, "capsizeLoseApplied",
		edit.AtEntry("raft.go", "prepareLog", "r.capsizeApplied(l)"),
	),
	extraHook(hashicorpRaft, invariants.Membership, "capsizeLoseCampaigns",
		// A server campaigns whenever a leader asks it to, by design, so only its own decisions are recorded.
		edit.Field("api.go", "Raft", "capsizeDecides bool"),
		edit.AtEntry("raft.go", "runFollower", "r.capsizeDecides = true"),
		edit.AtEntry("raft.go", "timeoutNow", "r.capsizeDecides = false"),
		edit.AtEntry("raft.go", "runCandidate", "r.capsizeCampaigns()"),
	),
	extraHook(hashicorpRaft, invariants.ReplicationView, "capsizeLoseMatches",
		edit.Field("commitment.go", "commitment", "capsize *capsizeLeadership"),
		edit.After("raft.go", "r.leaderState.commitment = ", "r.leaderState.commitment.capsize = r.capsize.Leadership()").
			In("setupLeaderState"),
		edit.Before("commitment.go", "c.recalculate()", "capsizeMatched(c.capsize, c.matchIndexes)"),
	),
	needing(invariants.StateMachine, extraHook(hashicorpRaft, invariants.Snapshots, "capsizeLoseSnapshots",
		edit.Before("snapshot.go", "r.setLastSnapshot(", "r.capsizeTook(snapReq.index, snapReq.term, committed)").
			In("takeSnapshot"),
		edit.Before("snapshot.go", "r.logs.DeleteRange(minLog, maxLog)", "r.capsizeCompacts("+edit.Argument+")"),
		edit.Before("raft.go", "r.setLastSnapshot(", "r.capsizeInstalls(req)").In("installSnapshot"),
	)),
}}

// The library responds when its stores have returned, which promise that the data is durable by then. The file is not
// rewritten like the others, so it must not use the package's variables.
const hashicorpSource = `package raft

import "github.com/capsize-raft/capsize/internal/virtual/observed"

type (
	capsizeMember     = observed.Member
	capsizeState      = observed.State
	capsizeEnd        = observed.Position
	capsizeLeadership = observed.Leadership
)

func capsizeLoseApplied() {
	observed.Lose(observed.Applied)
	capsizeLoseSnapshots()
}

func capsizeLoseSnapshots() { observed.Lose(observed.Took, observed.Installs, observed.Compacts) }
func capsizeLoseCampaigns() { observed.Lose(observed.Campaigns) }
func capsizeLoseMatches()   { observed.Lose(observed.Matched) }
func capsizeLoseAll()       { observed.LoseAll() }

func capsizePosition(index, term uint64) observed.Position { return observed.Position{Index: index, Term: term} }

func (r *Raft) capsizeFindsVote() {
	voteTerm, termErr := r.stable.GetUint64([]byte("LastVoteTerm"))
	vote, voteErr := r.stable.Get([]byte("LastVoteCand"))
	for _, err := range []error{termErr, voteErr} {
		if err != nil && err.Error() != "not found" {
			observed.Unreadable()
		}
	}
	r.capsizeFound.VoteTerm = voteTerm
	r.capsizeFound.Vote = observed.Digest(vote)
}

func (r *Raft) capsizeFindsLog() {
	r.capsizeFound.Last = capsizePosition(r.getLastEntry())
	r.capsizeFound.Snapshot = capsizePosition(r.getLastSnapshot())
	r.capsizeFound.LastApplied = r.getLastApplied()
	r.capsizeDescribeLog = func() capsizeEnd {
		r.capsizeUses()
		return capsizePosition(r.getLastEntry())
	}
}

func (r *Raft) capsizeStarted() {
	r.capsizeFound.ID = observed.Digest([]byte(r.localID))
	r.capsizeFound.Term = r.getCurrentTerm()
	r.capsize = observed.Start(r.capsizeFound)
	if r.capsizeDescribeLog != nil {
		r.capsizeDescribeLog()
	}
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
	if r.capsize == nil {
		return
	}
	var last capsizeEnd
	if r.capsizeDescribeLog != nil {
		last = r.capsizeDescribeLog()
	}
	r.capsize.Elected(term, last)
}

func (r *Raft) capsizeAppended(logs []*Log) {
	if r.capsize == nil {
		return
	}
	for _, l := range logs {
		at := capsizePosition(l.Index, l.Term)
		r.capsizeTerm = l.Term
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

// capsizeStored is called when a leader has stored the entries that it has just appended.
func (r *Raft) capsizeStored(index uint64) {
	if r.capsize != nil {
		r.capsize.Acknowledged(r.capsizeTerm, r.capsize.ID, capsizePosition(index, r.capsizeTerm), true)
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

func (r *Raft) capsizeAnswersCandidate(request, response interface{}, err error) {
	if err == nil && response.(*RequestVoteResponse).Granted {
		r.capsizeVoted(request.(*RequestVoteRequest))
	}
}

func (r *Raft) capsizeAnswersLeader(request, response interface{}, err error) {
	if r.capsize == nil || err != nil {
		return
	}
	switch req := request.(type) {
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
