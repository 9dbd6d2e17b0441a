package lostchanges

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// maxSuspects bounds the registers that the checker gets for one reason.
const maxSuspects = 5

// audit reads the values of one pair back from the healed cluster.
type audit struct {
	*Check
	client *client
	// callers sends the requests that belong in the history.
	callers *clientloop.Callers
	pair    *pair
	began   time.Duration

	// newest is written after all other values, so a node that shows it has caught up and serves reads. It is 0 if the
	// application accepts or shows no new value. writeErr says why it accepts none.
	newest   pairs.Number
	writeErr error
	// hasOldest is true if a value of the discovery was still shown.
	hasOldest bool
	// shown holds the values that were read back, and missing holds the others, beginning with the youngest.
	shown   []pairs.Record
	missing []*loss
	// found counts the acknowledged values that were read back.
	found int
	// hasDropped is true if values are missing, but all were outside their retention when they were read back.
	hasDropped bool
	// hasViolation is true once a register was suspected without a condition.
	hasViolation bool
}

// judge records what the audit has found.
func (a *audit) judge(ctx context.Context) {
	a.judgeEffects(ctx)
	a.judgeUnacknowledged()
	a.judgeMissing(ctx)
	a.judgeLaggingNodes(ctx)
	a.judgeStale(ctx)
}

// close keeps later audits from judging the pair.
func (a *audit) close() {
	a.open = lists.Filter(a.open, func(other *pair) bool { return other != a.pair })
}

// records returns the registers of the pair that no earlier audit has given up, beginning with the oldest.
func (a *audit) records() []pairs.Record {
	return lists.Filter(a.ledger.Records(), func(r pairs.Record) bool {
		isOwn := a.workload.Of(r.Number) == a.pair.Pair && r.Key == a.pair.KeyOf(r.Number)
		return isOwn && r.Began() >= a.pair.judgedUntil
	})
}

// writeNewest sets the field newest, and reports whether a value was acknowledged but is not shown.
func (a *audit) writeNewest(ctx context.Context) (isHidden bool) {
	a.newest = 0
	n, err := a.client.write(ctx, a.workload, a.pair.Pair)
	a.writeErr = err
	if err != nil {
		return false
	}
	err = a.client.await(ctx, a.pair.Pair, n, consistency.Convergence)
	if err == nil {
		a.newest = n
		// Followers learn a little later that the value is committed.
		a.WaitUntil(ctx, showTime, func() bool {
			_, lagging := a.readersAmong(ctx, a.Nodes, n)
			return len(lagging) == 0
		})
	}
	return errors.Is(err, errNotShown)
}

// readers returns the nodes that have caught up, and those that answer without the newest value. If there is no such
// value, every node that gives a clear answer counts as caught up.
func (a *audit) readers(ctx context.Context) (current, lagging []string) {
	current, lagging = a.readersAmong(ctx, a.Nodes, cmp.Or(a.newest, a.pair.Sample))
	if len(current) == 0 && a.newest != 0 {
		// The value may have expired.
		a.writeNewest(ctx)
		current, lagging = a.readersAmong(ctx, a.Nodes, cmp.Or(a.newest, a.pair.Sample))
	}
	if a.newest == 0 {
		return append(current, lagging...), nil
	}
	return current, lagging
}

// readersAmong returns those of some nodes that show a value, and those that answer without it.
func (a *audit) readersAmong(ctx context.Context, nodes []string, n pairs.Number) (with, without []string) {
	for _, node := range nodes {
		switch sight, err := a.client.look(ctx, node, a.pair.Pair, n); {
		case sight == pairs.Shown:
			with = append(with, node)
		case sight == pairs.Missing && err == nil:
			without = append(without, node)
		}
	}
	return with, without
}

func (a *audit) addShown(r pairs.Record) {
	a.shown = append(a.shown, r)
	if a.Registers.of(r.Number).isAcknowledged {
		a.found++
	}
}

// recordWrite writes a new value, and adds that to the history.
func (a *audit) recordWrite(ctx context.Context) (n pairs.Number, isAcknowledged bool) {
	n = a.workload.Unused(a.pair.Pair)
	write := pairs.WriteOp(n)
	write.Node = a.client.server
	return n, a.call(ctx, write).Type == histories.OK
}

// recordReads reads a register at some nodes, and adds that to the history as the proof of a finding. It reports
// whether a node has answered without the value.
func (a *audit) recordReads(ctx context.Context, nodes []string, n pairs.Number) (isMissed bool) {
	for _, node := range nodes {
		done := a.call(ctx, workloads.Op{F: register.Read, Key: n.Key(), Node: node, Final: true})
		isMissed = isMissed || done.Type == histories.OK && done.Output.IsNil()
	}
	return isMissed
}

func (a *audit) call(ctx context.Context, op workloads.Op) histories.Operation {
	done, err := a.callers.Call(ctx, op, a.client.Timeout, func() {})
	if err != nil {
		done.Type = histories.Info
	}
	return done
}

// suspect passes a register to the checker. Its reads without a value count from a time of the history.
func (a *audit) suspect(s pairs.Suspicion, since time.Duration) {
	a.hasViolation = a.hasViolation || s.Guess == ""
	text := fmt.Sprintf("the write is the change %s, and the read is %s", a.pair.Change.Name, a.pair.Read.Name)
	if !a.pair.IsNamed() && !a.pair.Change.Retention.IsStated() {
		text += "; if that read need not keep the value, give the change `retention`, or `shown-by` with another read or none"
	}
	if a.clocksMayExplain(s.Register) {
		a.Record(histories.Event{
			F: a.workload.Name(), Key: pairs.MayHaveExpired, Value: s.Value(), Since: a.History.Elapsed(),
			Error: "a fault had changed a clock, which may have let the value expire" + a.adviceAboutExpiry(),
		})
	}
	a.Record(histories.Event{
		F: a.workload.Name(), Key: pairs.Suspected, Value: s.Value(), Since: min(since, a.History.Elapsed()), Error: text,
	})
}

// clocksMayExplain reports whether a wrong clock may have let a value expire early. The clocks are right again when the
// lone leader gets its change.
func (a *audit) clocksMayExplain(n pairs.Number) bool {
	retention := a.pair.Change.Retention
	neverExpires := retention.Time == 0 && (a.pair.IsNamed() || retention.IsStated())
	return a.Observer.ClockChanged.Load() && n != a.alone && !neverExpires
}

// adviceAboutExpiry names the key that would decide a loss after a clock fault. There is none if values do expire.
func (a *audit) adviceAboutExpiry() string {
	if a.pair.Change.Retention.IsStated() {
		return " before the time of its `retention`"
	}
	return fmt.Sprintf("; add `shown-by: %s` to the change %s if its values never expire", a.pair.Read.Name,
		a.pair.Change.Name)
}
