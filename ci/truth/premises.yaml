# Each fixed phrase with which a report asserts something, under the function that establishes its premise.
# premises_test.go fails if the code has a phrase that this file lacks. If no check shows it, say less.

# Links
- check: internal/judge/timeline.IsIsolated
  shows: Partitions that had taken effect, and whose healing had not begun, kept the node from every majority of the
    voters for the whole period.
  phrases: [while it was cut off from a majority, was cut off from a majority,
    "as the leader, although it was cut off from a majority", acknowledged a write,
    but that write is not part of the proof, "likely: the partition was active for the whole operation"]
- check: internal/judge/timeline.CutWhen
  shows: The last change of the links was verified at that time. It may have begun earlier.
  phrases: [At least since]
- check: internal/judge/story.strandedLeaders
  shows: The last status of the node was leader, and the cut links keep it from every majority of the voters.
  phrases: [is cut off, was last seen as the leader, last seen as the leader, is cut off from a majority]
- check: reports.landmarksOf
  shows: The history has the event that verified the effect or the healing of the fault.
  phrases: [has taken effect, has been healed]
- check: reports.clusterEntries
  shows: The exit is the finding of the title.
  phrases: ["has exited, with the output that is shown above"]
- check: internal/judge/timeline.UnsureWhen
  shows: The history has the injection of the fault, and not yet its end.
  phrases: [The fault, is active, is being healed, is being injected, at most]
- check: internal/judge/timeline.Reaches
  shows: A partition cut the link from the leader that the status names.
  phrases: [of the unreachable leader]
- check: internal/judge/timeline.TailOf
  shows: A write went to a cut-off node in a single request, and did not succeed.
  phrases: ["gets a write while it is cut off from a majority, and never", acknowledges it, got a write,
    and never acknowledged it]
- check: internal/judge/timeline.lacksQuorum
  shows: Faults kept a node whose last status was leader from every majority.
  phrases: [a leader lost its quorum, loses its quorum, lost its quorum]

# Causes
- check: internal/judge/timeline.awaitsCrash
  shows: The healing of one crash has begun, while another may already have ended the node and may keep it down.
  phrases: [may restart, may have restarted]
- check: internal/judge/causes.answeredAlone
  shows: Each of the writes went in a single request to a node whose last status was leader, and that was cut off from
    every majority until it had answered.
  phrases: [and %d more in the same way]
- check: internal/judge/causes.appliedAsLeader
  shows: The node had won the last election, and a pause or a partition was active when the request was sent.
  phrases: [a client, sent a write to the leader, which was, cut off from a majority]
- check: internal/judge/causes.differentStates
  shows: The timeline has no restart, damage, change of the members or installed snapshot of another compared node.
  phrases: ["possible: %s differs from a node whose state nothing was seen to replace"]
- check: internal/judge/timeline.LostFiles
  shows: The disk of the node has named these files in the proof of the power failure.
  phrases: [lost unsynced data in, when its power failed]
- check: internal/judge/verdict.undecidedTitle
  shows: The checker of the model has reported an error of the model, or a refusal without faults.
  phrases: ["The model has an error, or does not match the system"]
- check: internal/judge/causes.firstFinding
  shows: Another checker has found a violation that is not later than the failure. No check connects the two.
  phrases: ["likely: another violation is"]

# Roles
- check: internal/judge/timeline.readPolls
  shows: A poll has shown the role. It gives a term only if the status cannot have mixed two terms.
  phrases: [seen as the leader, of term %d, is elected, a new leader was elected, a former leader was elected again,
    was elected, is elected again, was elected again, is seen to lead]
- check: internal/judge/timeline.RoleOf
  shows: The status names no leader. It is leaderless only if other followers of the run name theirs.
  phrases: [leaderless, follower or candidate, not leading]
- check: internal/judge/timeline.ReportsUntil
  shows: It is the last status that the history has until that time.
  phrases: [The last status of, in term %d, The last statuses by then, without an answer, with applied term %d]
- check: internal/judge/causes.leadership
  shows: The statuses at both ends of the stall, and the polls between them, show it.
  phrases: [the polls, showed at least %d elections, showed the highest term of the connected nodes rise from %d to %d,
    "ended without a leader, and with different terms", ended without a node that claimed to lead, ended with,
    as the leader, "possible: concluded from polls of the nodes' status"]
