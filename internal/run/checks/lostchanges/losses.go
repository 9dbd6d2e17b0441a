package lostchanges

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// judgeMissing records the values that have not appeared.
func (a *audit) judgeMissing(ctx context.Context) {
	if len(a.missing) == 0 {
		return
	}
	promised := lists.Filter(a.missing, func(l *loss) bool { return l.isPromised })
	differing := lists.Filter(a.missing, (*loss).differs)
	switch {
	case len(promised) > 0:
		a.close()
		if !a.suspectLosses(a.prove(ctx, promised), "") {
			a.record(pairs.Incomplete, "%s", a.describeSilence(promised[0]))
		}
	case len(differing) > 0:
		a.close()
		a.judgeDiffering(ctx, differing)
	case a.pair.Change.Retention.IsStated():
		// These values may also have vanished while they were promised, which only another audit can show.
		a.hasDropped = true
	default:
		a.judgeVanished(ctx)
	}
}

// subject describes what the values of the pair do, as in "vanish from".
func (a *audit) subject(predicate string) string {
	return fmt.Sprintf("values of the change %s %s the read %s", a.pair.Change.Name, predicate, a.pair.Read.Name)
}

func (a *audit) describeSilence(l *loss) string {
	return fmt.Sprintf("no node gives a clear answer to the read %s of %s; if its error means that the value is missing, "+
		"add a rule with `means: not-found`", a.pair.Read.Name, l.Number.Key())
}

// prove returns some missing values that reads in the history have missed. The checker takes a value for lost only if
// it is still missing after a wait, and otherwise reports a stale read, which the user may have accepted as known.
func (a *audit) prove(ctx context.Context, all []*loss) []*loss {
	all = all[:min(len(all), maxSuspects)]
	missedAt := func(l *loss) time.Duration { return a.Registers.of(l.Number).missedAtEnd }
	a.recordMisses(ctx, lists.Filter(all, func(l *loss) bool { return missedAt(l) == 0 }))
	proven := lists.Filter(all, func(l *loss) bool { return missedAt(l) > 0 })
	if len(proven) > 0 {
		a.Sleep(ctx, slices.Max(lists.Map(proven, missedAt))+catchUpTime-a.History.Elapsed())
		a.recordMisses(ctx, proven)
	}
	return proven
}

func (a *audit) recordMisses(ctx context.Context, all []*loss) {
	if len(all) == 0 {
		return
	}
	readers, _ := a.readers(ctx)
	for _, l := range all {
		a.recordReads(ctx, readers, l.Number)
	}
}

// suspectLosses passes values to the checker, and reports whether there are any. guess is as in [pairs.Suspicion].
func (a *audit) suspectLosses(proven []*loss, guess string) bool {
	for _, l := range proven {
		// A read that precedes the last sight of the value may only have been stale.
		a.suspect(pairs.Suspicion{Register: l.Number, Guess: guess}, l.state.lastShown)
	}
	return len(proven) > 0
}

// judgeDiffering records values that only some nodes have dropped. Only a cache that has kept an earlier answer can
// explain that, because replicas that have applied the same log must have the same values.
func (a *audit) judgeDiffering(ctx context.Context, differing []*loss) {
	first := differing[0]
	detail := fmt.Sprintf("only %s showed %s", lists.And(first.shownBy), first.Number.Key())
	remedy := fmt.Sprintf("add `shown-by: %s` to the change if every node must keep them, and otherwise `shown-by: none`",
		a.pair.Read.Name)
	id := a.ask(grounds.ByGuess("cached-answer", remedy), a.subject("are on only some nodes in"), detail,
		question{Kind: isCached})
	a.suspectLosses(a.prove(ctx, differing), id)
}

