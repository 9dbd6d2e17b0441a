package checks

// This file writes to every Raft group before the clients begin, and demands after healing that each group still
// has that value and accepts another write.
//
// The workload leaves most groups idle, so it would miss a group that has lost its data or never elects a leader again.
// The check must not accuse a group that sleeps until it gets a request, or take a stale answer for a loss.

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/systems"
)

var (
	writeKept = demands.Demand{
		Key: histories.WriteKept, Checker: demands.Writes, Class: demands.Safety,
		Unmet: "a write from before the faults was lost",
	}
	groupLed = demands.Demand{
		Key: histories.GroupLed, Checker: demands.Writes, Class: demands.Liveness,
		Met:     "a leader was found",
		Unmet:   "no leader was found after healing",
		Excuses: demands.NeedsEveryNode | demands.SendsNoRequest,
	}
)

// Groups makes the demands on the groups.
type Groups struct {
	*probe.Env
	// written holds the value of the first write for each group that has accepted it.
	written sync.Map
}

var errMissingValue = errors.New("it answers that the key does not exist")

// Prepare makes the first writes. If a group does not accept its first write, only the second one is demanded of it.
func (c *Groups) Prepare(ctx context.Context) {
	writers := c.startWriters(ctx, func(ctx context.Context, sender *probe.Client, group string, nodes []string) bool {
		var value int64
		err := sender.Offer(ctx, nodes, c.ReadyLimit, func(ctx context.Context, client systems.KV) error {
			value = c.Marks.Unused(1)
			_, err := c.Marks.Write(ctx, client, c.Groups.Keys[group], value)
			return err
		})
		if err == nil {
			c.written.Store(group, value)
		}
		return err == nil
	})
	writers.AwaitWithin(ctx, cmp.Or(c.ClientsWait, c.longest(c.ReadyLimit)))
}

// DemandWrites makes the second writes, and records their results.
func (c *Groups) DemandWrites(ctx context.Context) {
	var undecided sync.Once
	writers := c.startWriters(ctx, func(ctx context.Context, sender *probe.Client, group string, nodes []string) bool {
		of := probe.Subject{Group: group, Since: c.History.Elapsed()}
		// Only the last answer decides whether the value is lost, because an earlier one may have been stale.
		var missing, wasMissing atomic.Bool
		err := sender.Demand(ctx, nodes, c.DemandLimit(), func(ctx context.Context, client systems.KV) error {
			err := c.readAndWrite(ctx, client, group, &missing)
			wasMissing.CompareAndSwap(false, errors.Is(err, errMissingValue))
			return err
		})
		if errors.Is(err, probe.ErrUndecided) && ctx.Err() == nil {
			undecided.Do(func() { c.LeaveUnchecked("it is unknown whether every group accepts writes: %v", err) })
		}
		if err == nil && wasMissing.Load() {
			c.SetAsideStaleRead("a node answered without the value that group " + group + " had accepted before the faults")
		}
		if err != nil && missing.Load() {
			return c.Demands.Record(writeKept, of, err)
		}
		return c.Demands.Record(probe.WriteHealed, of, err)
	})
	defer writers.Stop()
	writers.AwaitWithin(ctx, c.longest(c.DemandLimit()))
}

// readAndWrite reads the first value of a group, if it has accepted that, and writes the second one.
func (c *Groups) readAndWrite(ctx context.Context, client systems.KV, group string, missing *atomic.Bool) error {
	key := c.Groups.Keys[group]
	if first, written := c.written.Load(group); written {
		found, _, err := c.Marks.Find(ctx, client, key, first.(int64))
		if err != nil && !errors.Is(err, marks.ErrUnknown) {
			return err
		}
		missing.Store(err == nil && !found)
		if missing.Load() {
			return errMissingValue
		}
	}
	return c.Requests.WriteTo(key, 1)(ctx, client)
}

// startWriters calls do for the groups until one call returns false. do gets the nodes in an order that spreads the
// groups over them. Every group has its whole limit, so that it is not accused of the time that the others took.
func (c *Groups) startWriters(
	ctx context.Context, do func(ctx context.Context, sender *probe.Client, group string, nodes []string) bool,
) *clock.Group {
	names := slices.SortedFunc(maps.Keys(c.Groups.Keys), histories.CompareGroups)
	var taken atomic.Int64
	writers := min(c.GroupWriters, len(names))
	return c.Requests.StartClients(ctx, writers, func(ctx context.Context, _ int, sender *probe.Client) error {
		for i := int(taken.Add(1)) - 1; i < len(names) && ctx.Err() == nil; i = int(taken.Add(1)) - 1 {
			if !do(ctx, sender, names[i], c.NodesFrom(i)) {
				taken.Store(int64(len(names)))
			}
		}
		return nil
	})
}

// longest returns how long the writers can take for all groups if their clients honor their contexts.
func (c *Groups) longest(limit time.Duration) time.Duration {
	return time.Duration(1+len(c.Groups.Keys)/c.GroupWriters) * c.Timeouts.LongestDemand(limit)
}

// DemandLeaders demands a leader in each group to which nothing can be written, because no key of it is known.
func (c *Groups) DemandLeaders(ctx context.Context) {
	o := c.Observer
	since := c.History.Elapsed()
	end := c.Clock.Now() + c.DemandLimit()
	for _, group := range o.GroupNames() {
		if c.Groups.Keys[group] != "" {
			continue
		}
		isLed := c.WaitUntil(ctx, end-c.Clock.Now(), func() bool {
			leader, _ := o.Leaders.Leader(group)
			return leader != ""
		})
		of := probe.Subject{Group: group, Since: since}
		switch {
		case isLed:
			c.Demands.Record(groupLed, of, nil)
		case ctx.Err() == nil && slices.Contains(o.GroupNames(), group):
			// The group still exists, so it was not just deleted during the wait.
			c.Demands.Record(groupLed, of, errors.New("no node reports that it leads"))
		}
	}
}
