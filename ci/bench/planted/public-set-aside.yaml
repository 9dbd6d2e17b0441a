# Planted bugs from public bug reports that only measure the search, so do not study them to improve it. main.go
# describes the format.

# Commitment: a leader commits entries of earlier terms by counting their replicas. That happens when a follower is more
# than one request behind, and the followers apply these entries. If the leader fails before a quorum has its own first
# entry, a server with a later last term can replace them, as in Figure 8 of the Raft paper.
# https://github.com/bakwc/PySyncObj/issues/169
entry-of-earlier-term-committed:
  system: hashicorp-raft
  file: raft.go
  old: "r.getLastIndex()+1 /* first index"
  new: "r.getCommitIndex()+1 /* first index"

# Commitment: a leader that loses its quorum rolls back the entries that it does not know to be committed. Its
# predecessor may have committed some of them with its acknowledgement. If it is cut off just after its election, it can
# then elect a server that never had them, so acknowledged writes are lost.
# https://github.com/microsoft/CCF/issues/5674
# https://github.com/vesoft-inc/nebula/pull/1303
step-down-discards-unapplied-entries:
  system: hashicorp-raft
  file: raft.go
  old: "r.logger.Warn(\"failed to contact quorum of nodes, stepping down\")"
  new: "var kept Log\n\
    \t\tif r.logs.GetLog(r.getLastApplied(), &kept) == nil &&\n\
    \t\t\tr.logs.DeleteRange(kept.Index+1, r.getLastIndex()) == nil {\n\
    \t\t\tr.setLastLog(kept.Index, kept.Term)\n\
    \t\t}\n\
    \t\tr.logger.Warn(\"failed to contact quorum of nodes, stepping down\")"

# Membership: a server keeps its configuration if that has a higher index than the one in a received snapshot. A deposed
# leader with an uncommitted change that catches up by a snapshot thus takes the change for committed. It then counts
# its quorums among members that the cluster never had, and can commit without a real quorum.
# https://github.com/databendlabs/openraft/issues/1808
snapshot-keeps-replaced-members:
  system: hashicorp-raft
  file: raft.go
  old: "r.setLatestConfiguration(reqConfiguration, reqConfigurationIndex)"
  new: "if reqConfigurationIndex >= r.configurations.latestIndex {\n\
    \t\tr.setLatestConfiguration(reqConfiguration, reqConfigurationIndex)\n\
    \t}"

# Membership: a server that restarts reads no change of the members that it does not know to be committed, which here is
# every change after its snapshot. No leader sends these entries again, so it keeps the earlier members. It refuses to
# vote for newer ones, and after two changes its quorum need not overlap the real one.
# https://github.com/andy-yx-chen/jraft/issues/1
restart-ignores-members-in-log:
  system: hashicorp-raft
  file: api.go
  old: "index <= lastLog.Index; index++ {"
  new: "index <= min(lastLog.Index, 1); index++ {"

# Restarts: a snapshot that was never finished counts as one to start from. A server that crashes while it writes or
# receives its first snapshot cannot open it and has no older one, so it never starts again.
# https://github.com/RedisLabs/redisraft/issues/654
unfinished-snapshot-blocks-start:
  system: hashicorp-raft
  file: file_snapshot.go
  old: "\t\tif strings.HasSuffix(dirName, tmpSuffix) {\n\
    \t\t\tf.logger.Warn(\"found temporary snapshot\", \"name\", dirName)\n\
    \t\t\tcontinue\n\
    \t\t}\n"
  new: ""

# Snapshots: a follower records a snapshot with the term of the entry after it. If the snapshot ends just before a new
# term, the follower rejects all later entries and gets the same snapshot again. If the quorum needs that follower, the
# leader commits nothing and takes no newer snapshot, so the outage lasts.
# https://github.com/ArcadeData/arcadedb/pull/5356
snapshot-sent-with-next-term:
  system: hashicorp-raft
  file: replication.go
  old: "r.logger.Info(\"installing snapshot on\""
  new: "var next Log\n\
    \tif r.logs.GetLog(meta.Index+1, &next) == nil {\n\
    \t\treq.LastLogTerm = next.Term\n\
    \t}\n\
    \tr.logger.Info(\"installing snapshot on\""

# Elections: a node without pre-votes does not answer a leader of a lower term. It raises its term while it is cut off,
# and afterwards the others ignore its requests for votes because they have a leader. It therefore gets no entries and
# serves no client for as long as that leader stays.
# https://github.com/etcd-io/etcd/pull/5468
follower-with-higher-term-stays-silent:
  system: etcd-raft
  file: raft.go
  old: "if (r.checkQuorum || r.preVote) && ("
  new: "if r.preVote && ("

# Reads: a new leader confirms reads before it has committed an entry of its own term. If its predecessor acknowledged a
# write and failed before it sent the commit index, a read that arrives just after the election misses that write.
# https://github.com/adjoint-io/raft/pull/54
new-leader-reads-at-old-commit-index:
  system: etcd-raft
  file: raft.go
  old: "\t\tif !r.committedEntryInCurrentTerm() {\n\
    \t\t\tr.pendingReadIndexMessages = append(r.pendingReadIndexMessages, m)\n\
    \t\t\treturn nil\n\
    \t\t}\n"
  new: ""

# Replication: messages that could not be sent keep their places in the window of a follower, and only an
# acknowledgement of newer entries frees them. If the window fills up while the follower is unreachable, it gets one
# probe and then only empty requests, so it stays behind for the rest of the term.
# https://github.com/matrixarkai/TemporalStore/pull/114
failed-sends-stay-in-flight:
  system: etcd-raft
  file: tracker/progress.go
  old: "\tpr.Inflights.reset()\n"
  new: ""

# Snapshots: a follower replaces its log by a snapshot although it has matching entries after it. A leader sends such a
# snapshot if it has compacted its log while the acknowledgements of that follower were delayed. These then count for
# entries that are gone, and the next heartbeat makes the follower panic.
# https://github.com/etcd-io/etcd/pull/1763
snapshot-drops-matching-entries:
  system: etcd-raft
  file: raft.go
  old: "if r.raftLog.matchTerm(id) {"
  new: "if r.raftLog.matchTerm(id) && id.index == r.raftLog.lastIndex() {"

# Transfers: a leader gives up a transfer only when another leader is elected. If the target is down or misses the
# request to campaign, the leader refuses all writes. Here its heartbeats also prevent an election, so the outage lasts
# after the fault has ended.
# https://github.com/databendlabs/openraft/issues/2088
failed-transfer-never-ends:
  system: etcd-raft
  file: raft.go
  old: "\t\tif r.state == StateLeader && r.leadTransferee != None {\n\t\t\tr.abortLeaderTransfer()\n\t\t}\n"
  new: ""

# Transfers: the target of a transfer campaigns although it has not applied all committed changes of the members. If its
# state machine is two changes behind, it can win with a quorum of the old members while a rival wins the same term with
# a disjoint quorum of the new ones.
# https://github.com/etcd-io/etcd/issues/12133
transfer-skips-unapplied-changes:
  system: etcd-raft
  file: raft.go
  old: "if r.hasUnappliedConfChanges() {"
  new: "if t != campaignTransfer && r.hasUnappliedConfChanges() {"
