package checks

// This file has the fault that deletes a Raft group and creates it again, and demands that the new group has
// exactly the values that were written to it.
//
// It catches files of the old group that come back to life, and a deletion that is replayed and so hits the new group.
// A deletion without an answer may still take effect, so after one the group must not be accused of losing values. No
// workload uses this group, because a history cannot express that all keys of a group vanish.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/checks/replicas"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

var (
	groupEmptied = demands.Demand{
		Key: histories.GroupEmptied, Checker: demands.Membership, Class: demands.Safety,
		Met:   "a deletion left no value behind",
		Unmet: "a value from before the deletion is still there",
	}
	recreatedKept = demands.Demand{
		Key: histories.RecreatedKept, Checker: demands.Membership, Class: demands.Safety,
		Met:   "the writes after a deletion were kept",
		Unmet: "a write from after the deletion was lost",
	}
	recreatedServes = demands.Demand{
		Key: histories.RecreatedServes, Checker: demands.Membership, Class: demands.Liveness,
		Unmet:   "no read was answered after healing",
		Excuses: demands.NeedsEveryNode,
	}
)

// Recreate performs the fault, one step at a time.
type Recreate struct {
	replicas.Operator

	// keys counts the keys that were used so far. Each write has its own key.
	keys int64
	// kept holds the values that were written since the group was last created.
	kept []probe.Value
	// deleted holds values of earlier incarnations of the group, with the newest first.
	deleted []probe.Value

	exists bool
	// isUnsure is true if a deletion got no answer.
	isUnsure bool
}

const (
	// scratchWrites is the number of writes after a creation, and again before a deletion.
	scratchWrites = 8
	// recentValues is the number of deleted values that are read before each deletion. The healed cluster is asked for
	// all of them.
	recentValues = 8 * scratchWrites
	// glanceTimeouts is how long the reads before a deletion may take, in timeouts of a request.
	glanceTimeouts = 4
)

// Procedure returns the procedure of the fault recreate-group.
func (c *Recreate) Procedure() schedule.Procedure {
	return schedule.Procedure{Inject: c.delete, Heal: c.create, Limit: c.StepLimit()}
}

// delete fills the group and deletes it.
func (c *Recreate) delete(ctx context.Context, step schedule.Planned) ([]string, error) {
	nodes := c.TargetsFirst(step)
	// The deletion would remove any wrong value, so look for one first. Under faults the group need not answer, and a
	// stale read may return anything.
	if c.exists && c.ReadsAreLatest() {
		glancing, cancel := c.Timeouts.WithLimit(ctx, glanceTimeouts*c.AnswerTimeout)
		_ = c.verify(glancing, nodes, c.deleted[:min(len(c.deleted), recentValues)], c.AnswerTimeout)
		cancel()
	}
	// These values are not read before the deletion, because a read would take them out of a queue.
	written, err := c.fill(ctx, nodes)
	if err != nil {
		return nil, err
	}
	c.exists = false
	c.kept = nil
	wasOpen, err := c.callAny(ctx, c.Can.GroupChanges.Delete, nodes)
	c.isUnsure = c.isUnsure || wasOpen
	if err != nil {
		return nil, fmt.Errorf("delete the group %s: %w", c.Can.GroupChanges.Scratch, err)
	}
	// After an unanswered request, a success may only mean that one node no longer knows the group.
	if !wasOpen {
		for _, value := range written {
			value.IsDeleted = true
			c.deleted = slices.Insert(c.deleted, 0, value)
		}
	}
	return []string{"the group " + c.Can.GroupChanges.Scratch + " has accepted writes, and then its deletion"}, nil
}

// create creates the group again.
func (c *Recreate) create(ctx context.Context, step schedule.Planned) ([]string, error) {
	nodes := c.TargetsFirst(step)
	written, err := c.fill(ctx, nodes)
	if err != nil {
		return nil, &faultspec.StallError{Err: err}
	}
	c.kept = append(c.kept, written...)
	return []string{"the group " + c.Can.GroupChanges.Scratch + " was created, and accepts writes"}, nil
}

// callAny asks one node after the other until one succeeds. It reports whether a request may still take effect.
func (c *Recreate) callAny(ctx context.Context, call systems.GroupCall, nodes []string) (wasOpen bool, err error) {
	tries := 0
	err = c.Retry(ctx, func() error {
		request := systems.GroupRequest{Group: c.Can.GroupChanges.Scratch, Node: nodes[tries%len(nodes)]}
		tries++
		isOpen, err := c.Call(ctx, call, request)
		wasOpen = wasOpen || isOpen
		return err
	})
	return wasOpen, err
}

// fill creates the group unless it is known to exist, and returns the values that it has then accepted. A write
// is never repeated, because its first request could arrive in the next incarnation.
func (c *Recreate) fill(ctx context.Context, nodes []string) (written []probe.Value, err error) {
	sender := c.Requests.NewClient()
	defer sender.Close()
	err = c.Retry(ctx, func() error {
		if !c.exists || c.isUnsure {
			if _, err := c.callAny(ctx, c.Can.GroupChanges.Create, nodes); err != nil {
				return err
			}
			c.exists = true
		}
		for len(written) < scratchWrites {
			c.keys++
			value := probe.Value{Key: fmt.Sprint(systems.ScratchPrefix, c.keys), Number: c.keys}
			if err := sender.Ask(ctx, nodes[0], c.Requests.Store(value)); err != nil {
				nodes = slices.Concat(nodes[1:], nodes[:1])
				return err
			}
			written = append(written, value)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("create the group %s and write to it: %w", c.Can.GroupChanges.Scratch, err)
	}
	return written, nil
}

// AfterHealing reads the group through every node of the healed cluster.
func (c *Recreate) AfterHealing(ctx context.Context) {
	for i := 0; i < len(c.Nodes) && c.exists; i++ {
		of := probe.Subject{Group: c.Can.GroupChanges.Scratch, Since: c.History.Elapsed()}
		err := c.verify(ctx, c.NodesFrom(i), c.deleted, c.DemandLimit())
		if err == nil {
			continue
		}
		if !probe.IsWrong(err) && !c.isUnsure {
			c.Demands.Record(recreatedServes, of, err)
		}
		return
	}
}

// verify reads both some deleted values and the current ones, and records what the answers show.
func (c *Recreate) verify(ctx context.Context, nodes []string, deleted []probe.Value, limit time.Duration) error {
	check := func(demand demands.Demand, values []probe.Value) error {
		of := probe.Subject{Node: nodes[0], Group: c.Can.GroupChanges.Scratch, Since: c.History.Elapsed()}
		right, err := c.Requests.ReadBack(ctx, nodes, slices.Values(values), limit)
		if probe.IsWrong(err) || err == nil && right > 0 {
			c.Demands.Record(demand, of, err)
		}
		return err
	}
	err := check(groupEmptied, deleted)
	if err != nil || c.isUnsure {
		return err
	}
	return check(recreatedKept, c.kept)
}
