# Planted bugs from public bug reports that may be studied to improve the search. main.go describes the format.

# Commitment: a heartbeat carries the commit index, although it checks no entry of the follower. If it reaches a deposed
# leader before the request that replaces its uncommitted entries, that server commits and applies them.
# https://github.com/atomix/copycat/issues/265
empty-request-commits-stale-tail:
  system: hashicorp-raft
  file: replication.go
  old: "\t\tstart := time.Now()\n\t\tif err := r.trans.AppendEntries("
  new: "\t\treq.LeaderCommitIndex = r.getCommitIndex()\n\t\tstart := time.Now()\n\t\tif err := r.trans.AppendEntries("

# Replication: a follower accepts any term for the previous entry if that is the last one in its log. A deposed leader
# with uncommitted entries thus appends those of its successor behind them, and applies commands that no other server
# has.
# https://github.com/nats-io/nats-server/pull/5957
last-entry-matches-any-term:
  system: hashicorp-raft
  file: raft.go
  old: "if a.PrevLogTerm != prevLogTerm {"
  new: "if a.PrevLogTerm != prevLogTerm && a.PrevLogEntry != lastIdx {"

# Replication: a follower that deletes conflicting entries returns to the term of the last entry that it keeps. Its term
# stays too low until the next request of the leader. If that leader is cut off first, the follower can vote in past
# terms, or let a deposed leader replace the entries that it has just acknowledged.
# https://github.com/nats-io/nats-server/pull/5975
truncation-lowers-term:
  system: hashicorp-raft
  file: raft.go
  old: "if entry.Index <= r.configurations.latestIndex {"
  new: "r.setCurrentTerm(a.PrevLogTerm)\n\t\t\t\tif entry.Index <= r.configurations.latestIndex {"

# Restarts: a server takes the last configuration in its log for committed when it starts. If a new leader then replaces
# that entry, the server has nothing to roll back to. It keeps members that the cluster never had, and can win elections
# and commit entries without a real quorum.
# https://github.com/canonical/raft/issues/250
restart-commits-latest-members:
  system: hashicorp-raft
  file: api.go
  old: "r.logger.Info(\"initial configuration\","
  new: "r.setCommittedConfiguration(r.configurations.latest, r.configurations.latestIndex)\n\
    \tr.logger.Info(\"initial configuration\","

# Storage: the directory is not synced after a snapshot has got its final name, but the log is compacted durably. A
# power failure can undo the new name. The server then ignores the snapshot, and panics at the missing entries whenever
# it starts.
# https://github.com/ClickHouse/ClickHouse/issues/111339
snapshot-directory-not-synced:
  system: hashicorp-raft
  file: file_snapshot.go
  old: "\t\tif err = parentFH.Sync(); err != nil {\n\
    \t\t\ts.logger.Error(\"failed syncing parent directory\", \"path\", s.parentDir, \"error\", err)\n\
    \t\t\treturn err\n\
    \t\t}\n"
  new: ""

# Commitment: a leader counts its whole log towards the quorum, including what is only in its memory. With asynchronous
# writes and a slow disk, one follower of two then suffices, and that follower answers the client. If the leader crashes
# and elects a successor together with the other follower, the write is lost.
# https://github.com/deventlab/d-engine/issues/329
leader-counts-unwritten-entries:
  system: etcd-raft
  file: raft.go
  old: "return r.raftLog.maybeCommit(entryID{"
  new: "if pr := r.trk.Progress[r.id]; pr != nil {\n\
    \t\tpr.MaybeUpdate(r.raftLog.lastIndex())\n\
    \t}\n\
    \treturn r.raftLog.maybeCommit(entryID{"

# Elections: a candidate counts answers to its requests of earlier terms. If a vote is delayed until the candidate
# campaigns again, and the voter has meanwhile elected a rival in that new term, both lead it.
# https://github.com/andreev-io/little-raft/issues/44
vote-of-earlier-term-counts:
  system: etcd-raft
  file: raft.go
  old: "} else if m.GetType() == pb.MsgStorageAppendResp {"
  new: "} else if m.GetType() == pb.MsgVoteResp && r.state == StateCandidate {\n\
    \t\t\treturn r.step(r, m)\n\
    \t\t} else if m.GetType() == pb.MsgStorageAppendResp {"

# Elections: a node forgets its vote when it returns to being a follower in the same term. A voter that has timed out
# and lost its pre-vote thus grants the delayed request of a rival too. If that rival was paused and is still a
# candidate, and the voter has no entry of the winner yet, the term gets two leaders.
# https://github.com/microsoft/CCF/pull/8094
step-down-clears-vote:
  system: etcd-raft
  file: raft.go
  old: "r.step = stepFollower\n"
  new: "if r.state != StateFollower {\n\t\tr.Vote = None\n\t}\n\tr.step = stepFollower\n"

# Membership: a node refuses a snapshot that lists it as a learner unless it already knows that it is one. A learner
# that joins after the log was compacted can learn that only from a snapshot, so it never catches up and serves no
# client. The same holds for a voter that was demoted while it was far behind.
# https://github.com/etcd-io/etcd/issues/9498
new-learner-refuses-snapshot:
  system: etcd-raft
  file: raft.go
  old: "if !found {"
  new: "if !found || !r.isLearner && slices.Contains(cs.Learners, r.id) {"

# Reads: a leader that has applied all committed entries answers a read without asking a quorum. A leader that is cut
# off needs up to two election timeouts to step down, and a paused one needs longer, so it returns values that its
# successor has already overwritten.
# https://github.com/deventlab/d-engine/issues/381
idle-leader-reads-without-quorum:
  system: etcd-raft
  file: raft.go
  old: "if r.trk.IsSingleton() {"
  new: "if r.trk.IsSingleton() || r.committedEntryInCurrentTerm() && r.raftLog.applied >= r.raftLog.committed {"

# Replication: a follower deletes everything after the previous entry of a request, even if nothing conflicts. After a
# broken connection, a late or repeated request can be shorter than what the follower has acknowledged. The leader then
# commits entries that no quorum has, and its next heartbeat makes the follower panic at a commit index beyond its log.
# https://github.com/lerna-stack/akka-entity-replication/pull/151
repeated-entries-truncate-log:
  system: etcd-raft
  file: log.go
  old: "ci := l.findConflict(a.entries)\n"
  new: "var ci uint64\n\tif len(a.entries) > 0 {\n\t\tci = a.prev.index + 1\n\t}\n"

# Snapshots: a leader takes a snapshot for installed as soon as it has been transferred. If the follower crashes before
# it has stored it, the leader never goes back below that index, and its heartbeats make the follower panic after each
# start, because their commit index is beyond its log.
# https://github.com/deventlab/d-engine/pull/360
transferred-snapshot-counts-as-stored:
  system: etcd-raft
  file: raft.go
  old: "if !m.GetReject() {\n\t\t\tpr.BecomeProbe()"
  new: "if !m.GetReject() {\n\t\t\tpr.MaybeUpdate(pr.PendingSnapshot)\n\t\t\tpr.BecomeProbe()"
