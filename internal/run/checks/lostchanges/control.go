package lostchanges

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/pairs"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

const (
	// minControlValues is the least number of values of a control, and minControlTime is the time for which it goes on
	// to write as many values as the test has.
	minControlValues = 60
	minControlTime   = 3 * time.Second
	// lateTime is how long a value may take to appear after a fault, for example through a retry or a rebuilt index.
	lateTime = 35 * time.Second
	// minAgeAfterClockFault is the age that the values of a control must reach if a fault has changed a clock.
	minAgeAfterClockFault = time.Minute
	// maxControlTime bounds a control that has to repeat the whole test.
	maxControlTime = 5 * time.Minute
)

const (
	errDisappears habit = "values also disappear without faults"
	errCached     habit = "the read repeats an old answer without faults too"
	errNoNewValue habit = "the read does not show a new value without faults either"
	errMoved      habit = "another read still shows them"
	errLate       habit = "they appeared later"
)

// control returns nil if the application loses no value without faults, so that no habit explains the suspects.
//
// If the oldest values are still there, the suspects were not too old, and a short control is enough. Otherwise the
// control must write as many values as the test, and last as long.
func (a *audit) control(ctx context.Context, suspects []state) error {
	a.Say("the read %s has missed a value of the change %s; trying whether that also happens without faults",
		a.pair.Read.Name, a.pair.Change.Name)
	began := a.Clock.Now()
	age := began - a.discovery.began
	hasOldest := a.showsAll(ctx, a.pair.oldest...)
	if a.clocksMayExplain() {
		// A value may have seemed older than it was, and even older than the oldest ones.
		age = max(age, minAgeAfterClockFault)
		hasOldest = false
	}
	if err := a.repeatReads(ctx, slices.Max(lists.Map(suspects, func(s state) int { return s.reads }))); err != nil {
		return err
	}
	limit := maxControlTime
	if hasOldest {
		limit = minControlTime
	}
	written, err := a.repeatWrites(ctx, limit)
	if err != nil {
		return err
	}
	a.maintain(ctx)
	if hasOldest {
		written = append(written, a.pair.oldest...)
	} else if err := a.outlast(ctx, written, age); err != nil {
		return err
	}
	if !a.showsAll(ctx, written...) {
		return a.explainLoss(ctx)
	}
	if !hasOldest && a.Clock.Now() >= began+maxControlTime {
		return fmt.Errorf("some are missing, and %s without faults do not show whether they have expired; if they must "+
			"stay, add `shown-by: %s` to the change, and otherwise `shown-by: none`", words.Duration(maxControlTime),
			a.pair.Read.Name)
	}
	return nil
}

// clocksMayExplain reports whether a wrong clock may have let values expire early. The clocks are right again when the
// lone leader gets its change.
func (a *audit) clocksMayExplain() bool {
	return a.Observer.ClockChanged.Load() && !a.wasAcknowledgedAlone
}

func (a *audit) showsAll(ctx context.Context, all ...pairs.Number) bool {
	return lists.All(all, func(n pairs.Number) bool { return a.client.await(ctx, a.pair.Pair, n, showTime) == nil })
}

// explainLoss is called when a value of the control was not shown. That is a habit only if the cluster still serves.
func (a *audit) explainLoss(ctx context.Context) error {
	if err := a.writeNewest(ctx); err != nil {
		return err
	}
	return errDisappears
}

// repeatReads reads a register before its write, which may fill a cache, and then often enough to use it up.
func (a *audit) repeatReads(ctx context.Context, reads int) error {
	p := a.pair.Pair
	n := a.workload.Unused(p)
	readers, _ := a.readers(ctx)
	for _, node := range readers {
		// Only the effect of the read matters.
		_, _ = a.client.look(ctx, node, p, n)
	}
	write := func(ctx context.Context, client requests.Client) error { return p.Write(ctx, client, n) }
	if _, err := a.client.offer(ctx, a.client.server, a.DemandLimit(), write); err != nil {
		return a.explainLoss(ctx)
	}
	isCurrent := func(node string) bool {
		sight, err := a.client.look(ctx, node, p, n)
		return err != nil || sight == pairs.Shown
	}
	if !a.WaitUntil(ctx, consistency.Convergence, func() bool { return lists.All(readers, isCurrent) }) {
		return errCached
	}
	if !a.showsAll(ctx, slices.Repeat([]pairs.Number{n}, reads+1)...) {
		return a.explainLoss(ctx)
	}
	return nil
}

