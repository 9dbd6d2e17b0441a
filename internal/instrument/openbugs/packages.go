package openbugs

import (
	"regexp"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

// This file says where the checks in _hooks are called. Before a simulation adds these hooks, it rewrites the uses of
// package variables and inserts statement counters. The text that an edit searches for must survive that, so it must
// lie within one statement and contain no package variable.

var hashicorp = Package{
	Module: "github.com/hashicorp/raft", name: "raft", source: "hashicorp.go",
	versions: regexp.MustCompile(`^v1\.([4-9]|\d\d)\.`),
	shared: []edit.Edit{
		edit.After("api.go", "type Raft struct {", "capsizeBugs capsizeBugs;"),
		edit.After("replication.go", "type followerReplication struct {", "capsizeAnswers capsizeAnswers;"),
		edit.After("future.go", "type verifyFuture struct {", "capsizeBegan time.Time;"),
		edit.After("net_transport.go", "type netPipeline struct {", "capsizeQueue capsizeQueue;"),
	},
	causes: []cause{
		{"hashicorp-raft-612", []edit.Edit{
			edit.Replace("net_transport.go", "n.inprogressCh <- future", "n.inprogressCh <- n.capsizeQueues(future)"),
			edit.After("replication.go", "req, resp := ready.Request(), ready.Response()", "; capsizeDecodes(p, ready)"),
		}},
		{"hashicorp-raft-695", []edit.Edit{
			edit.Before("raft.go", "r.setCurrentTerm(a.Term)", "r.capsizeStepsDown(a)").OnlyIn("appendEntries"),
			edit.Before("raft.go", "r.setState(Leader)", "r.capsizeWins(vote.Term)").OnlyIn("runCandidate"),
			edit.Before("raft.go", "r.leaderState.replState[server.ID] = s", "r.capsizeLeadsIn(s.currentTerm)"),
			edit.After("raft.go", "term := r.getCurrentTerm()", "; r.capsizeLeadsIn(term)").OnlyIn("dispatchLogs"),
		}},
		{"hashicorp-raft-696", []edit.Edit{
			edit.Before("raft.go", "go r.leadershipTransfer(", "r.capsizeBeginsTransfer()"),
			edit.After("raft.go", "doneCh chan error) {", "defer r.capsizeEndsTransfer();").OnlyIn("leadershipTransfer"),
			edit.After("raft.go", "if r.getLeadershipTransferInProgress() {", "r.capsizeRefusesForTransfer();"),
		}},
		{"hashicorp-raft-697", []edit.Edit{beforeInstalling("r.capsizeKeepsConflict(req)")}},
		{"hashicorp-raft-205", []edit.Edit{
			edit.Before("raft.go", "resp.NoRetryBackoff = true", "r.capsizeRejectsPrevious(a)").OnlyIn("appendEntries"),
		}},
		{"hashicorp-raft-replaced-entries", []edit.Edit{
			edit.Before("replication.go", "return nil", "r.capsizeSends(req.Entries)").OnlyIn("setNewLogs"),
		}},
		{"hashicorp-raft-late-request", []edit.Edit{
			edit.Before("raft.go", "if err := r.logs.DeleteRange(entry.Index,", "r.capsizeTruncates(entry, storeEntry.Term)"),
			edit.Before("raft.go", "if err := r.logs.StoreLogs(newEntries);", "r.capsizeExtends(newEntries)"),
		}},
		{"hashicorp-raft-late-snapshot", []edit.Edit{
			beforeInstalling("r.capsizeGoesBack(req)"),
			edit.Before("snapshot.go", "r.setLastSnapshot(snapReq.index, snapReq.term)", "r.capsizeCompletes(snapReq.index)"),
			edit.Before("raft.go", "if err := r.persistVote(", "r.capsizeSupports(req.LastLogIndex, req.LastLogTerm)").
				OnlyIn("requestVote", "electSelf"),
			edit.After("raft.go", "func (r *Raft) runLeader() {", "r.capsizeSupports(r.getLastEntry());"),
		}},
		{"hashicorp-raft-unfinished-snapshot", []edit.Edit{
			edit.After("raft.go", "req *InstallSnapshotRequest) {", "rpc.Reader = &capsizeStream{r, rpc.Reader, req.Size};").
				OnlyIn("installSnapshot"),
		}},
		{"hashicorp-raft-term", []edit.Edit{
			edit.After("raft.go", "Request) {", "capsizeSeen := r.getCurrentTerm();").
				OnlyIn("appendEntries", "requestVote", "installSnapshot"),
			edit.After("raft.go", "func (r *Raft) runCandidate() {", "capsizeSeen := r.getCurrentTerm() + 1;"),
			edit.After("raft.go", "electSelf() <-chan *voteResult {", "capsizeSeen := r.getCurrentTerm() + 1;"),
			edit.Replace("raft.go", "r.setCurrentTerm(", "r.capsizeSetsTerm(capsizeSeen, ").
				OnlyIn("appendEntries", "requestVote", "installSnapshot", "runCandidate", "electSelf"),
			edit.After("raft.go", "func (r *Raft) setCurrentTerm(t uint64) {", "capsizeBefore := r.getCurrentTerm();"),
			edit.Before("raft.go", "r.raftState.setCurrentTerm(t)", "r.capsizeHasStoredTerm(capsizeBefore, t)"),
		}},
		{"hashicorp-raft-pre-vote", []edit.Edit{
			edit.After("raft.go", "a *AppendEntriesRequest) {", "defer r.capsizeHearsLeader(a.Term, r.capsizeStays());").
				OnlyIn("appendEntries"),
			edit.After("raft.go", "req *InstallSnapshotRequest) {", "defer r.capsizeHearsLeader(req.Term, true);").
				OnlyIn("installSnapshot"),
			edit.After("raft.go", "func (r *Raft) setState(state RaftState) {", "r.capsizeBugs.keepsLeader.Store(false);"),
			atVoteRequest("r.capsizeRefusesForLeader()"),
		}},
		{"hashicorp-raft-new-voter", []edit.Edit{
			atVoteRequest("r.capsizeRefusesNewVoter(req.ID, req.LastLogIndex, req.LastLogTerm)"),
		}},
		{"hashicorp-raft-uncommitted-removal", []edit.Edit{
			atVoteRequest("r.capsizeRefusesAfterRemoval(req.LastLogIndex, req.LastLogTerm)"),
		}},
		{"hashicorp-raft-old-address", []edit.Edit{
			edit.Before("raft.go", "respCh <- resp", "r.capsizeCounts(peer, resp.ID, resp.Granted)").OnlyIn("electSelf"),
			edit.Before("replication.go", "s.setLastContact()", "r.capsizeCounts(peer, resp.ID, r.capsizeReplicates(s))").
				OnlyIn("replicateTo", "heartbeat", "pipelineDecode"),
		}},
		{"hashicorp-raft-unstored-members", []edit.Edit{
			edit.Before("raft.go", "r.setLatestConfiguration(configuration, index)", "r.capsizeChanges(future)").
				OnlyIn("appendConfigurationEntry"),
		}},
		{"hashicorp-raft-unsynced-repair", []edit.Edit{
			edit.Before("raft.go", `r.logger.Error("failed to append to logs"`, "r.capsizeFailsToAppend(newEntries[0])"),
			edit.Before("raft.go", "if entry.Term != storeEntry.Term", "r.capsizeCompares(entry, storeEntry.Term)"),
		}},
		{"hashicorp-raft-verify-leader", []edit.Edit{
			edit.After("raft.go", "func (r *Raft) verifyLeader(v *verifyFuture) {", "v.capsizeBegan = time.Now();"),
			edit.Before("raft.go", "v.respond(nil)", "r.capsizeVerifies(v)").OnlyIn("leaderLoop", "verifyLeader"),
			aroundAnswer("heartbeat", "s.notifyAll(resp.Success)", "start"),
			aroundAnswer("replicateTo", "updateLastAppended(s, &req)", "start"),
			aroundAnswer("sendLatestSnapshot", "s.notifyAll(true)", "start"),
			aroundAnswer("pipelineDecode", "updateLastAppended(s, req)", "ready.Start()"),
		}},
	},
}

// beforeInstalling runs code when a follower has received a snapshot, but has not stored it.
func beforeInstalling(code string) edit.Edit {
	return edit.Before("raft.go", "if err := sink.Close();", code).OnlyIn("installSnapshot")
}

// atVoteRequest runs code for each request for a vote or a pre-vote.
func atVoteRequest(code string) edit.Edit {
	return edit.Before("raft.go", "r.observe(*req)", code).In("requestVote")
}

// aroundAnswer wraps a statement that counts a follower's answer for VerifyLeader. sent is an expression for the time
// at which the request was sent.
func aroundAnswer(method, statement, sent string) edit.Edit {
	code := "s.capsizeAnswers.count(" + sent + ", resp.Success, func() { " + statement + " })"
	return edit.Replace("replication.go", statement, code).OnlyIn(method)
}

var etcdRaft = Package{
	Module: "go.etcd.io/raft/v3", name: "raft", source: "etcdraft.go",
	shared: []edit.Edit{edit.After("raft.go", "type raft struct {", "capsizeBugs capsizeBugs;")},
	causes: []cause{
		{"etcd-raft-105", []edit.Edit{
			edit.After("rawnode.go", "r := newRaft(config)", "; r.capsizeLoads(config)"),
			edit.Before("raft.go", "if resp := r.responseToReadIndexReq(m, r.raftLog.committed);", "r.capsizeAnswersRead()"),
		}},
		{"etcd-raft-unstored-term", []edit.Edit{edit.Before("raft.go", "r.becomeLeader()", "r.capsizeWinsElection()")}},
	},
}

var dragonboat = Package{
	Module: "github.com/lni/dragonboat/v4", Dir: "internal/raft", name: "raft", source: "dragonboat.go",
	causes: []cause{{"dragonboat-snapshot-ahead", []edit.Edit{
		edit.After("raft.go", "func (r *raft) loadState(st pb.State) {", "r.capsizeLoads(st.Commit);"),
	}}},
}

// breaker is the circuit breaker of dragonboat's transport.
var breaker = Package{
	Module: "github.com/lni/goutils", Dir: "netutil/rubyist/circuitbreaker", name: "circuit", source: "breaker.go",
	shared: []edit.Edit{edit.After("circuitbreaker.go", "type Breaker struct {", "capsizeBug capsizeCause;")},
	causes: []cause{{"dragonboat-breaker", []edit.Edit{
		edit.After("circuitbreaker.go", "since := cb.Clock.Now().Sub(time.Unix(0, last))", "; cb.capsizeWaits(since)"),
	}}},
}

// bbolt is the database in which most users of hashicorp/raft keep their logs.
var bbolt = Package{
	Module: "go.etcd.io/bbolt", name: "bbolt", source: "bbolt.go",
	shared: []edit.Edit{edit.After("db.go", "type DB struct {", "capsizeBug capsizeMeta;")},
	causes: []cause{
		{"bbolt-unsynced-meta", []edit.Edit{
			edit.Replace("tx.go", "fdatasync(tx.db)", "tx.db.capsizeBug.syncedMeta(fdatasync(tx.db))").OnlyIn("writeMeta"),
			edit.Replace("tx.go", "fdatasync(tx.db)", "tx.db.capsizeBug.syncedPages(fdatasync(tx.db))").OnlyIn("write"),
		}},
		{"bbolt-567", []edit.Edit{edit.Before("db.go", "// Initialize the database if it doesn't", "db.capsizeOpens()")}},
	},
}