- check: internal/checkers/consensus.judge
  shows: Two nodes have claimed the same term in a trace, a log line or a status that reads role and term at once.
  phrases: [Two leaders in term %d, proven by the nodes' own reports, "%s were leaders of the same term %d"]

# Faults, restarts and members
- check: internal/judge/timeline.BeginningOf
  shows: The history has the event with which a fault of that name and kind took effect, or was requested.
  phrases: [The power of, A pause stops, A write of, is torn, fault begins on, A crash ends %s,
    A crash ends %s in the middle of its writes, An orderly shutdown of %s is requested, A crash loop begins on %s,
    A rolling restart of %s begins, A rolling upgrade of %s begins, "A crash ends %s, and its disk is erased",
    The first start of %s is postponed, The names of the other nodes do not resolve on %s, The clock of %s is changed,
    disk slow, The disk of %s becomes slow, disk stall, The disk of %s stalls, disk error,
    The disk of %s has begun to return errors,
    The files of %s are changed, A transfer of the leadership to %s is requested,
    The maintenance of %s begins, is asked to take over as leader, was asked to take over, a node was asked to stop,
    is asked to stop, was asked to stop, a node was paused, is paused, was paused, a clock was changed,
    a maintenance began, begins its maintenance, began its maintenance, a transfer began, has its clock changed,
    had its clock changed, is asked to hand over its leadership, was asked to hand over,
    a leader was asked to hand over, not healed, after its healing]
- check: internal/judge/timeline.changesBy
  shows: The fault took effect on the node. A restart has the time of the healing, and no other fault kept the node
    down then. A change of a member that took no effect is told as a request.
  phrases: [following a request, "is being added, without data", was added, "is being added again, without data",
    was added again, is being removed, was removed, is being promoted to a voter, was promoted,
    is being demoted to a learner, was demoted, restarts with an empty disk, restarted with an empty disk,
    "becomes a target of churn, which removes and adds its targets in turn", became a target of churn,
    "is being removed, and keeps running", is being replaced by a new member of the same name, was replaced,
    without data, as an empty learner, becomes a target of the fault, became a target of the fault, stop voting,
    become a voter, is asked to, was asked to, restarts after its power failure, restarted from a power failure,
    starts for the first time, started late, has its files changed, had its files changed,
    "has a torn write, of which only a part reaches the disk", had a torn write, gets a fault of its disk,
    got a fault of its disk, This step lists earlier events, was allowed to restart, a node restarted,
    a change of the members began, a node]
- check: internal/judge/timeline.Crashes
  shows: A fault that ends processes took effect.
  phrases: [had a power failure]
- check: internal/judge/timeline.RequestedChanges
  shows: A script or a check has recorded its request.
  phrases: [is killed, was killed, is paused or cut off for a while, was paused or cut off]
- check: internal/judge/timeline.StopWhen
  shows: A fault had paused or ended the process at that record.
  phrases: [Another node than, A reply to a request that was sent before, "stopped arrives, and",
    "likely: a paused leader does not notice that it is replaced", was paused at the time of the answer of]
- check: internal/judge/verdict.onlyVoterAt
  shows: Each other node had lost its vote by a change that had taken effect.
  phrases: [is the only voter]

# Snapshots
- check: internal/judge/timeline.snapshotsOf
  shows: A status has a new index of the snapshot, or a log line has the words for it and no status contradicts them.
    A story or a cause quotes that line. Only the comparison of tests names its kind.
  phrases: [installs a snapshot, installed a snapshot, writes a snapshot, wrote a snapshot, sends a snapshot,
    sent a snapshot, reports an error with a snapshot, reported an error with a snapshot,
    The index of its snapshot went from %d to %d, gets a new snapshot, got a new snapshot]
- check: internal/judge/timeline.copiesOf
  shows: A file of the node that had no keys, and that need not be new, got keys that the node had before.
  phrases: [A snapshot looks like that, rewrites its keys to a file that had none,
    rewrote its keys to a file that had none, gets old and new keys in a file that had none,
    got old and new keys in a file that had none]
- check: internal/judge/timeline.OriginOf
  shows: The node had a sign of a snapshot before its restart, its exit or its wrong answer.
  phrases: [restarts with a snapshot, restarted with a snapshot, restarted from a snapshot,
    "possible: a snapshot may have become the state of %s in between",
    "crashed after signs of a snapshot, and no node crashed without any",
    "likely: all nodes apply the same entries, so the restored state makes the difference"]

# The path of a write
- check: internal/judge/timeline.Stores
  shows: A look at the files of the node has found the key. Where it came too late to tell, the sentence says so.
  phrases: [stores the key of the write, stored the key of the write, which no node was seen to have stored,
    which at most, can have stored, which is stored on, which is stored only on, No node,
    was seen to store the key of the write, was not seen to store it in time,
    although no majority was seen to have stored it by then,
    "possible: the history suggests it, but no file shows where the write was",
    "likely: the nodes' files were searched for the key"]
- check: internal/judge/timeline.IsOn
  shows: The looks at the files before and after that time agree on the key.
  phrases: [although its files contain the key, without the write in its files, and was not seen to have its key then,
    had the key in its files]
- check: internal/judge/timeline.IsUnsynced
  shows: The fsyncs of the node are observed, and none had covered the key.
  phrases: [before an fsync on]
- check: internal/judge/timeline.Losses
  shows: The key was in the files of the node, and a later look has not found it.
  phrases: [removes the write from its files, removed the write from its files,
    and the write is later missing from,
    disappeared from the files of, which had synced it once]
- check: internal/judge/timeline.Unreplicated
  shows: Another node had the key of a write of the stall, and these nodes had none.
  phrases: [No new write, was seen in the files of]
- check: internal/judge/timeline.DecisiveWrite
  shows: An answer had shown the write before a later request began, whose answer lacks it.
  phrases: [the write, answers a read that shows, answers a, without the write, with the deleted value,
    the deletion of the key, had already returned, had acknowledged, "likely: nothing suggests that the write was lost",
    answered without a write that had already taken effect, "likely: the roles are from polls of the nodes' status",
    answered a, to a read, answered without the write, but answered without the write]
- check: internal/judge/timeline.Rival
  shows: Another node led while the write waited at a cut-off leader. The rest is worded as a guess.
  phrases: [so it may have applied its own uncommitted entry, when another leader may already have replaced the entry,
    although the entry seems to be from an earlier term, may have applied that write instead]
- check: internal/judge/causes.lossesOfData
  shows: A power failure lies between the acknowledgement and the wrong answer, and no later answer has the write.
  phrases: [a write, from before the power failure of, "possible: no majority lost its power in between",
    "is gone after it, as if an fsync were missing", "likely: a power failure discards only what was not synced"]
- check: internal/judge/causes.HiddenWrite
  shows: An answer has a value whose only writes ended with a definite failure.
  phrases: [The write of, that has found that value, ends with a definite failure,
    "proven by the history: no other operation wrote that value", the write of, ended with a definite failure,
    but an operation, found that value, "Before that failure, the write", was turned away by,
    "likely: no other operation wrote that value", but any node that received it may have executed it,
    "possible: that answer was right if the node which returned the value has a wrong state",
    A failed write took effect, A write that failed on, took effect]

# Proofs
- check: checkers/linearizability.nameAnomaly
  shows: The operations of the proof have no legal order, for the reason in each step.
  phrases: ["%s returned before %s started", "%s wrote the value that %s observed",
    the results require %s to take effect before %s, "%s must precede %s, whose value was observed later",
    the revision of %s is not after that of %s, "%s did not see the effect of %s",
    "the revision of %s (%d) is not after that of %s (%d)", "%s before %s: %s", these operations are not linearizable,
    initial value, more violation]
- check: checkers/linearizability.everywhere
  shows: Each node that answers the final reads itself has returned the older value after the wait.
  phrases: ["after a wait, every node that still answered reads returned the older value"]
- check: checkers/linearizability.diverged
  shows: After the wait, one node has returned the older value and another node a newer one.
  phrases: ["after a wait, the nodes still returned different values", after a wait,
    "still returned the older value, and another", node a newer one, still lacks the write in its last read]
- check: checkers/linearizability.wroteAgain
  shows: The older value has a later revision than the value that had replaced it.
  phrases: [the revisions show that the older value was written again, proven by the answers,
    a request was executed twice]
- check: checkers.SituationOf
  shows: The fault had taken effect, and was not healed by then.
  phrases: [active faults]
- check: internal/judge/causes.wrongResult
  shows: The traces are complete and correct, or the proof has one leader and no fault. It is worded as a guess.
  phrases: [the bug may be outside of elections and replication,
    "possible: no violation of Raft's invariants was found in the nodes' traces",
    "possible: no fault was active during the proof, and none had ended a process"]

# Findings about nodes
- check: internal/checkers/invariants.lostVote
  shows: The trace has the vote as stored when the process ended, and the next start lacks it.
  phrases: ["%s voted for %s in term %d, but lost the vote in a restart: its vote is %q"]
- check: checkers.Reported
  shows: A checker has this finding, and no excuse covers it.
  phrases: ["Raft's invariant %s, %s, is violated: %s", "likely: a correct node logs no such line",
    proven by the script's observations, its log has, had exited by, "likely: the first exit that no fault explains",
    proven by the nodes' traces, proven by the nodes' status, Diverged state,
    "proven by the nodes' states; it is unknown since when", the nodes have diverged in]
- check: internal/judge/causes.inApplication
  shows: The history has an observation of the state machine that precedes every wrong answer.
  phrases: ["proven: no other node can have had the change",
    "likely: it was seen in the state machine itself, but a correct one can do that too", proven by the commands,
    proven by the results and the states, "likely: it does not change without that step",
    "likely: the node was stuck at that time"]
- check: internal/judge/causes.symptom
  shows: The finding or the path of the write singles out this node. Otherwise the title names only the key.
  phrases: [of key, Missing write, caused by]
- check: internal/record/evidence.IsDecisive
  shows: At least eight failed tests, and nine in ten of them, have the event.
  phrases: ["likely: nearly all failed tests have such an event before they fail", but at most half of the others]

# Stalls
- check: internal/checkers/service.recoveryOf
  shows: No operation that was sent to the node succeeded in time, although some were pending for that long. The node
    may have redirected them.
  phrases: [No recovery, No new operation succeeds at %s from %s to %s, The final reads at, do not succeed,
    did not recover, and the final reads covered, No recovery on, the answers of %s to the final reads were too long,
    Capsize could not read the answers of %s to the final reads,
    the cluster did not take %s back as a voter that serves, "%s received no operation",
    "%s answered %s after %s, but did not receive operations for that long",
    "%s did not serve, but received operations for only %s", "%s served only %s after %s; the limit is %s",
    the last heal, the start of the final reads, "%s served no operation within %s of",
    "%s served no final read within %s", "(the last error that %s returned: %.120q)",
    recovery of some nodes is unknown, every node answered within %s of %s]
- check: internal/checkers/service.fail
  shows: The faults left a quorum alone, each of its nodes was asked, and nothing succeeded within the limit.
  phrases: [No %s succeeds at %s from %s to %s, No service from a quorum]
- check: internal/judge/causes.unmetWithoutNode
  shows: A check has recorded that no write succeeded while it had taken that node away.
  phrases: ["possible: the cluster had accepted a write with %s", had taken, "away from the healed cluster, and",
    accepted no write, had applied only %d of %d changes]

# Demands. A sentence appears only if its check has recorded the demand with an error.
- check: internal/run/disturb.DemandIdleCatchUp
  shows: Without further writes, the node stayed behind the state of the others, or had caught up and failed its
    reads.
  phrases: [the learner NODE serves no read, the node NODE does not catch up in an idle cluster,
    the node NODE serves no read in an idle cluster]
- check: internal/run/checks/members.DemandCatchUp
  shows: The learner stayed behind the state of the voters until the time was over.
  phrases: [the learner NODE does not catch up]
- check: internal/run/checks.Demand
  shows: The statuses of the node stayed behind those of the others, although the cluster accepted writes.
  phrases: [the node NODE never rejoins the cluster]
- check: internal/run/probe.Write
  shows: The check tried writes at the running nodes until the time was over.
  phrases: [no write was accepted after a change of NODE, no write was accepted while NODE was stopped,
    no write was accepted after a restart of all nodes, no write was accepted after healing,
    no write was accepted under the leader NODE, no write was accepted while NODE was absent,
    no write was accepted by a quorum that needs NODE]
- check: internal/run/checks.ReportBarrenTerms
  shows: The node was elected and deposed without a commit in several attempts in a row, and committed as the leader once
    it had got further entries.
  phrases: [the node NODE wins elections but commits nothing]
- check: internal/run/checks.CheckStableLeader
  shows: The term rose each time that an isolated follower returned.
  phrases: [a follower that returns deposes the leader]
- check: internal/run/checks.probes
  shows: After the restore or the rebuild, the requests failed or the last write was missing.
  phrases: [the cluster did not serve after its rebuild from NODE, the rebuild from NODE lost a write,
    the cluster did not serve after its restore from a backup of NODE, the restore from a backup of NODE lost a write]
- check: internal/run/checks.compareAfter
  shows: The read failed until the time was over.
  phrases: [a read gets no answer after a failover]
- check: internal/run/checks.Start
  shows: The nodes did not serve after those faults were healed.
  phrases: [the cluster did not form after the faults of its first start]
- check: internal/run/checks.DemandWrites
  shows: A read lacks the write that was acknowledged before the faults.
  phrases: [a write from before the faults was lost]
- check: internal/run/checks.DemandLeaders
  shows: No status named a leader of the group in time.
  phrases: [no leader was found after healing]
- check: internal/run/checks.demandReads
  shows: The reads that the node had served failed until the time was over.
  phrases: [the node NODE no longer answers the final reads]
- check: internal/run/checks.verify
  shows: A request within the declared limit failed, or returned another value.
  phrases: [a request within the limit of NODE is not served, a request at the limit of NODE has a wrong result]
- check: internal/run/checks/members.demandChange
  shows: The list of the members differs from the requested one.
  phrases: [a change of NODE had the wrong result]
- check: internal/run/checks/members.DemandUnder
  shows: The list of the members stayed wrong under that leader.
  phrases: [the members are wrong under the leader NODE]
- check: internal/run/checks/members.DemandLists
  shows: The list of the node stayed wrong after healing.
  phrases: [the members on NODE are wrong]
- check: internal/run/checks/members.demandJointLeftOn
  shows: The node still listed a joint configuration when the time was over.
  phrases: [the node NODE never leaves its joint configuration]
- check: internal/run/checks.judge
  shows: The process still ran after the promised time, in which no other fault was active.
  phrases: [the node NODE hangs when it is asked to stop]
- check: internal/run/checks.DemandShared
  shows: A node lacks a write that another node has acknowledged.
  phrases: [the nodes have formed more than one cluster]
- check: internal/run/checks.demandJoined
  shows: The empty node did not catch up in time.
  phrases: [the node NODE started empty and does not join the cluster]
- check: internal/run/checks.demandAll
  shows: A read of a preloaded key failed, or returned another value.
  phrases: [a preloaded value is lost or damaged on NODE, a preloaded value cannot be read from NODE]
- check: internal/run/checks.verify
  shows: The reads after the deletion of a group failed, or returned the wrong values.
  phrases: [a value from before the deletion is still there, a write from after the deletion was lost,
    no read was answered after healing]
- check: internal/run/checks/replicas.demandKept
  shows: The replicas differ from the last ones that were requested.
  phrases: [the members have changed without a request]
- check: internal/run/checks.Run
  shows: The requests for one key failed until the time was over, while other keys were served.
  phrases: [a key cannot be read after healing, a key accepts no write after healing]
- check: internal/run/disturb.DemandTransfer
  shows: The transfer was neither completed nor refused in time.
  phrases: [a transfer to NODE does not end]
- check: internal/run/disturb.ChangeVote
  shows: The change was neither completed nor refused in time.
  phrases: [a membership change of NODE does not end]
- check: internal/checkers/service.Probes
  shows: The simulation has connected a quorum, whose requests failed.
  phrases: [a quorum that can elect a leader does not serve]
- check: internal/checkers/service.Probes
  shows: The answer lacks a write that was acknowledged before its request.
  phrases: [an answer of NODE is stale]
- check: internal/checkers/service.Probes
  shows: A start from the disk as a crash would leave it has failed.
  phrases: [the node NODE would not recover from a crash]
- check: internal/checkers/service.Probes
  shows: The change of the members failed until the time was over.
  phrases: [the members could not be changed to make NODE a voter again]

# Verdicts, and words that assert nothing by themselves
- check: internal/record/evidence.Deciding
  shows: The result or the failure of the harness that decides the verdict is of that kind.
  phrases: ["The harness failed, so there is no verdict on the system",
    "The harness lost a host, so there is no verdict on the system",
    "The preload is incomplete, so the test did not begin",
    "Leaders are elected but do not last, so the system could not be tested",
    "The nodes answer but elect no leader, so the system could not be tested",
    "A node did not work, so the system could not be tested", in group, after a fault beyond Raft's assumptions,
    The faults did not take effect as planned, Too few operations succeeded for a verdict,
    "An observation may be a violation, or a habit of the system", The check, could not decide,
    which a correct system may not survive, "The harness failed: this run is no evidence about the system", The run is,
    and no checker gives a reason, No violation found, "No violation was found, but the check is incomplete"]
- check: internal/judge/story.steps
  shows: The interval of the step begins before the previous step.
  phrases: [That may have been before the previous step]
- check: reports.Advice
  shows: Advice only asks a question. ci/truth fails if a hint names the wrong layer too often.
  phrases: [Look at]
