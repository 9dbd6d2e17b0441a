package probe

import (
	"context"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// ExcuseIdleLag returns the error for a follower that has not applied what the other nodes have, while nobody writes.
//
// Raft does not demand that an idle follower learns of a commit, because the leader may report it with the next entry.
// So the lag is an [Undecided] error if the follower has all committed entries, and only its commit index is behind. It
// stays a violation if the follower lacks an entry, or has not applied one that it knows to be committed. Statuses
// without these indexes leave a guess.
func (p Progress) ExcuseIdleLag(ctx context.Context, node string, lag error) error {
	const subject = "an idle follower has not learnt of the last commit"
	detail := node + ": " + lag.Error()
	var own histories.Status
	var commit uint64
	var showsLog bool
	if p.env.Statuses.Ask != nil {
		own = p.env.Statuses.Current(ctx, node)
		for _, other := range Except(p.env.Nodes, node) {
			status := p.env.Statuses.Current(ctx, other)
			commit = max(commit, status.Commit)
			showsLog = showsLog || status.Last > 0
		}
	}
	switch {
	case commit > 0 && own.Commit >= commit:
		return lag
	case commit == 0 || !own.Up || !showsLog:
		guess := grounds.ByGuess("idle-lag", "add `last` and `commit` to `status`, which show whether it lacks an entry")
		return Undecided(guess, "a follower stays behind while nobody writes", detail)
	case max(own.Last, own.Snapshot) >= commit:
		return Undecided(grounds.ByFact("idle-follower"), subject, detail)
	}
	return lag
}
