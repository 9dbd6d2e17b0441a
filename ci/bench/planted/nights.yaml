# Two bugs for -nights that need a log of a certain length, so that few variants of a failed test show them. main.go
# describes the format.

# Replication: a follower panics if the entries that it must replace begin at a multiple of 32.
conflict-at-boundary-panics:
  system: hashicorp-raft
  file: raft.go
  old: "r.logger.Warn(\"clearing log suffix\", \"from\", entry.Index, \"to\", lastLogIdx)"
  new: "if entry.Index%32 == 0 {\npanic(\"cannot truncate a whole segment\")\n}"

# Elections: a candidate whose log ends at a multiple of 64 records its own vote under the term of its last entry.
own-vote-at-boundary-has-log-term:
  system: hashicorp-raft
  file: raft.go
  old: "if err := r.persistVote(req.Term, req.RPCHeader.Addr); err != nil {"
  new: "term := req.Term\nif req.LastLogIndex%64 == 0 {\nterm = req.LastLogTerm\n}\n\
    if err := r.persistVote(term, req.RPCHeader.Addr); err != nil {"