// repeatWrites writes as many values as the test has, unless the time is over. It uses all pairs, because one may evict
// the values of another. It returns the values of its own pair.
func (a *audit) repeatWrites(ctx context.Context, limit time.Duration) (written []pairs.Number, err error) {
	all := a.workload.Pairs
	wanted := len(a.Registers.where(func(s state) bool { return !s.isDenied })) + int(a.discovery.used) + a.workload.Used()
	end := a.Clock.Now() + limit
	for i := 0; i < minControlValues || i < wanted && a.Clock.Now() < end; i++ {
		p := all[i%len(all)]
		n, err := a.write(ctx, p)
		if err != nil {
			return nil, err
		}
		if p != a.pair.Pair {
			continue
		}
		written = append(written, n)
		// Most habits show early. Each look is at another value, because a read may renew it.
		if len(written)%samples == 0 && !a.showsAll(ctx, written[len(written)/samples]) {
			return nil, a.explainLoss(ctx)
		}
	}
	return written, nil
}

// maintain performs the actions that a fault may have performed, because one of them may remove old values.
func (a *audit) maintain(ctx context.Context) {
	actions := a.Maintenance()
	for _, name := range slices.Sorted(maps.Keys(actions)) {
		// An action that fails has removed nothing.
		_ = a.Await(ctx, probe.TransferTimeout, func(ctx context.Context) error {
			return actions[name](ctx, a.client.server)
		})
	}
}

// outlast waits until values are older than any value of the test. It ends early if one disappears.
func (a *audit) outlast(ctx context.Context, written []pairs.Number, age time.Duration) error {
	// A read may also start the time after which a value expires.
	if !a.showsAll(ctx, written[len(written)-1]) {
		return a.explainLoss(ctx)
	}
	looks := written[:min(len(written)/2, samples)]
	for _, n := range looks {
		a.Sleep(ctx, min(age+age/4, maxControlTime)/time.Duration(len(looks)))
		// Some applications remove old values only when they apply a change.
		if _, err := a.write(ctx, a.pair.Pair); err != nil {
			return err
		}
		if !a.showsAll(ctx, n) {
			return a.explainLoss(ctx)
		}
	}
	return nil
}

// isShownElsewhere reports whether the pair's read shows a value on no node, but another read does. The change has then
// survived, and the application has only moved it, as with an order that it has canceled.
func (a *audit) isShownElsewhere(ctx context.Context, n pairs.Number) bool {
	shows := func(p *pairs.Pair) bool {
		return p.Change.Name == a.pair.Change.Name && a.client.await(ctx, p, n, 0) == nil
	}
	return !shows(a.pair.Pair) && slices.ContainsFunc(a.workload.Pairs, shows)
}

// awaitLate returns nil unless the missing values appear after all. No control can show that habit, because only a
// fault may delay them. A change that no other node can have had is not waited for.
func (a *audit) awaitLate(ctx context.Context, lost []state, since time.Duration) error {
	for !a.wasAcknowledgedAlone {
		readers, _ := a.readers(ctx)
		isEverywhere := func(s state) bool {
			return lists.All(readers, func(node string) bool {
				sight, _ := a.client.look(ctx, node, a.pair.Pair, s.number)
				return sight == pairs.Shown
			})
		}
		if len(readers) > 0 && lists.All(lost, isEverywhere) {
			return errLate
		}
		if a.History.Elapsed() > since+lateTime || !a.Sleep(ctx, showTime) {
			break
		}
	}
	return ctx.Err()
}
