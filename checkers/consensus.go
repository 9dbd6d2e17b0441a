package checkers

import "github.com/capsize-raft/capsize/checkers/internal/consensus"

// Agreement checks that the nodes have the same state after everything is healed: content, log, members, or other parts
// that the system reports. State machine safety (Raft paper, figure 3) requires that two nodes which have applied the
// same entries have the same state, even if clients never observe a difference.
type Agreement = consensus.Agreement

// Leaders checks election safety: at most one leader in a term (Raft paper, figure 3). Its sources are the nodes'
// traces, their polled status, and their logs.
type Leaders = consensus.Leaders

// Votes checks in the nodes' logs that a node votes for at most one candidate in a term (Raft paper, section 5.2).
type Votes = consensus.Votes

// AppliedEntries checks state machine safety in the nodes' logs: all nodes apply the same entry at an index, also after
// a restart (Raft paper, figure 3).
type AppliedEntries = consensus.AppliedEntries