// judgeVanished asks the control about values that all nodes lack.
func (a *audit) judgeVanished(ctx context.Context) {
	// The values after the last one that is shown may never have been shown, as with a first page.
	var hidden, vanished []*loss
	for _, l := range a.missing {
		isFollowed := slices.ContainsFunc(a.shown, func(r pairs.Record) bool { return r.Began() > l.Ended() })
		if a.newest == 0 && a.writeErr == nil && !isFollowed {
			hidden = append(hidden, l)
		} else {
			vanished = append(vanished, l)
		}
	}
	if len(hidden) > 0 {
		a.close()
		first := hidden[len(hidden)-1]
		q := question{Kind: hidesNewValues, Before: a.ledger.Between(0, first.Ended()).Most()}
		detail := "the read showed no value from " + first.Number.Key() + " on"
		id := a.ask(grounds.ByGuess("new-values-hidden", a.remedy()), a.subject("stop appearing in"), detail, q)
		a.suspectLosses(a.prove(ctx, a.onlyHere(ctx, hidden)), id)
	}
	if len(vanished) > 0 {
		a.askAboutVanished(ctx, vanished)
	}
	a.pair.judgedUntil = a.Clock.Now()
}

// askAboutVanished asks whether values vanish as soon as the youngest of these has.
func (a *audit) askAboutVanished(ctx context.Context, vanished []*loss) {
	first := vanished[0]
	q := question{
		Kind: dropsValues, Before: a.ledger.Between(0, first.Ended()).Most(),
		Newer: a.ledger.Between(first.Began(), first.missedAt).Most(), Age: first.missedAt - first.Began(),
		Reads: first.state.reads, WasMissed: first.state.lastMiss > 0,
	}
	detail := fmt.Sprintf("%d missing, the youngest after %s and %s", len(vanished), words.Duration(q.Age),
		words.Plural(max(0, q.Newer-1), "further change"))
	switch {
	case a.clocksMayExplain(first.Number):
		// A value may have seemed older than it was, and even older than the oldest ones.
		q.Age = max(q.Age, minAgeAfterClockFault)
		q.Elapsed = max(q.Age, first.missedAt-a.discovery.began)
	case !a.hasOldest:
		q.Elapsed = first.missedAt - a.discovery.began
	}
	q.AreOldest = !a.hasOldest && first.Number != a.alone &&
		!slices.ContainsFunc(a.shown, func(r pairs.Record) bool { return r.Ended() < first.Began() })
	lost := a.onlyHere(ctx, vanished)
	if len(lost) == 0 {
		detail += "; another read still shows them"
	}
	if q.AreOldest {
		detail += "; exactly the oldest are missing on all nodes"
	}
	// Without a restart or a snapshot, no node can have lost old values by accident.
	if q.AreOldest && !a.hasRebuiltState() {
		lost = nil
	}
	proven := a.prove(ctx, lost)
	if len(lost) > 0 && len(proven) == 0 {
		detail += "; " + a.describeSilence(first)
	}
	id := a.ask(grounds.ByGuess("values-vanish", a.remedy()), a.subject("vanish from"), detail, q)
	a.suspectLosses(proven, id)
}

func (a *audit) remedy() string {
	return fmt.Sprintf("give the change %s `retention: {count: N}` or `retention: {time: T}` if it keeps only some "+
		"values, or `shown-by: %s` if it keeps all", a.pair.Change.Name, a.pair.Read.Name)
}

// hasRebuiltState reports whether any node has restarted or has loaded a snapshot.
func (a *audit) hasRebuiltState() bool {
	return a.Observer.Crashes.Load() > 0 || slices.ContainsFunc(a.Nodes, func(node string) bool {
		return a.Observer.Snapshots.Saw(node, 0, loglines.Installs, loglines.Loads)
	})
}

// onlyHere returns some values that no other read shows. The others have survived, and the application may only have
// moved them, as with an order that it has canceled.
func (a *audit) onlyHere(ctx context.Context, all []*loss) []*loss {
	return lists.Filter(all[:min(len(all), maxSuspects)], func(l *loss) bool {
		return !slices.ContainsFunc(a.workload.Pairs, func(p *pairs.Pair) bool {
			other := *p
			// The ledger is about the pair's own read.
			other.Ledger = nil
			return p != a.pair.Pair && p.Change.Name == a.pair.Change.Name && a.client.await(ctx, &other, l.Number, 0) == nil
		})
	})
}
