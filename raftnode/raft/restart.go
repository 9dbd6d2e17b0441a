package raft

// A crash can separate the snapshot and the entries of a Ready from its HardState. The node has then acknowledged
// nothing of that Ready, but its log proves more than its HardState says, and safety depends on both.

// recoverHardState raises the commit index of the log to what its entries prove, and returns the stored HardState
// with the term that they prove.
func recoverHardState(hard HardState, conf ConfState, log *raftLog, c *Config) HardState {
	// In an older term the node would acknowledge its commit index to a deposed leader, which has other entries
	// there. It has not voted in the newer term, because a vote is sent only after its HardState is durable.
	if term := log.lastTerm(); term > hard.Term {
		hard.Term = term
		hard.Vote = None
	}
	// The entries of Bootstrap are one change together. If only some of them are stored, the first ones would make a
	// smaller cluster, which could elect a leader of its own.
	hasOnlyBootstrap := len(conf.Voters) == 0 && log.lastTerm() <= 1
	if !hasOnlyBootstrap && !c.DisableConfChangeValidation {
		log.commitTo(log.lastButOneConfChange())
	}
	return hard
}

// lastButOneConfChange returns the index of the last but one membership change after the commit index, or 0.
//
// That entry is committed, because a leader appends a change only after it has applied the previous one. A node that
// did not know this would campaign in a configuration that is two changes old. For example, 1, 2 and 3 add 4 and then
// 5. Node 2 stores both entries without the commit index, and is elected by 2 and 3, while 1, 4 and 5 commit other
// entries. Entering and leaving a joint configuration are two such changes too.
func (l *raftLog) lastButOneConfChange() uint64 {
	var previous, last uint64
	for index := range l.confChanges(l.committed+1, l.lastIndex()+1) {
		previous = last
		last = index
	}
	return previous
}
