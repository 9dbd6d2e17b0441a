package harness

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/harness/clients"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/systems"
)

// groupProber writes to every Raft group before the clients begin, and demands after healing that each still has that
// value and accepts another write. The workload cannot show that, because it leaves groups idle.
type groupProber struct {
	*deployment
	keys    map[string]string // by the name of the group
	written sync.Map          // has the groups that have accepted the first write
}

// groupWriters is the number of groups that are asked at the same time.
const groupWriters = 16

var errMissingValue = errors.New("it answers that the key does not exist")

// prepareGroups makes the first writes. A group that does not accept its own is only asked for the second one.
func (r *run) prepareGroups(ctx context.Context, d *deployment) *groupProber {
	groups, _ := r.plan.groups()
	g := &groupProber{deployment: d, keys: groups.Keys()}
	r.update(func(f *Facts) { f.Groups = max(f.Groups, len(groups.Names)) })
	g.each(ctx, r.plan.ReadyLimit, func(group string, ask func(attempt) error) bool {
		err := ask(func(ctx context.Context, client systems.KV) error {
			_, err := client.Put(ctx, g.keys[group], 1)
			return err
		})
		if err == nil {
			g.written.Store(group, true)
		}
		return err == nil
	})
	return g
}

// demand makes the second writes, and records their results.
func (g *groupProber) demand(ctx context.Context, limit time.Duration) {
	var undecided sync.Once
	g.each(ctx, limit, func(group string, ask func(attempt) error) bool {
		since, key := g.run.recorder.Elapsed(), g.keys[group]
		_, written := g.written.Load(group)
		var missing atomic.Bool // according to the last answer; a stale one is no loss, so the read is repeated
		err := ask(func(ctx context.Context, client systems.KV) error {
			if written {
				reply, err := client.Get(ctx, key)
				if err != nil {
					return err
				}
				if missing.Store(reply.Value.IsNil()); reply.Value.IsNil() {
					return errMissingValue
				}
			}
			_, err := client.Put(ctx, key, 1)
			return err
		})
		if errors.Is(err, errUndecided) && ctx.Err() == nil {
			undecided.Do(func() { g.run.note("it is unknown whether every group accepts writes: %s", shortText(err)) })
		}
		if err != nil && missing.Load() {
			return g.recordGroupProbe(histories.WriteKept, "", group, since, err)
		}
		return g.recordGroupProbe(histories.WriteHealed, "", group, since, err)
	})
}

// each calls do for the groups until one call returns false. do also gets a function that repeats an attempt until it
// succeeds. Every group has the whole limit for that, so that it is not accused of the time that the others took.
func (g *groupProber) each(ctx context.Context, limit time.Duration, do func(string, func(attempt) error) bool) {
	names, nodes := slices.SortedFunc(maps.Keys(g.keys), histories.CompareGroups), g.cluster.Nodes()
	var next atomic.Int64
	var writers sync.WaitGroup
	for writer := range min(groupWriters, len(names)) {
		writers.Go(func() {
			open := &clients.Clients{System: g.system, Cluster: g.cluster}
			defer open.Close()
			ask := func(try attempt) error { // most groups answer at once, which needs no new connections
				quick, cancel := context.WithTimeout(ctx, firstAnswerLimit)
				defer cancel()
				_, _, err := open.Ask(quick, nodes, nodes[writer%len(nodes)], false, func(client systems.KV) error {
					return try(quick, client)
				})
				switch {
				case err == nil:
					return nil
				case errors.Is(err, errors.ErrUnsupported):
					return errUndecided
				}
				open.Close() // a late answer must not be taken for that of the next group
				return g.write(ctx, nodes, limit, try)
			}
			for i := int(next.Add(1)); i <= len(names) && ctx.Err() == nil; i = int(next.Add(1)) {
				if !do(names[i-1], ask) {
					next.Store(int64(len(names)))
				}
			}
		})
	}
	_, _ = await(ctx, begin(func() error { writers.Wait(); return nil })) // a client may ignore its context
}

// demandLeaders demands a leader in each group to which nothing can be written, because no key of it is known.
func (g *groupProber) demandLeaders(ctx context.Context, o *observer, limit time.Duration) {
	since, end := g.run.recorder.Elapsed(), time.Now().Add(limit)
	for _, group := range o.groupNames() {
		if g.keys[group] != "" {
			continue
		}
		leader, _ := o.leaders.Leader(group)
		for leader == "" && time.Now().Before(end) && control.Sleep(ctx, probePause) {
			leader, _ = o.leaders.Leader(group)
		}
		switch {
		case leader != "":
			g.recordGroupProbe(histories.GroupLed, "", group, since, nil)
		case ctx.Err() == nil && slices.Contains(o.groupNames(), group): // or it was deleted meanwhile
			g.recordGroupProbe(histories.GroupLed, "", group, since, errors.New("no node reports that it leads"))
		}
	}
}
