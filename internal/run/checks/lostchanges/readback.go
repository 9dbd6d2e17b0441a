package lostchanges

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// glimpse is what one node has answered to the read of one register.
type glimpse struct {
	isAsked, isShown bool
	// missedAt is the time at which the node has clearly answered without the value, or 0.
	missedAt time.Duration
}

// readBack reads every value at each node that has caught up, for as long as those nodes answer.
func (a *audit) readBack(ctx context.Context) {
	if a.writeNewest(ctx) {
		// The history needs a value that can be missed.
		a.recordWrite(ctx)
	}
	readers, _ := a.readers(ctx)
	if len(readers) == 0 {
		readers = []string{a.client.server}
	}
	records := a.worthReading()
	clients := a.ClientsFor(len(records), len(readers))
	byNode := clock.Map(ctx, a.Clock, readers, func(ctx context.Context, node string) []glimpse {
		return a.readAt(ctx, node, records, clients)
	})
	unread := 0
	for i, r := range records {
		glimpses := lists.Map(byNode, func(all []glimpse) glimpse { return all[i] })
		if !lists.All(glimpses, func(g glimpse) bool { return g.isAsked }) {
			unread++
		}
		a.sortIn(r, lists.Filter(glimpses, func(g glimpse) bool { return g.isAsked }))
	}
	if unread > 0 {
		a.record(pairs.Incomplete, "%d of %d values of the change %s were not read back from every node, because the run "+
			"ended, or a node answered no read within --recovery-limit", unread, len(records), a.pair.Change.Name)
	}
	slices.SortFunc(a.missing, func(x, y *loss) int { return cmp.Compare(y.Began(), x.Began()) })
	a.hasOldest = len(a.missing) > 0 && lists.All(a.pair.oldest, func(n pairs.Number) bool {
		// A node that has not caught up may still have values that the others have dropped.
		with, without := a.readersAmong(ctx, readers, n)
		return len(with) > 0 && len(without) == 0
	})
}

// sortIn adds a register that must have its value to the shown or to the missing ones.
func (a *audit) sortIn(r pairs.Record, glimpses []glimpse) {
	l := &loss{Record: r, state: a.Registers.of(r.Number)}
	isMissing := l.state.isMissedAtEnd()
	for _, g := range glimpses {
		isMissing = isMissing || !g.isShown
		if g.missedAt > 0 && (l.missedAt == 0 || g.missedAt < l.missedAt) {
			l.missedAt = g.missedAt
		}
	}
	switch {
	case !l.state.mustExist():
	case isMissing:
		a.missing = append(a.missing, l)
	case len(glimpses) > 0:
		a.addShown(r)
	}
}

// readAt reads registers at a node with some clients, and returns a glimpse for each.
func (a *audit) readAt(ctx context.Context, node string, records []pairs.Record, clients int) []glimpse {
	glimpses := make([]glimpse, len(records))
	if a.pair.HasOneAnswer() && a.newest != 0 && a.readAtOnce(ctx, node, records, glimpses) {
		return glimpses
	}
	readers := clock.NewGroup(ctx, a.Clock)
	defer readers.Stop()
	for first := range clients {
		readers.Do(func(ctx context.Context) {
			client := a.newClient()
			defer client.Close()
			isOver := a.Timeouts.Begin(a.RecoveryLimit)
			for i := first; i < len(records) && ctx.Err() == nil; i += clients {
				sight, err := client.look(ctx, node, a.pair.Pair, records[i].Number)
				glimpses[i] = a.glimpseOf(sight, err)
				if !errors.Is(err, probe.ErrNoAnswer) {
					isOver = a.Timeouts.Begin(a.RecoveryLimit)
				} else if isOver() {
					return
				}
			}
		})
	}
	_, _ = readers.Await(context.Background()) // They return no error.
	return glimpses
}

// readAtOnce sets all glimpses from one answer of a node, and reports whether it has got one.
func (a *audit) readAtOnce(ctx context.Context, node string, records []pairs.Record, glimpses []glimpse) bool {
	client := a.newClient()
	defer client.Close()
	var sightOf func(pairs.Number) pairs.Sight
	err := client.ask(ctx, node, func(ctx context.Context, client declared.Client) (err error) {
		sightOf, err = a.pair.LookAtAll(ctx, client, a.newest)
		return err
	})
	if err != nil || sightOf == nil {
		return false
	}
	for i, r := range records {
		glimpses[i] = a.glimpseOf(sightOf(r.Number), nil)
	}
	return true
}

func (a *audit) glimpseOf(sight pairs.Sight, err error) glimpse {
	g := glimpse{isAsked: !errors.Is(err, probe.ErrUndecided), isShown: sight == pairs.Shown}
	if sight == pairs.Missing && err == nil {
		g.missedAt = a.Clock.Now()
	}
	return g
}

// worthReading returns the registers that must have their values, and those that must not or need not have them. The
// values that nobody has seen yet come first, because they may expire. The order is otherwise random, so that the time
// of a read does not depend on the age of its value.
func (a *audit) worthReading() []pairs.Record {
	all := lists.Filter(a.records(), func(r pairs.Record) bool {
		return a.Registers.of(r.Number).mustExist() || !r.IsAcknowledged() && r.UpTo(pairs.RejectedAsStated) > 0
	})
	rand.New(rand.NewPCG(a.Seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(x, y pairs.Record) int { return lists.TrueFirst(x.Multiple == 0, y.Multiple == 0) })
	return all
}
