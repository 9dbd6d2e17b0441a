# Fixed bugs from the histories of the two libraries, each put back into its own library. They only measure the search,
# so do not study them to improve it. main.go describes the format and the rule by which they were chosen.

# Restarts: a server with a MonotonicLogStore deletes its whole log after it has loaded a snapshot at its start. It
# panics at the entries after that snapshot, and its next start lacks them although it has acknowledged them.
# https://github.com/hashicorp/raft/commit/dd08310
restart-deletes-monotonic-log:
  system: hashicorp-raft
  file: api.go
  old: "\t\t// Success!\n"
  new: |
    if store, ok := r.logs.(MonotonicLogStore); ok && store.IsMonotonic() {
      _ = r.removeOldLogs()
    }

# Error handling: the cache of the log takes entries before they are stored, and keeps them if that fails. The next
# request of a pipeline then finds its previous entry, so the follower acknowledges a log that has a gap on its disk. It
# panics if it reads the gap after a restart.
# https://github.com/hashicorp/raft/commit/f810f43
cache-keeps-unstored-entries:
  system: hashicorp-raft
  file: log_cache.go
  old: "\terr := c.store.StoreLogs(logs)\n"
  new: |
    c.l.Lock()
    for _, entry := range logs {
      c.cache[entry.Index%uint64(len(c.cache))] = entry
    }
    c.l.Unlock()
    err := c.store.StoreLogs(logs)

# Elections: a pre-candidate keeps the answers of its previous campaign, and only the first answer of a voter counts.
# After a split vote, the two nodes of a bare quorum thus ignore each other's pre-votes, and elect nobody.
# https://github.com/etcd-io/raft/commit/8edd37a
pre-candidate-keeps-old-answers:
  system: etcd-raft
  file: raft.go
  old: "\tr.trk.ResetVotes()\n\tr.tick = r.tickElection\n"
  new: "\tr.tick = r.tickElection\n"

# Snapshots: a received snapshot overtakes the committed entries that still wait for a slow state machine, which then
# gets these older entries after it. The library had a channel for each of the two, and the edit reorders the one that
# has replaced them.
# https://github.com/hashicorp/raft/commit/fe8cdcd
snapshot-overtakes-queued-entries:
  system: hashicorp-raft
  file: raft.go
  old: "\tfuture := &restoreFuture{ID: sink.ID()}\n"
  new: |
    var overtaken []any
    for len(r.fsmMutateCh) > 0 {
      select {
      case batch := <-r.fsmMutateCh:
        overtaken = append(overtaken, batch)
      default:
      }
    }
    defer func() {
      for _, batch := range overtaken {
        r.fsmMutateCh <- batch
      }
    }()
    future := &restoreFuture{ID: sink.ID()}

# Replication: a follower records the end of its log only if the log has grown. If it replaces conflicting entries by
# fewer ones, it looks for the deleted entries and rejects all further ones, until it restarts or gets a snapshot.
# https://github.com/hashicorp/raft/commit/7f565bb
shortened-log-keeps-its-end:
  system: hashicorp-raft
  file: raft.go
  old: "r.setLastLog(last.Index, last.Term)"
  new: "if last.Index > lastLogIdx {\n\t\t\t\tr.setLastLog(last.Index, last.Term)\n\t\t\t}"

# Replication: a leader backs off after a mismatch of the logs as it does after a failure. It goes back by one entry for
# each request and soon waits ten seconds each time, so a deposed leader with uncommitted entries stays behind for
# minutes. If the quorum needs that server, nothing is committed meanwhile.
# https://github.com/hashicorp/raft/commit/8023e5e
mismatch-counts-as-failure:
  system: hashicorp-raft
  file: replication.go
  old: "if resp.NoRetryBackoff {\n\t\t\ts.failures = 0\n\t\t} else {\n\t\t\ts.failures++\n\t\t}"
  new: "s.failures++"

# Proposals: a node without a leader takes a proposal for impossible. A leader that has just stepped down thus panics if
# a follower still forwards one to it.
# https://github.com/etcd-io/raft/commit/369985f
proposal-without-leader-panics:
  system: etcd-raft
  file: raft.go
  old: "\t\terr := r.step(r, m)\n"
  new: |
    if m.GetType() == pb.MsgProp && r.lead == None {
      panic("a proposal needs a leader")
    }
    err := r.step(r, m)

# Elections: a follower does not restart its timer after a timeout at which it may not campaign, as when it waits to be
# added. Once it is a voter, it never notices the loss of its leader, so it neither campaigns nor votes.
# https://github.com/hashicorp/raft/commit/4c81de3
timer-ends-with-aborted-election:
  system: hashicorp-raft
  file: raft.go
  old: "lastLeaderAddr, lastLeaderID := r.LeaderWithID()"
  new: "heartbeatTimer = nil\n\t\t\tlastLeaderAddr, lastLeaderID := r.LeaderWithID()"

# Elections: a follower restarts its timer whenever it refuses a command. After the loss of the leader, followers elect
# no other one for as long as clients keep asking them.
# https://github.com/hashicorp/raft/commit/bfc1fc9
refused-command-restarts-timer:
  system: hashicorp-raft
  file: raft.go
  old: "a.respond(ErrNotLeader)"
  new: "a.respond(ErrNotLeader)\n\t\t\theartbeatTimer = randomTimeout(r.config().HeartbeatTimeout)"

# Snapshots: the timeout for sending a snapshot grows with its size, and is rounded down to zero below 256 KiB. Such a
# snapshot never arrives, so a follower that needs it never catches up.
# https://github.com/hashicorp/raft/commit/0e193d2
small-snapshot-has-no-time:
  system: hashicorp-raft
  file: net_transport.go
  old: "\t\tif timeout < n.timeout {\n\t\t\ttimeout = n.timeout\n\t\t}\n"
  new: ""
