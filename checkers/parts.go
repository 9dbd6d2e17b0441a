package checkers

import (
	"cmp"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// raftPart is the part of an implementation that keeps a rule of Raft, with the title for a violation of that rule.
type raftPart struct {
	title, lookAt string
	layers        []string
}

func titled(title, lookAt string, layers ...string) raftPart { return raftPart{title, lookAt, layers} }

var partsByInvariant = map[invariants.Invariant]raftPart{
	invariants.ElectionSafety: titled("Second leader of a term",
		"how votes are granted, stored and counted", "consensus"),
	invariants.OneVote: titled("Two votes in one term",
		"where a node stores, restores and clears its vote", "consensus", "storage"),
	invariants.VoteQuorum: titled("Election won without a quorum",
		"which answers a candidate counts as votes, and how many", "consensus"),
	invariants.UpToDateVotes: titled("Vote for an outdated log",
		"how a voter compares the candidate's log with its own", "consensus"),
	invariants.TermMonotone: titled("Term went back",
		"how the term is stored, and restored at a start", "storage", "consensus"),
	invariants.LogMatching: titled("Log mismatch",
		"how entries are compared, replaced, and restored at a start"),
	invariants.LeaderAppendOnly: titled("Leader rewrote its log",
		"what lets a leader truncate its log", "log"),
	invariants.CommitSafety: titled("Committed log changed",
		"how a node advances its commit index, and what it keeps", "log", "snapshot"),
	invariants.CommitRule: titled("Entry committed too early",
		"which acknowledgements and terms a leader counts for a commit", "log"),
	invariants.LeaderCompleteness: titled("Leader lacks a committed entry",
		"how voters compare logs, and the rule for a commit", "consensus", "log"),
	invariants.StateMachine: titled("State machine diverged",
		"what a snapshot replaces, and what is applied", "log", "snapshot"),
	invariants.Durability: titled("Durable state lost",
		"what is synced before it counts as durable, and what a start reads", "storage"),
	invariants.PersistBeforeSend: titled("Message sent before its state was durable",
		"whether a message waits for the write that it reports", "consensus", "storage"),
	invariants.Snapshots: titled("Unsafe snapshot",
		"what a snapshot contains, and when one is taken or installed", "snapshot"),
	invariants.Membership: titled("Membership rule broken",
		"when a configuration takes effect, and what its members may do", "membership"),
	invariants.LinearizableReads: titled("Unsafe read",
		"how the index of a read is chosen and confirmed, and when it is served", "reads"),
	invariants.ReplicationView: titled("Wrong match index",
		"which answers change the leader's match index of a follower", "log"),
}

// titleOf returns the title of a violation. A commit index that falls, or that lies beyond the log, does not show that
// the log has changed. Neither do the commits of two nodes that differ.
func titleOf(v invariants.Violation) string {
	isLoneCommit := len(v.Events) == 1 && v.Events[0].Kind == invariants.Commit
	if v.Invariant == invariants.CommitSafety && (isLoneCommit || v.Commit > 0) {
		return "Wrong commit index"
	}
	if v.Invariant == invariants.CommitSafety && len(v.Events) > 1 && v.Events[0].Node != v.Events[1].Node {
		return "Conflicting commit"
	}
	return cmp.Or(partsByInvariant[v.Invariant].title, v.Name)
}

// These are the names of the checkers that the findings or the excuses treat in a special way.
const (
	InvariantsName     = "raft-invariants"
	FsyncsName         = "fsyncs"
	VotesName          = "one-vote-a-term"
	AppliedEntriesName = "state-machine-safety"
)

// partsByChecker has the checkers whose saved findings lack LookAt in the runs of earlier releases. A new checker sets
// that field itself.
var partsByChecker = map[string]raftPart{
	FsyncsName: {lookAt: "what is synced before a write counts as durable", layers: []string{"storage"}},
	VotesName:  {lookAt: partsByInvariant[invariants.OneVote].lookAt, layers: []string{"consensus", "storage"}},

	AppliedEntriesName: {lookAt: "which entries a node commits, keeps and applies"},
}
