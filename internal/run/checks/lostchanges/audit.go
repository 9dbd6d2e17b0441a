package lostchanges

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/pairs"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// maxSuspects bounds the registers that are examined together, and that the checker gets.
const maxSuspects = 5

// audit reads the values of one pair back from the healed cluster.
type audit struct {
	*Check
	client *client
	pair   *pair
	// newest is written after all other values, so a node that shows it has caught up and serves reads.
	newest pairs.Number
	// found counts the acknowledged values that were read back.
	found int
}

// run returns nil if the pair has behaved like a register, as far as it promises that.
func (a *audit) run(ctx context.Context) error {
	if err := a.judgeDenied(); err != nil {
		return err
	}
	err := a.writeNewest(ctx)
	if errors.Is(err, errNoNewValue) && a.pair.IsNamed() {
		err = a.recordNewValue(ctx)
	}
	if err != nil {
		return err
	}
	stale := a.own(state.wasStale)
	missing, err := a.readAll(ctx)
	if err != nil {
		return err
	}
	began := a.History.Elapsed()
	lost, err := a.keepMissing(ctx, missing)
	switch {
	case err != nil:
		return err
	case len(lost) > 0:
		return a.judgeLost(ctx, lost, began)
	case len(stale) == 0:
	case a.pair.Read.Freshness == requests.Fresh:
		return a.judgeStale(ctx, stale)
	case a.pair.Read.Freshness == requests.Unstated:
		a.record(pairs.Stale, "without `fresh: true`, stale answers of the read %s did not count", a.pair.Read.Name)
	default:
		a.record(pairs.StaleAsStated, "the read %s has `fresh: false`", a.pair.Read.Name)
	}
	return nil
}

// own returns the registers of the pair for which a condition holds.
func (a *audit) own(holds func(state) bool) []state {
	return a.Registers.where(func(s state) bool { return holds(s) && a.workload.Of(s.number) == a.pair.Pair })
}

// judgeDenied looks for values that were shown although their writes have failed.
func (a *audit) judgeDenied() error {
	shown := a.own(func(s state) bool { return s.isDenied && s.existsSince > 0 })
	proven := lists.Filter(shown, func(s state) bool { return a.workload.IsFailureProven(s.number) })
	if len(proven) > 0 {
		return a.suspect(proven, func(state) time.Duration { return histories.Forever })
	}
	if len(shown) > 0 {
		a.record(pairs.Unjudged, "the change %s took effect although it was rejected, which counts as a violation only if "+
			"it has `shown-by: %s` and a rule for that answer in `answers`", a.pair.Change.Name, a.pair.Read.Name)
	}
	return nil
}

// judgeLost passes values that have been missing since a time to the checker, unless a habit explains them.
func (a *audit) judgeLost(ctx context.Context, lost []state, since time.Duration) error {
	if !a.pair.IsNamed() {
		lost = lists.Filter(lost, func(s state) bool { return !a.isShownElsewhere(ctx, s.number) })
		if len(lost) == 0 {
			return errMoved
		}
		if err := a.control(ctx, lost); err != nil {
			return err
		}
		if err := a.awaitLate(ctx, lost, since); err != nil {
			return err
		}
	}
	// A read that precedes the last sight of the value may only have been stale.
	return a.suspect(lost, func(s state) time.Duration { return min(s.lastShown, since) })
}

func (a *audit) judgeStale(ctx context.Context, stale []state) error {
	if !a.pair.IsNamed() {
		if err := a.control(ctx, stale); err != nil {
			return err
		}
	}
	return a.suspect(stale, func(state) time.Duration { return 0 })
}

// suspect passes registers to the checker. Their reads without a value count from the time that since returns.
func (a *audit) suspect(all []state, since func(state) time.Duration) error {
	text := fmt.Sprintf("the write is the change %s, and the read is %s", a.pair.Change.Name, a.pair.Read.Name)
	if !a.pair.IsNamed() {
		text += "; if that read need not keep the value, give the change `shown-by` with another read, or with none"
		if a.clocksMayExplain() {
			a.record(pairs.MayHaveExpired, "a fault had changed a clock, which may have let the value expire; add "+
				"`shown-by: %s` to the change %s if its values never expire, and otherwise `shown-by: none`",
				a.pair.Read.Name, a.pair.Change.Name)
		}
	}
	for _, s := range all[:min(len(all), maxSuspects)] {
		a.Record(histories.Event{
			F: requests.Pairs, Key: pairs.Suspected, Value: histories.Int(int64(s.number)),
			Since: min(since(s), a.History.Elapsed()),
			Error: text,
		})
	}
	return errSuspected
}

// write writes a new value of a pair. Each try has a new register, because an earlier try may still take effect.
func (a *audit) write(ctx context.Context, p *pairs.Pair) (n pairs.Number, err error) {
	send := func(ctx context.Context, client requests.Client) error {
		n = a.workload.Unused(p)
		return p.Write(ctx, client, n)
	}
	a.client.server, err = a.client.offer(ctx, a.client.server, a.DemandLimit(), send)
	if err == nil || ctx.Err() != nil {
		return n, err
	}
	// From now on the checks send any change, which tells a full application from one that does not serve.
	a.isFull.Store(true)
	if a.Requests.DemandWrite(ctx, a.Nodes, 0) == nil {
		return 0, errFull
	}
	return 0, err
}

