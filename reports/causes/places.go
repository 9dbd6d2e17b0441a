package causes

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers/invariants"
)

// places are the parts of an implementation that keep each invariant.
var places = map[invariants.Invariant]string{
	invariants.ElectionSafety:     "how votes are granted, stored and counted",
	invariants.OneVote:            "where a node stores, restores and clears its vote",
	invariants.VoteQuorum:         "which answers a candidate counts as votes, and how many it needs",
	invariants.UpToDateVotes:      "how a voter compares the candidate's log with its own",
	invariants.TermMonotone:       "how the term is stored, and restored at a start",
	invariants.LogMatching:        "how a follower checks the previous entry, and replaces conflicting ones",
	invariants.LeaderAppendOnly:   "what lets a leader truncate its log",
	invariants.CommitSafety:       "how a node advances its commit index, and which entries it truncates",
	invariants.CommitRule:         "which acknowledgements, and entries of which term, a leader counts for a commit",
	invariants.LeaderCompleteness: "the comparison of logs in an election, and the leader's rule for a commit",
	invariants.StateMachine:       "what a snapshot replaces, and whether entries are applied in order and alike",
	invariants.Durability:         "what is synced before a write counts as durable, and what a start reads",
	invariants.PersistBeforeSend:  "whether a message waits for the write to the disk that it reports",
	invariants.Snapshots:          "what a snapshot contains, and when one is taken or installed",
	invariants.Membership:         "when a configuration takes effect, and what its members may do",
	invariants.LinearizableReads:  "how a leader chooses and confirms the index of a read, and when a node serves it",
	invariants.ReplicationView:    "which answers change the leader's match index of a follower",
}

func placeOf(v invariants.Violation) string {
	if v.Invariant == invariants.Membership && len(v.Events) > 0 && v.Events[0].Kind == invariants.Boot {
		return places[invariants.Durability]
	}
	restarted := slices.ContainsFunc(v.Events, func(e invariants.Event) bool { return e.Incarnation > 1 })
	if v.Invariant == invariants.StateMachine && restarted {
		return "what a start restores, since a node had restarted; then " + places[v.Invariant]
	}
	return places[v.Invariant]
}
