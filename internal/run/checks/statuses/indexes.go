package statuses

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// Seen counts what some statuses have shown about their indexes.
type Seen struct {
	// Statuses counts the statuses that have both indexes.
	Statuses int
	// ahead and behind count the statuses whose last index is above or below their commit index.
	ahead, behind int

	// These two are copied from the traits of the cluster.
	isOwn, isSelfManaged bool
	// hasVoters is true if any voter was known at the time of a commit.
	hasVoters bool
}

func (s *Seen) add(status histories.Status) {
	if status.Last == 0 || status.Commit == 0 {
		return
	}
	s.Statuses++
	switch {
	case status.Last > status.Commit:
		s.ahead++
	case max(status.Last, status.Snapshot) < status.Commit:
		s.behind++
	}
}

// hasUncommitted reports whether the last index has counted entries that were not committed. The index of the last
// applied entry never does, except in a few statuses whose two indexes are from different times.
func (s *Seen) hasUncommitted() bool { return s.isOwn || s.ahead > s.behind }

// Healthy is a cluster without faults and without other clients.
type Healthy struct {
	Nodes []string
	Clock clock.Clock
	// Write returns when a write is acknowledged.
	Write func(context.Context) error
	// Status returns the status of a node, which is zero if there is no answer.
	Status func(ctx context.Context, node string) histories.Status
	// CatchUp is how long a node may still lag because of earlier faults.
	CatchUp time.Duration
}

const (
	// maxLag is the time after which all statuses must show a write.
	maxLag = ConfirmationTime / 2
	// timedWrites follow each other as soon as the statuses show them. A single one could come just before the rare
	// moment at which a node refreshes its indexes.
	timedWrites  = 3
	maxWrites    = 8
	pollsInWrite = 50
)

// These results of a test of the indexes refute nothing.
var (
	errUntested    = errors.New("the indexes could not be tested")
	errNeverAhead  = errors.New("`last` was never seen above `commit`, so it may leave out uncommitted entries")
	errMayBeDamage = errors.New("no status had `commit` above `last` until the violation, which may have caused that")
)

// errBeyondLog is the error of [CheckIndexes] for a node whose commit index exceeds its last index.
var errBeyondLog = errors.New("`commit` was above `last`")

// CheckIndexes returns nil if the last index and the commit index of a cluster mean what a [watcher] takes them for,
// and are recent. seen has the earlier statuses of the cluster.
func CheckIndexes(ctx context.Context, c Healthy, seen Seen) error {
	limit := max(c.CatchUp, maxLag)
	following, err := c.showWrite(ctx, &seen, limit)
	if err != nil || seen.isOwn {
		return err
	}
	c.Nodes = following
	for range timedWrites {
		prompt, err := c.showWrite(ctx, &seen, maxLag)
		if err != nil {
			return err
		}
		if len(prompt) < len(c.Nodes) {
			return fmt.Errorf("%s after a write, only the statuses of %s showed it", maxLag, lists.And(prompt))
		}
	}
	for writes := 0; writes < maxWrites && !seen.hasUncommitted(); writes++ {
		if err := c.pollDuringWrite(ctx, &seen); err != nil {
			return err
		}
	}
	if !seen.hasUncommitted() {
		return errNeverAhead
	}
	return nil
}

func (c Healthy) statuses(ctx context.Context) []histories.Status {
	return lists.Map(c.Nodes, func(node string) histories.Status { return c.Status(ctx, node) })
}

// pollDuringWrite asks as often as it can, because an entry may stay uncommitted for less than a millisecond.
func (c Healthy) pollDuringWrite(ctx context.Context, seen *Seen) error {
	polling := clock.Start(ctx, c.Clock, func(ctx context.Context) error {
		for i := 0; i < pollsInWrite && ctx.Err() == nil; i++ {
			for _, status := range c.statuses(ctx) {
				seen.add(status)
			}
			clock.Sleep(ctx, c.Clock, time.Duration(i)*100*time.Microsecond)
		}
		return nil
	})
	err := c.Write(ctx)
	polling.Stop()
	// This wait ends, because each request for a status has a timeout.
	_, _ = polling.Await(context.WithoutCancel(ctx))
	if err != nil {
		return fmt.Errorf("%w, because no write succeeded: %w", errUntested, err)
	}
	return nil
}

// showWrite writes, and returns the nodes whose statuses show that within a limit. It is an error if these are too few.
func (c Healthy) showWrite(ctx context.Context, seen *Seen, limit time.Duration) (having []string, err error) {
	var before uint64
	for _, status := range c.statuses(ctx) {
		before = max(before, status.Commit)
	}
	if err := c.pollDuringWrite(ctx, seen); err != nil {
		return nil, err
	}
	end := c.Clock.Now() + limit
	for {
		isLast := c.Clock.Now() >= end
		statuses := c.statuses(ctx)
		having, err = c.agree(statuses, before)
		if len(having) == len(c.Nodes) {
			return having, nil
		}
		if !isLast && clock.Sleep(ctx, c.Clock, usualLag) {
			continue
		}
		switch {
		case err == nil:
			return having, nil
		case slices.ContainsFunc(statuses, func(s histories.Status) bool { return s == histories.Status{} }):
			return nil, fmt.Errorf("%w, because a node reported no status", errUntested)
		}
		return nil, fmt.Errorf("%s after a write, %w", limit, err)
	}
}

// agree returns the nodes that have an entry after an earlier commit. It fails unless the statuses show an idle
// cluster.
func (c Healthy) agree(statuses []histories.Status, before uint64) (having []string, err error) {
	var commit uint64
	for i, s := range statuses {
		end := max(s.Last, s.Snapshot)
		if s.Last > 0 && end < s.Commit {
			return nil, fmt.Errorf("%w: %s reported `commit` %d, but only `last` %d", errBeyondLog, c.Nodes[i], s.Commit, s.Last)
		}
		if end > before {
			having = append(having, c.Nodes[i])
		}
		commit = max(commit, s.Commit)
	}
	switch {
	case commit <= before:
		return nil, fmt.Errorf("no node reported a `commit` above %d", before)
	case 2*len(having) <= len(statuses):
		return nil, fmt.Errorf("only %d of %d nodes reported a `last` above %d", len(having), len(statuses), before)
	case !slices.ContainsFunc(statuses, func(s histories.Status) bool { return s.Last == commit }):
		return nil, fmt.Errorf("`last` was still above the `commit` %d on every node that had reached it", commit)
	}
	return having, nil
}
