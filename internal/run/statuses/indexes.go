package statuses

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// Seen counts what some statuses have shown about their indexes.
type Seen struct {
	Statuses int // that have both indexes
	// ahead counts those whose last index is above their commit index, and behind those in which it is below.
	ahead, behind int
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
func (s *Seen) hasUncommitted() bool { return s.ahead > s.behind }

// Healthy is a cluster without faults and without other clients.
type Healthy struct {
	Nodes []string
	Clock clock.Clock
	Write func(context.Context) error // returns when a write is acknowledged
	// Status returns the status of a node, which is zero if there is no answer.
	Status func(ctx context.Context, node string) histories.Status
}

const (
	maxLag       = ConfirmationTime / 2 // after which all statuses must show a write
	maxWrites    = 8
	pollsInWrite = 50
)

// CheckIndexes returns nil if the last index and the commit index of a cluster mean what a [Watcher] takes them for.
// seen has the earlier statuses of the cluster.
func CheckIndexes(ctx context.Context, c Healthy, seen Seen) error {
	var before uint64
	for _, status := range c.statuses(ctx) {
		before = max(before, status.Commit)
	}
	for writes := 0; writes == 0 || writes < maxWrites && !seen.hasUncommitted(); writes++ {
		if err := c.pollDuringWrite(ctx, &seen); err != nil {
			return fmt.Errorf("no write succeeded: %w", err)
		}
	}
	if err := c.awaitAgreement(ctx, before); err != nil {
		return err
	}
	if !seen.hasUncommitted() {
		return errors.New("`last` was never seen above `commit`, so it may leave out the entries that are not committed")
	}
	return nil
}

func (c Healthy) statuses(ctx context.Context) []histories.Status {
	statuses := make([]histories.Status, len(c.Nodes))
	for i, node := range c.Nodes {
		statuses[i] = c.Status(ctx, node)
	}
	return statuses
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
	_, _ = polling.Await(context.WithoutCancel(ctx)) // it has no error, and each status has a timeout
	return err
}

// awaitAgreement waits until the statuses show a commit index above an earlier one, as they should in an idle cluster.
func (c Healthy) awaitAgreement(ctx context.Context, before uint64) error {
	end := c.Clock.Now() + maxLag
	for {
		isLast := c.Clock.Now() >= end
		err := c.agree(c.statuses(ctx), before)
		if err == nil {
			return nil
		}
		if isLast || !clock.Sleep(ctx, c.Clock, usualLag) {
			return fmt.Errorf("%s after a write, %w", maxLag, err)
		}
	}
}

func (c Healthy) agree(statuses []histories.Status, before uint64) error {
	var commit uint64
	for i, s := range statuses {
		if s.Last > 0 && s.Last < s.Commit {
			return fmt.Errorf("%s reported `commit` %d, but only `last` %d", c.Nodes[i], s.Commit, s.Last)
		}
		commit = max(commit, s.Commit)
	}
	if commit <= before {
		return fmt.Errorf("no node reported a `commit` above %d", before)
	}
	having, equal := 0, 0
	for _, s := range statuses {
		if s.Last >= commit {
			having++
		}
		if s.Last == commit {
			equal++
		}
	}
	switch {
	case 2*having <= len(statuses):
		return fmt.Errorf("only %d of %d nodes reported a `last` of at least the `commit` %d", having, len(statuses), commit)
	case equal == 0:
		return fmt.Errorf("`last` was still above the `commit` %d on every node that had reached it", commit)
	}
	return nil
}