func (a *audit) writeNewest(ctx context.Context) (err error) {
	if a.isFull.Load() {
		return errFull
	}
	a.newest, err = a.write(ctx, a.pair.Pair)
	if err != nil {
		return err
	}
	err = a.client.await(ctx, a.pair.Pair, a.newest, consistency.Convergence)
	if errors.Is(err, errNotShown) {
		return errNoNewValue
	}
	return err
}

// recordNewValue is for a named pair that no longer shows new values, which breaks its promise. It adds such a write to
// the history as the proof, and lets an old value show which nodes serve.
func (a *audit) recordNewValue(ctx context.Context) error {
	callers := a.Loop.NewCallers()
	defer callers.Close(a.Nodes...)
	write := pairs.WriteOp(a.workload.Unused(a.pair.Pair))
	write.Node = a.client.server
	a.newest = a.pair.Sample
	_, err := callers.Call(ctx, write, a.client.Timeout, func() {})
	return err
}

// readers returns the nodes that show the newest value, and reports whether no other node answers without it.
func (a *audit) readers(ctx context.Context) (nodes []string, isAll bool) {
	isAll = true
	for _, node := range a.Nodes {
		sight, err := a.client.look(ctx, node, a.pair.Pair, a.newest)
		if sight == pairs.Shown {
			nodes = append(nodes, node)
		}
		isAll = isAll && (err != nil || sight != pairs.Missing)
	}
	return nodes, isAll
}

// readAll reads each value at one node, and returns the values that need a closer look. A slow system gets a sample,
// which begins with the values that nobody has seen yet.
func (a *audit) readAll(ctx context.Context) (missing []state, err error) {
	var readers []string
	a.WaitUntil(ctx, showTime, func() (isAll bool) {
		readers, isAll = a.readers(ctx)
		return isAll
	})
	readers = append(readers, a.client.server)
	all := a.own(state.mustExist)
	rand.New(rand.NewPCG(a.ProbeSeed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(x, y state) int { return lists.TrueFirst(x.lastShown == 0, y.lastShown == 0) })
	end := a.Clock.Now() + a.RecoveryLimit
	for i, s := range all {
		if a.Clock.Now() > end && !s.isMissedAtEnd {
			continue
		}
		sight, _ := a.client.look(ctx, readers[i%len(readers)], a.pair.Pair, s.number)
		if sight != pairs.Shown || s.isMissedAtEnd {
			missing = append(missing, s)
		} else if s.isAcknowledged {
			a.found++
		}
	}
	return missing, ctx.Err()
}

// keepMissing returns some values that a node still lacks after it has had the time to catch up.
func (a *audit) keepMissing(ctx context.Context, missing []state) ([]state, error) {
	callers := a.Loop.NewCallers()
	defer callers.Close(a.Nodes...)
	for some := range slices.Chunk(missing, maxSuspects) {
		if lost, err := a.watch(ctx, callers, some); len(lost) > 0 || err != nil {
			return lost, err
		}
	}
	return nil, nil
}

// watch reads values on each node that has caught up, until all show them or their time is over. These reads are in the
// history, because they are the proof.
func (a *audit) watch(ctx context.Context, callers *clientloop.Callers, open []state) ([]state, error) {
	const pause = consistency.Convergence / 5
	for began := a.Clock.Now(); ; {
		waited := a.Clock.Now() - began
		isOver := waited > max(a.RecoveryLimit, consistency.Convergence)+pause
		readers, _ := a.readers(ctx)
		var lost, left []state
		for _, s := range open {
			switch shown, missed := a.readOn(ctx, callers, readers, s.number); {
			case missed > 0 && (isOver || missed == len(readers) && waited > consistency.Convergence+pause/2):
				lost = append(lost, s)
			case missed > 0 || shown == 0:
				left = append(left, s)
			case s.isAcknowledged:
				a.found++
			}
		}
		open = left
		switch {
		case len(lost) > 0 || len(open) == 0:
			return lost, nil
		case isOver || !a.Sleep(ctx, pause):
			return nil, a.explainSilence(ctx, open)
		}
	}
}

// explainSilence returns why no node has said whether it has some values. The newest value may have expired meanwhile,
// or the application may answer with an error for a value that has.
func (a *audit) explainSilence(ctx context.Context, open []state) error {
	if err := a.control(ctx, open); err != nil {
		return err
	}
	return fmt.Errorf("no node answers the read of %s; if its error means that the value is missing, add a rule with "+
		"`means: not-found`", open[0].number.Key())
}

// readOn counts the nodes that show a value, and the nodes that answer without it.
func (a *audit) readOn(ctx context.Context, c *clientloop.Callers, nodes []string, n pairs.Number) (shown, missed int) {
	for _, node := range nodes {
		op := workloads.Op{F: register.Read, Key: n.Key(), Node: node, Final: true}
		switch done, err := c.Call(ctx, op, a.client.Timeout, func() {}); {
		case err != nil || done.Type != histories.OK:
		case done.Output.IsNil():
			missed++
		default:
			shown++
		}
	}
	return shown, missed
}
