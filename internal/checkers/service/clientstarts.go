package service

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
)

// clientStarts are the [histories.ClientStart] events of a node, in the order of their beginnings. Their time is no
// evidence against the system.
type clientStarts []*histories.Event

func isClientStart(e *histories.Event) bool {
	return e.Process == histories.Observer && e.F == histories.ClientStart
}

func clientStartsOf(node string, events []histories.Event) (starts clientStarts) {
	for i := range events {
		if e := &events[i]; isClientStart(e) && e.Node == node {
			starts = append(starts, e)
		}
	}
	slices.SortFunc(starts, func(a, b *histories.Event) int { return cmp.Compare(a.Since, b.Since) })
	return starts
}

// between returns for how long any start was in progress between two times.
func (s clientStarts) between(from, to time.Duration) (total time.Duration) {
	for _, start := range s {
		total += max(0, min(start.Time, to)-max(start.Since, from))
		from = max(from, start.Time)
	}
	return total
}

// wasNotSent reports whether an operation has failed because its client program was starting.
func wasNotSent(done *histories.Event) bool {
	return done.Type == histories.Fail && strings.Contains(done.Error, startup.ErrUnfinished.Error())
}

// withoutUnsent returns a history without the operations of [wasNotSent], and whether any client was slow to start.
func withoutUnsent(events []histories.Event) (sent []histories.Event, hasStarts bool) {
	for i := range events {
		hasStarts = hasStarts || isClientStart(&events[i])
	}
	if !hasStarts {
		return events, false
	}
	isUnsent := make(map[int]bool) // This says for each process whether its previous invocation was not sent.
	for _, e := range slices.Backward(events) {
		if e.Process >= 0 && e.Type != histories.Invoke {
			isUnsent[e.Process] = wasNotSent(&e)
		}
		if !isUnsent[e.Process] {
			sent = append(sent, e)
		}
	}
	slices.Reverse(sent)
	return sent, true
}
