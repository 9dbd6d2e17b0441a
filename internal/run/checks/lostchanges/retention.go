package lostchanges

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// This file judges the changes with a retention.
//
// A cleanup that drops too much in the middle of a test leaves no evidence, because its victims are too old for the
// promise when they are read back. So if an application has dropped values, the check provokes another cleanup while
// values are still promised, and reads those back.

// youngValues is how many values are written before the cleanup is provoked, if the retention has a time.
const youngValues = 32

// markPromised compares the missing values with the promises of the system file.
func (a *audit) markPromised() {
	retention := a.pair.Change.Retention
	for i, l := range a.missing {
		switch {
		case !retention.IsStated():
			l.isPromised = a.pair.IsNamed()
		case i < maxCompared:
			missedAt := cmp.Or(l.missedAt, a.Clock.Now())
			newer := a.ledger.Between(l.Began(), missedAt).Total()
			if l.IsAcknowledged() {
				// The count includes the value itself.
				newer--
			}
			l.isPromised = retention.Keeps(missedAt-l.Began(), newer)
		}
	}
}

// provokeCleanups restarts the leader and lets values grow old, and reads them back after each of these steps. It does
// that for the pairs whose audits have found only values missing that the retention no longer covers.
func (c *Check) provokeCleanups(ctx context.Context, first []*audit) {
	first = lists.Filter(first, func(a *audit) bool { return a.hasDropped && slices.Contains(c.open, a.pair) })
	if len(first) == 0 {
		return
	}
	for _, a := range first {
		a.writeYoungValues(ctx)
	}
	written := c.Clock.Now()
	faults := c.Failovers
	if slices.Contains(faults, faultspec.ProbeKill) {
		// A cleanup may run when a node starts, and not only when it becomes the leader.
		faults = []string{faultspec.ProbeKill}
	}
	if len(faults) > 0 {
		c.underNextLeader(ctx, faults, first[0].client.server, func([]string) {})
	}
	second := lists.Map(first, func(a *audit) *audit { return a.repeat(ctx) })
	for i, a := range second {
		if age := first[i].untestedAge(); age > 0 && c.Sleep(ctx, written+age-c.Clock.Now()) {
			a.repeat(ctx)
		}
		first[i].setDroppedAside(a.found)
	}
}

// writeYoungValues writes values that are young enough for a retention with a time, because all others may be too old.
func (a *audit) writeYoungValues(ctx context.Context) {
	if a.pair.Change.Retention.Time == 0 {
		return
	}
	for range youngValues {
		if _, isAcknowledged := a.recordWrite(ctx); !isAcknowledged {
			return
		}
	}
}

// repeat returns a new audit, which has judged the values that are younger than those that this audit has missed.
func (a *audit) repeat(ctx context.Context) *audit {
	next := &audit{Check: a.Check, client: a.client, callers: a.callers, pair: a.pair, began: a.Clock.Now()}
	if !slices.Contains(a.open, a.pair) || !a.isHealthy(ctx) {
		return next
	}
	if len(a.missing) > 0 {
		a.pair.judgedUntil = a.missing[0].Began() + 1
	}
	next.readBack(ctx)
	next.awaitMissing(ctx)
	if ctx.Err() == nil {
		next.judgeMissing(ctx)
	}
	return next
}

// untestedAge returns an age shortly before the end of the retention, if the audit has seen no value so old although
// time may be why the missing ones have vanished. Otherwise it returns 0.
func (a *audit) untestedAge() time.Duration {
	promised := a.pair.Change.Retention.Time
	age := promised * 4 / 5
	youngest := a.missing[0]
	mayHaveExpired := promised > 0 && youngest.missedAt-youngest.Began() >= promised
	isTested := slices.ContainsFunc(a.shown, func(r pairs.Record) bool { return a.began-r.Ended() >= age })
	if !mayHaveExpired || isTested {
		return 0
	}
	return age
}

// setDroppedAside records that the missing values were not judged. kept counts the values that have outlasted the
// provoked cleanup. If no value at all was judged, the verdict line must say so.
func (a *audit) setDroppedAside(kept int) {
	if !slices.Contains(a.open, a.pair) {
		return
	}
	excuse := grounds.ByStatement("outside-retention")
	subject := a.subject("that are outside its `retention` vanish from")
	if a.found+kept == 0 {
		excuse = excuse.Unless("state the longest `retention` that the application keeps")
		subject += ", and none was read back before that"
	}
	detail := fmt.Sprintf("%s missing and %d shown", words.Plural(len(a.missing), "value"), len(a.shown))
	a.SetAside(excuse, subject, detail)
}
