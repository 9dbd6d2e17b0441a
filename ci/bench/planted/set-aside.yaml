# The planted bugs that were set aside to measure how well the search finds bugs for which it was not tuned. It is now
# tuned for leader-stays-after-failed-append. main.go describes the format.

# Restarts: the snapshots of one term are ordered by name, so index 900 seems newer than index 1000. A server starts
# from the older one, and panics because the entries after it are compacted.
snapshots-sorted-by-name:
  system: hashicorp-raft
  file: file_snapshot.go
  old: "\tif s[i].Index != s[j].Index {\n\t\treturn s[i].Index < s[j].Index\n\t}\n"
  new: ""

# Elections: a server refuses a pre-vote to a shorter log, even if that ends in a later term. A quorum in which one
# server has a long outdated log and another a short current one elects nobody.
pre-vote-needs-longer-log:
  system: hashicorp-raft
  file: raft.go
  old: "lastTerm == req.LastLogTerm && lastIdx > req.LastLogIndex {\n\t\tr.logger.Warn(\"rejecting pre-vote"
  new: "lastIdx > req.LastLogIndex {\n\t\tr.logger.Warn(\"rejecting pre-vote"

# Reads: a heartbeat that was rejected for its old term counts for VerifyLeader, so a deposed leader serves a stale
# read.
rejected-heartbeat-confirms-leader:
  system: hashicorp-raft
  file: replication.go
  old: "s.notifyAll(resp.Success)"
  new: "s.notifyAll(resp.Term >= req.Term)"

# Membership: after a change, the leader goes on committing with the previous voters. It stalls although a quorum is
# connected, or commits entries that a later leader lacks.
commit-quorum-one-change-behind:
  system: hashicorp-raft
  file: raft.go
  old: "commitment.setConfiguration(configuration)"
  new: "commitment.setConfiguration(r.configurations.committed)"

# Error handling: a leader that could not store a batch keeps leading, with that batch still in flight. When other
# entries commit at its indexes, the leader can apply the failed commands, and diverges from its followers.
leader-stays-after-failed-append:
  system: hashicorp-raft
  file: raft.go
  old: "applyLog.respond(err)\n\t\t}\n\t\tr.setState(Follower)\n"
  new: "applyLog.respond(err)\n\t\t}\n"

# Snapshots: if the term changes while a follower stores a snapshot, that snapshot stays pending. The follower then
# neither applies entries nor campaigns.
snapshot-pending-after-new-term:
  system: etcd-raft
  file: raft.go
  old: "\t\t\t\tr.appliedSnap(m.GetSnapshot())"
  new: "\t\t\t\tr.appliedTo(m.GetSnapshot().GetMetadata().GetIndex(), 0 /* size */)"

# Reads: a follower lowers the leader's read index to the end of its own log, so it serves a stale read while it lacks
# committed entries.
read-index-capped-by-own-log:
  system: etcd-raft
  file: raft.go
  old: "ReadState{Index: m.GetIndex(),"
  new: "ReadState{Index: min(m.GetIndex(), r.raftLog.lastIndex()),"

# Elections: a voter protects only the entries that it knows to be committed. A candidate can win without an entry that
# the old leader has just committed, and that write is lost.
vote-compares-commit-index:
  system: etcd-raft
  file: log.go
  old: "their.index >= our.index"
  new: "their.index >= l.committed"

# Elections: the election clock of a learner stands still, so with CheckQuorum it trusts a lost leader forever. If it
# has missed its own promotion, a quorum that needs its vote elects nobody.
learner-lease-never-expires:
  system: etcd-raft
  file: raft.go
  old: "r.electionElapsed++\n\n\tif r.promotable() && r.pastElectionTimeout() {"
  new: "if !r.promotable() {\n\t\treturn\n\t}\n\tr.electionElapsed++\n\n\tif r.pastElectionTimeout() {"

# Replication: if the size limit cuts off exactly one stored entry, smaller unstable entries still follow. The result
# has a gap, so a follower gets a corrupt log, or a node skips a committed entry.
limited-slice-has-gap:
  system: etcd-raft
  file: log.go
  old: "uint64(len(ents)) < cut-lo {"
  new: "uint64(len(ents)) < cut-lo-1 {"
