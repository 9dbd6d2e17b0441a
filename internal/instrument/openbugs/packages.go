package openbugs

import (
	"regexp"
	"slices"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

// This file says where the checks in _hooks are called. The texts and the names are those of the releases, from which
// package edit follows them into a changed copy.

var hashicorp = Package{
	Module: "github.com/hashicorp/raft", source: "hashicorp.go",
	versions: regexp.MustCompile(`^v1\.([4-9]|\d\d)\.`),
	shared:   []edit.Edit{edit.Field("api.go", "Raft", "capsizeBugs capsizeBugs")},
	causes: []cause{
		{"hashicorp-raft-612", Outage, []edit.Edit{
			edit.Field("net_transport.go", "netPipeline", "capsizeQueue capsizeQueue"),
			edit.Before("net_transport.go", "n.inprogressCh <- future", "n.capsizeQueues()"),
			edit.Before("replication.go", "ready.Response()", "r.capsizeDecodes(p, ready)").In("pipelineDecode"),
		}},
		{"hashicorp-raft-695", anything, []edit.Edit{
			edit.Before("raft.go", "r.setCurrentTerm(", "r.capsizeStepsDown(a)").In("appendEntries"),
			edit.Before("raft.go", "r.setState(Leader)", "r.capsizeWins(vote.Term)").In("runCandidate"),
			edit.Before("raft.go", "r.leaderState.replState[server.ID] = s", "r.capsizeLeadsIn(s.currentTerm)"),
			edit.After("raft.go", "term := r.getCurrentTerm()", "r.capsizeLeadsIn(term)").In("dispatchLogs"),
		}},
		{"hashicorp-raft-696", Outage, []edit.Edit{
			edit.Before("raft.go", "r.leadershipTransfer(", "r.capsizeBeginsTransfer()"),
			edit.AtEntry("raft.go", "leadershipTransfer", "r.capsizeEndsTransfer()").Deferred(),
			edit.Before("raft.go", "r.getLeadershipTransferInProgress()", "r.capsizeMayRefuseForTransfer()").In("leaderLoop"),
		}},
		{"hashicorp-raft-697", damage, []edit.Edit{beforeInstalling("r.capsizeKeepsConflict(req)")}},
		{"hashicorp-raft-205", Outage, []edit.Edit{
			edit.Before("raft.go", "resp.NoRetryBackoff = true", "r.capsizeRejectsPrevious(a)").In("appendEntries"),
		}},
		{"hashicorp-raft-replaced-entries", damage, []edit.Edit{
			edit.Before("replication.go", "return nil", "r.capsizeSends(req.Entries)").In("setNewLogs"),
		}},
		{"hashicorp-raft-late-request", damage, []edit.Edit{
			inAppendEntries("r.logs.DeleteRange(", "r.capsizeTruncates(entry.Index, entry.Term, storeEntry.Term)"),
			inAppendEntries("r.logs.StoreLogs(", "r.capsizeExtends("+edit.Argument+")"),
		}},
		{"hashicorp-raft-late-snapshot", damage, []edit.Edit{
			beforeInstalling("r.capsizeGoesBack(req)"),
			edit.Before("snapshot.go", "r.setLastSnapshot(", "r.capsizeCompletes(snapReq.index)").In("takeSnapshot"),
			edit.Before("raft.go", "r.persistVote(", "r.capsizeSupports(req.LastLogIndex, req.LastLogTerm)").
				In("requestVote", "electSelf"),
			edit.AtEntry("raft.go", "runLeader", "r.capsizeSupports(r.getLastEntry())"),
		}},
		{"hashicorp-raft-unfinished-snapshot", Outage, []edit.Edit{
			edit.AtEntry("raft.go", "installSnapshot", "rpc.Reader = &capsizeStream{r, rpc.Reader, req.Size}"),
		}},
		{"hashicorp-raft-term", anything, []edit.Edit{
			beforeSettingTerm("r.getCurrentTerm()", "appendEntries", "requestVote", "installSnapshot"),
			beforeSettingTerm("r.getCurrentTerm() + 1", "runCandidate", "electSelf"),
			edit.AtEntry("raft.go", "setCurrentTerm", "r.capsizeBugs.storingTerm.CompareAndSwap(t, 0)").Deferred(),
			edit.Before("raft.go", "r.raftState.setCurrentTerm(", "r.capsizeHasStoredTerm(capsizeBefore, t)").
				Using("capsizeBefore := r.getCurrentTerm()"),
		}},
		{"hashicorp-raft-pre-vote", Outage, []edit.Edit{
			edit.AtEntry("raft.go", "appendEntries", "r.capsizeHearsLeader(a.Term, capsizeWillStay)").
				Using("capsizeWillStay := r.capsizeStays()").Deferred(),
			edit.AtEntry("raft.go", "installSnapshot", "r.capsizeHearsLeader(req.Term, true)").Deferred(),
			edit.AtEntry("raft.go", "setState", "r.capsizeBugs.keepsLeader.Store(false)"),
			atVoteRequest("r.capsizeRefusesForLeader()"),
		}},
		{"hashicorp-raft-new-voter", Outage, []edit.Edit{
			atVoteRequest("r.capsizeRefusesNewVoter(req.ID, req.LastLogIndex, req.LastLogTerm)"),
		}},
		{"hashicorp-raft-uncommitted-removal", Outage, []edit.Edit{
			atVoteRequest("r.capsizeRefusesAfterRemoval(req.LastLogIndex, req.LastLogTerm)"),
		}},
		{"hashicorp-raft-old-address", anything, []edit.Edit{
			edit.Before("raft.go", "respCh <- resp", "r.capsizeCounts(peer, resp.ID, resp.Granted)").In("electSelf"),
			edit.Before("replication.go", "s.setLastContact()", "r.capsizeCounts(peer, resp.ID, r.capsizeReplicates(s))").
				In("replicateTo", "heartbeat", "pipelineDecode"),
		}},
		{"hashicorp-raft-unstored-members", damage, []edit.Edit{
			edit.Before("raft.go", "r.setLatestConfiguration(", "r.capsizeChanges(future)").In("appendConfigurationEntry"),
		}},
		{"hashicorp-raft-unsynced-repair", damage, []edit.Edit{
			inAppendEntries(`r.logger.Error("failed to append to logs"`, "r.capsizeFailsToAppend(newEntries[0])"),
			inAppendEntries("entry.Term != storeEntry.Term", "r.capsizeCompares(entry.Index, entry.Term, storeEntry.Term)"),
		}},
		{"hashicorp-raft-verify-leader", WrongAnswer, slices.Concat(
			[]edit.Edit{
				edit.Field("replication.go", "followerReplication", "capsizeAnswers capsizeAnswers"),
				edit.Field("future.go", "verifyFuture", "capsizeBegan capsizeTime"),
				edit.AtEntry("raft.go", "verifyLeader", "v.capsizeBegins()"),
				edit.Before("raft.go", "v.respond(nil)", "r.capsizeVerifies(v)").In("leaderLoop", "verifyLeader"),
			},
			aroundAnswer("heartbeat", "s.notifyAll(", "start"),
			aroundAnswer("replicateTo", "updateLastAppended(", "start"),
			aroundAnswer("sendLatestSnapshot", "s.notifyAll(true)", "start"),
			aroundAnswer("pipelineDecode", "updateLastAppended(", "ready.Start()"),
		)},
	},
}

func inAppendEntries(text, code string) edit.Edit {
	return edit.Before("raft.go", text, code).In("appendEntries")
}

// beforeInstalling runs code when a follower has received a snapshot, but has not stored it.
func beforeInstalling(code string) edit.Edit {
	return edit.Before("raft.go", "sink.Close()", code).In("installSnapshot")
}

// beforeSettingTerm checks the terms that some methods set. seen is the lowest term that they may set, as of their
// beginning.
func beforeSettingTerm(seen string, methods ...string) edit.Edit {
	code := "r.capsizeSetsTerm(capsizeSeen, " + edit.Argument + ")"
	return edit.Before("raft.go", "r.setCurrentTerm(", code).Using("capsizeSeen := " + seen).In(methods...)
}

// atVoteRequest runs code for each request for a vote or a pre-vote.
func atVoteRequest(code string) edit.Edit { return edit.Before("raft.go", "r.observe(*req)", code) }

// aroundAnswer encloses a statement that counts a follower's answer for VerifyLeader. sent is an expression for the
// time at which the request was sent.
func aroundAnswer(method, text, sent string) []edit.Edit {
	return []edit.Edit{
		edit.Before("replication.go", text, "s.capsizeAnswers.begin("+sent+", resp.Success)").In(method),
		edit.After("replication.go", text, "s.capsizeAnswers.end(resp.Success)").In(method),
	}
}

var etcdRaft = Package{
	Module: "go.etcd.io/raft/v3", source: "etcdraft.go",
	shared: []edit.Edit{edit.Field("raft.go", "raft", "capsizeBugs capsizeBugs")},
	causes: []cause{
		{"etcd-raft-105", WrongAnswer, []edit.Edit{
			edit.After("rawnode.go", "newRaft(config)", "r.capsizeLoads(config)"),
			edit.Before("raft.go", "r.responseToReadIndexReq(m, r.raftLog.committed)", "r.capsizeAnswersRead()"),
		}},
		{"etcd-raft-unstored-term", anything, []edit.Edit{
			edit.After("rawnode.go", "newRaft(config)", "r.capsizeBugs.isAsync = config.AsyncStorageWrites"),
			edit.Before("raft.go", "r.becomeLeader()", "r.capsizeWinsElection()"),
		}},
		{"etcd-raft-new-voter", Outage, []edit.Edit{
			edit.Before("raft.go", `r.logger.Infof("%x [term: %d] ignored a %s message with lower term`, "r.capsizeIgnores(m)"),
		}},
	},
}

// etcdLog returns the package of etcd's write-ahead log, which has moved between its releases.
func etcdLog(module, dir string) Package {
	return Package{
		Module: module, Dir: dir, source: "etcdlog.go",
		shared: []edit.Edit{edit.Field("wal.go", "WAL", "capsizeBug capsizeEntries")},
		causes: []cause{{"etcd-22442", damage, []edit.Edit{
			edit.After("wal.go", "w.enti = ", "w.capsizeBug.hasRead(w.enti, len(ents))").In("ReadAll"),
			edit.Before("wal.go", "w.metadata = metadata", "w.capsizeBug.returns()").In("ReadAll"),
		}}},
	}
}

var dragonboat = Package{
	Module: "github.com/lni/dragonboat/v4", Dir: "internal/raft", source: "dragonboat.go",
	causes: []cause{{"dragonboat-snapshot-ahead", Crash | Outage, []edit.Edit{
		edit.AtEntry("raft.go", "loadState", "r.capsizeLoads(st.Commit)"),
	}}},
}

// breaker is the circuit breaker of dragonboat's transport.
var breaker = Package{
	Module: "github.com/lni/goutils", Dir: "netutil/rubyist/circuitbreaker", source: "breaker.go",
	shared: []edit.Edit{edit.Field("circuitbreaker.go", "Breaker", "capsizeBug capsizeCause")},
	causes: []cause{{"dragonboat-breaker", Outage, []edit.Edit{
		edit.After("circuitbreaker.go", "since := cb.Clock.Now().Sub(time.Unix(0, last))", "cb.capsizeWaits(since)"),
	}}},
}

// bbolt is the database in which most users of hashicorp/raft keep their logs.
var bbolt = Package{
	Module: "go.etcd.io/bbolt", source: "bbolt.go",
	shared: []edit.Edit{edit.Field("db.go", "DB", "capsizeBug capsizeMeta")},
	causes: []cause{
		{"bbolt-unsynced-meta", anything, []edit.Edit{
			edit.Around("tx.go", "fdatasync(tx.db)", "tx.db.capsizeBug.syncedMeta").In("writeMeta"),
			edit.Around("tx.go", "fdatasync(tx.db)", "tx.db.capsizeBug.syncedPages").In("write"),
		}},
		{"bbolt-inherited-meta", anything, []edit.Edit{
			edit.AtEntry("tx.go", "write", "if err := tx.db.capsizeSyncsInherited(); err != nil { return err }").Returning(),
		}},
		{"bbolt-567", Crash | Outage, []edit.Edit{edit.Before("db.go", "db.file.Stat()", "db.capsizeOpens()").In("Open")}},
	},
}
