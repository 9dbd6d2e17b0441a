package phases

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
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Groups describes the Raft groups of a system. The zero value is a single group.
type Groups struct {
	Count int
	Main  string                    // the group of the steps that name none
	Of    func(workloads.Op) string // returns the group of an operation; nil: that is unknown
	Keys  map[string]string         // a key of each group that holds keys, which no workload uses
	// OfKey returns the group that holds a key; nil: that is unknown.
	OfKey func(key string) string
}

// GroupsOf returns the groups of a system. placed is nil if it is unknown which group holds a key.
func GroupsOf(groups systems.Groups, placed *load.Placement) Groups {
	if placed == nil {
		return Groups{Count: len(groups.Names)}
	}
	return Groups{Count: len(groups.Names), Main: placed.Main, Of: placed.GroupOf, Keys: placed.Keys, OfKey: groups.Of}
}

// groupProber writes to every Raft group before the clients begin, and demands after healing that each still has that
// value and accepts another write. The workload cannot show that, because it leaves groups idle.
type groupProber struct {
	*Run
	written sync.Map // has the value of the first write, for the groups that have accepted it
}

var errMissingValue = errors.New("it answers that the key does not exist")

// writeToGroups makes the first writes. A group that does not accept its own is only asked for the second one.
func (r *Run) writeToGroups(ctx context.Context) *groupProber {
	g := &groupProber{Run: r}
	writers := g.startWriters(ctx, func(ctx context.Context, w *writer, group string, nodes []string) bool {
		var value int64
		err := w.offer(ctx, nodes, r.ReadyLimit, func(ctx context.Context, client systems.KV) error {
			value = r.marks.Unused(1)
			_, err := r.marks.Write(ctx, client, r.Groups.Keys[group], value)
			return err
		})
		if err == nil {
			g.written.Store(group, value)
		}
		return err == nil
	})
	g.await(ctx, writers, cmp.Or(r.ClientsWait, g.longest(r.ReadyLimit)))
	return g
}

// demandWrites makes the second writes, and records their results.
func (g *groupProber) demandWrites(ctx context.Context) {
	var undecided sync.Once
	writers := g.startWriters(ctx, func(ctx context.Context, w *writer, group string, nodes []string) bool {
		demand := histories.Event{Key: histories.WriteHealed, Group: group, Since: g.History.Elapsed()}
		var missing atomic.Bool // according to the last answer; a stale one is no loss, so the read is repeated
		err := w.demand(ctx, nodes, g.probeLimit(), func(ctx context.Context, client systems.KV) error {
			return g.readAndWrite(ctx, client, group, &missing)
		})
		if errors.Is(err, errUndecided) && ctx.Err() == nil {
			undecided.Do(func() { g.Note("it is unknown whether every group accepts writes: %s", shortText(err)) })
		}
		if err != nil && missing.Load() {
			demand.Key = histories.WriteKept
		}
		return g.recordProbe(demand, err)
	})
	defer writers.Stop()
	g.await(ctx, writers, g.longest(g.probeLimit()))
}

// readAndWrite reads the first value of a group, if it has accepted that, and writes the second one.
func (g *groupProber) readAndWrite(ctx context.Context, client systems.KV, group string, missing *atomic.Bool) error {
	key := g.Groups.Keys[group]
	if first, written := g.written.Load(group); written {
		found, _, err := g.marks.Find(ctx, client, key, first.(int64))
		if err != nil && !errors.Is(err, marks.ErrUnknown) {
			return err
		}
		missing.Store(err == nil && !found)
		if missing.Load() {
			return errMissingValue
		}
	}
	_, err := g.marks.Write(ctx, client, key, g.marks.Unused(1))
	return err
}

// startWriters calls do for the groups until one call returns false. do gets the nodes in an order that spreads the
// groups over them. Every group has its whole limit, so that it is not accused of the time that the others took.
func (g *groupProber) startWriters(
	ctx context.Context, do func(ctx context.Context, w *writer, group string, nodes []string) bool,
) *clock.Group {
	names := slices.SortedFunc(maps.Keys(g.Groups.Keys), histories.CompareGroups)
	var taken atomic.Int64
	writers := clock.NewGroup(ctx, g.Clock)
	for range min(g.GroupWriters, len(names)) {
		writers.Go(func(ctx context.Context) error {
			w := g.newWriter()
			defer w.open.Close()
			for ctx.Err() == nil {
				i := int(taken.Add(1)) - 1
				if i >= len(names) {
					break
				}
				if !do(ctx, w, names[i], g.nodesFrom(i)) {
					taken.Store(int64(len(names)))
				}
			}
			return nil
		})
	}
	return writers
}

// longest returns how long the writers can take for all groups if their clients honor their contexts.
func (g *groupProber) longest(limit time.Duration) time.Duration {
	return time.Duration(1+len(g.Groups.Keys)/g.GroupWriters) * g.longestDemand(limit)
}

func (g *groupProber) await(ctx context.Context, writers *clock.Group, limit time.Duration) {
	ctx, cancel := g.Clock.WithTimeout(ctx, limit)
	defer cancel()
	_, _ = writers.Await(ctx) // they return no error, and what they have not recorded is not judged
}

// demandLeaders demands a leader in each group to which nothing can be written, because no key of it is known.
func (r *Run) demandLeaders(ctx context.Context) {
	o := r.Observer
	since := r.History.Elapsed()
	end := r.Clock.Now() + r.probeLimit()
	for _, group := range o.groupNames() {
		if r.Groups.Keys[group] != "" {
			continue
		}
		leader, _ := o.Leaders.Leader(group)
		for leader == "" && r.Clock.Now() < end && clock.Sleep(ctx, r.Clock, probePause) {
			leader, _ = o.Leaders.Leader(group)
		}
		demand := histories.Event{Key: histories.GroupLed, Group: group, Since: since}
		switch {
		case leader != "":
			r.recordProbe(demand, nil)
		case ctx.Err() == nil && slices.Contains(o.groupNames(), group): // or it was deleted meanwhile
			r.recordProbe(demand, errors.New("no node reports that it leads"))
		}
	}
}
