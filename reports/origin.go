package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// This file decides where the excerpts of a failure begin, and what their first column shows.

const (
	// maxFaultAge is how long before a proof a fault may have ended, or a leader may have been elected, and still
	// explain it.
	maxFaultAge = 2 * time.Second
	// campaignTime is how long before the first poll that shows a leader its election may have begun.
	campaignTime = 500 * time.Millisecond
)

// election is the first poll that shows a new leader.
type election struct {
	at   time.Duration
	node string
	term uint64
}

// electionsIn returns the elections after the first one, which every run has.
func electionsIn(history []histories.Event) []election {
	var elections []election
	terms := make(map[string]uint64) // in which the nodes lead
	for i := range history {
		e := &history[i]
		if e.Status == nil || !e.Status.Up {
			continue
		}
		if e.Status.Role != "leader" {
			delete(terms, e.Node)
			continue
		}
		if term, leads := terms[e.Node]; !leads || term != e.Status.Term {
			elections = append(elections, election{e.Time, e.Node, e.Status.Term})
			terms[e.Node] = e.Status.Term
		}
	}
	return elections[min(1, len(elections)):]
}

// origin returns when the events began that have led to the failure. That is the fault from which a crashed node had
// not recovered, or else the fault before the last election, that election, or the last fault. Without any of them it
// is the end of the proof.
func (s excerptScope) origin(elections []election) time.Duration {
	if s.crash != nil && s.crash.stop != nil {
		return s.crash.stop.Inject
	}
	if s.isStall {
		return max(0, s.from-campaignTime)
	}
	origin := s.to
	latest := s.to // for the effect of the fault
	for _, e := range elections {
		if e.at >= s.from-maxFaultAge && e.at <= s.to {
			origin = max(0, e.at-campaignTime)
			latest = e.at
		}
	}
	for _, f := range slices.Backward(s.faults) {
		if f.HasEffect && f.TookEffect <= latest && f.End(s.to) >= min(s.from, latest)-maxFaultAge {
			return f.Inject
		}
	}
	return origin
}

// clusterEntries returns the events of the proof's operations, of the faults and of the elections within a time, and
// those before it: all of the operations, and those of faults that were still active.
func (s excerptScope) clusterEntries(elections []election, from, to time.Duration) (now, before []entry) {
	add := func(kind string, at time.Duration, text string) {
		e := entry{Kind: kind, At: at, Timed: true, Text: text, Guilty: kind == "operation" || kind == "exit"}
		switch {
		case at < from:
			before = append(before, e)
		case at <= to:
			now = append(now, e)
		}
	}
	for i, op := range s.core {
		who := fmt.Sprintf("%s: process %d", operationLabel(i), op.Process)
		// The start names no node, because the client may have been sent on to the one that answered.
		add("operation", op.Call, who+": "+describe(asked(op))+" starts")
		if op.Node != "" {
			who += " → " + op.Node
		}
		if op.Return != histories.Forever {
			add("operation", op.Return, who+": "+describe(op)+" returns, "+outcome(op.Type))
		}
	}
	for _, fault := range s.faults {
		if fault.HasEnded && fault.Healed < from {
			continue
		}
		name := strings.TrimSpace(fault.Name + " " + cmp.Or(fault.Detail, fault.Whom()))
		if fault.HasEffect {
			add("fault", fault.TookEffect, name+" has taken effect")
		}
		if fault.HasEnded {
			add("fault", fault.Healed, name+" has been healed")
		}
	}
	for _, e := range elections {
		if e.at >= from {
			add("election", e.at, e.node+" is seen to lead"+histories.InTerm(" term %d", e.term))
		}
	}
	if s.crash != nil {
		add("exit", s.to, "✗ "+s.crash.Node+" has exited, with the output that is shown above")
	}
	slices.SortStableFunc(before, func(a, b entry) int { return cmp.Compare(a.At, b.At) })
	return now, before[max(0, len(before)-2*maxCell):]
}
