# For each cause that Capsize ships, a new bug with a similar symptom. Each replaces the first occurrence of a text.
bbolt-567: # a node whose first start was interrupted before its first entry never starts again
  file: api.go
  old: "if lastIndex > 0 {\n\t\tif err = logs.GetLog"
  new: "if lastIndex > 0 || currentTerm > 0 {\n\t\tif err = logs.GetLog"
bbolt-inherited-meta: # a restarted node forgets the last entry of its log
  {file: api.go, old: "r.setLastLog(lastLog.Index, lastLog.Term)", new: "r.setLastLog(max(lastLog.Index, 1)-1, lastLog.Term)"}
bbolt-unsynced-meta: # a follower goes on after a failed append, so it later lacks the entries that it takes for stored
  file: raft.go
  old: "if err := r.logs.StoreLogs(newEntries); err != nil {"
  new: "if err := r.logs.StoreLogs(newEntries); err == ErrLogNotFound {"
hashicorp-raft-612: # replication ends with the first pipeline
  {file: replication.go, old: "\tgoto RPC\n", new: "\t<-s.stopCh\n\tgoto RPC\n"}
hashicorp-raft-695: # a leader appends in the term of a candidate
  file: raft.go
  old: "requestVote with a newer term\")\n\t\tr.setState(Follower)"
  new: "requestVote with a newer term\")\n\t\tif r.getState() != Leader { r.setState(Follower) }"
  nemesis: transfer,partition,pause,packet # a leader accepts a request for its vote only during a transfer
hashicorp-raft-696: # a transfer ends only while its node leads
  file: raft.go
  old: defer r.setLeadershipTransferInProgress(false)
  new: defer func() { r.setLeadershipTransferInProgress(r.getState() != Leader) }()
hashicorp-raft-697: # the leader continues before the end of its snapshot, and so sends it again
  {file: replication.go, old: "&s.nextIndex, meta.Index+1", new: "&s.nextIndex, meta.Index"}
hashicorp-raft-205: # a follower never takes the previous entry from its snapshot
  file: raft.go
  old: "a.PrevLogEntry > 0 {\n\t\tlastIdx, lastTerm := r.getLastEntry()"
  new: "a.PrevLogEntry > 0 {\n\t\tlastIdx, lastTerm := r.getLastLog()"
hashicorp-raft-replaced-entries: # a follower keeps the entries that a later leader has replaced
  {file: raft.go, old: "entry.Term != storeEntry.Term", new: "entry.Term < storeEntry.Term"}
hashicorp-raft-late-request: # a late request deletes entries without a conflict
  {file: raft.go, old: "entry.Term != storeEntry.Term", new: "entry.Term >= storeEntry.Term"}
hashicorp-raft-late-snapshot: # a leader sends needless snapshots, which lead to the very cause of the open bug
  {file: replication.go, old: "lastIndex); err == ErrLogNotFound {", new: "lastIndex); err == ErrLogNotFound || s.failures%2 == 1 && r.lastSnapshotIndex > 0 {"}
hashicorp-raft-unfinished-snapshot: # a snapshot that has ended blocks its receiver
  {file: raft.go, old: 'r.logger.Info("Installed remote snapshot")', new: 'time.Sleep(time.Minute)'}
hashicorp-raft-term: # a voter adopts the older term of a candidate
  {file: raft.go, old: "if req.Term < r.getCurrentTerm() {\n", new: "if req.Term < r.getCurrentTerm() {\nr.setCurrentTerm(req.Term)\n"}
hashicorp-raft-pre-vote: # a candidate takes itself for the leader after a timeout
  {file: raft.go, old: 'restarting election")', new: 'restarting election"); r.setLeader(r.localAddr, r.localID)'}
hashicorp-raft-new-voter: # the last member of the configuration gets no votes
  file: raft.go
  old: "!inConfiguration(r.configurations.latest, candidateID)"
  new: "!inConfiguration(Configuration{r.configurations.latest.Servers[:len(r.configurations.latest.Servers)-1]}, candidateID)"
hashicorp-raft-uncommitted-removal: # no uncommitted change allows a campaign
  file: raft.go
  old: "if hasVote(r.configurations.latest, r.localID) {"
  new: "if hasVote(r.configurations.latest, r.localID) && r.configurations.latestIndex <= r.configurations.committedIndex+1 {"
hashicorp-raft-old-address: # a candidate counts a vote that nobody has given
  {file: raft.go, old: "grantedVotes := 0", new: "grantedVotes := len(r.configurations.latest.Servers) / 4"}
hashicorp-raft-unstored-members: # a leader never stores a demotion, which only the comparison with the release reveals
  file: raft.go
  old: "r.dispatchLogs([]*logFuture{&future.logFuture})"
  new: >-
    if future.req.command == DemoteVoter { future.log.Index = r.getLastIndex() + 1; future.respond(nil) }
    else { r.dispatchLogs([]*logFuture{&future.logFuture}) }
hashicorp-raft-unsynced-repair: # a follower acknowledges entries that were to replace others, but could not be stored
  file: raft.go
  old: "// TODO: leaving r.getLastLog() in the wrong"
  new: "resp.Success = newEntries[0].Index <= lastLogIdx //"
hashicorp-raft-verify-leader: # a leader of three confirms itself
  {file: raft.go, old: "v.quorumSize == 1", new: "v.quorumSize <= 2", settings: reads=verify}
etcd-raft-105: # any new leader answers reads before it has committed an entry
  {file: raft.go, old: "if !r.committedEntryInCurrentTerm() {", new: "if r.Term == 0 {"}
etcd-raft-new-voter: # the voter with the highest ID gets no votes
  file: raft.go
  old: "if canVote && "
  new: "if voters := r.trk.VoterNodes(); canVote && (len(voters) == 0 || m.GetFrom() < voters[len(voters)-1]) && "
etcd-raft-unstored-term: # a candidate leads with one vote of another node, even before it has its own
  file: raft.go
  old: "return r.trk.TallyVotes()"
  new: "if v && id != r.id { return 1, 0, quorum.VoteWon }; return r.trk.TallyVotes()"
dragonboat-breaker: # a breaker stays open after a failure, whatever the clock does
  {file: internal/transport/transport.go, old: "breaker.Fail()", new: "breaker.Fail(); if breaker.Successes() > 0 { breaker.Break() }"}
dragonboat-snapshot-ahead: # the commit index is stored only with a term or a vote, which leads to the very cause of the open bug
  {file: internal/logdb/cache.go, old: "pb.IsStateEqual(v, st)", new: "v.Term == st.Term && v.Vote == st.Vote"}
