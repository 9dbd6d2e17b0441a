package lostchanges

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// judgeStale records the reads that have missed a value which still existed.
func (a *audit) judgeStale(ctx context.Context) {
	isShown := lists.Set(lists.Map(a.shown, func(r pairs.Record) pairs.Number { return r.Number }))
	var stale []pairs.Number
	unclear := ""
	for _, r := range a.records() {
		s := a.Registers.of(r.Number)
		if s.wasStale() && (isShown[r.Number] || s.hasReappeared) && !a.isMissing(r.Number) {
			stale = append(stale, r.Number)
		}
		if s.mustExist() && isShown[r.Number] && unclear == "" {
			unclear = r.UnclearAnswer
		}
	}
	read := a.pair.Read
	if read.Freshness == declared.Fresh && unclear != "" {
		// A stale answer may have another form than the answer for a new key.
		remedy := "give that answer a rule in `answers` of the read, with `means: unknown` or `means: not-found`"
		a.SetAside(grounds.ByGuess("unclear-read", remedy), "the read "+read.Name+" lacks a value in an unusual answer",
			unclear)
	}
	switch {
	case len(stale) == 0:
	case read.Freshness == declared.Fresh:
		readers, _ := a.readers(ctx)
		for _, n := range stale[:min(len(stale), maxSuspects)] {
			// This read tells a stale answer from a lost write.
			a.recordReads(ctx, readers, n)
			a.suspect(pairs.Suspicion{Register: n}, 0)
		}
	default:
		a.allowStale()
	}
}

func (a *audit) isMissing(n pairs.Number) bool {
	return slices.ContainsFunc(a.missing, func(l *loss) bool { return l.Number == n })
}

func (a *audit) allowStale() {
	excuse := pairs.StaleRead
	if a.pair.Read.Freshness == declared.Unstated {
		excuse = excuse.Unless("give the read `fresh: true` if it must not, and otherwise `fresh: false`")
	}
	a.SetAside(excuse, "the read "+a.pair.Read.Name+" gives stale answers", "")
}

// judgeLaggingNodes records the nodes that answer the read, but show no new value although the others do. Their values
// were not read back, so they could hide any loss.
func (a *audit) judgeLaggingNodes(ctx context.Context) {
	current, lagging := a.readers(ctx)
	end := max(a.began+max(a.RecoveryLimit, lateTime), a.Clock.Now()+catchUpTime)
	for len(lagging) > 0 && a.Clock.Now() < end {
		// The node may have cached its answer, so it is asked for another value, after that has had time to arrive.
		n, err := a.client.write(ctx, a.workload, a.pair.Pair)
		if err != nil || !a.Sleep(ctx, showTime) {
			return
		}
		current, lagging = a.readersAmong(ctx, a.Nodes, n)
	}
	if len(lagging) == 0 || len(current) == 0 {
		return
	}
	if a.pair.Read.Freshness == declared.Fresh {
		if n, isAcknowledged := a.recordWrite(ctx); isAcknowledged && a.recordReads(ctx, append(lagging, current...), n) {
			a.suspect(pairs.Suspicion{Register: n}, 0)
			return
		}
	}
	detail := fmt.Sprintf("%s showed no new value for %s", lists.And(lagging), words.Duration(a.Clock.Now()-a.began))
	excuse := grounds.ByGuess("lagging-node", "give the read `fresh: true` if that is a violation, or `fresh: false`")
	if a.pair.Read.Freshness == declared.MayBeStale {
		// A node whose reads have frozen looks the same, so the verdict line names it.
		excuse = grounds.ByStatement("node-may-lag").Unless("give the read `fresh: true` if that is a violation")
	}
	a.SetAside(excuse, a.subject("do not reach every node in"), detail)
}
