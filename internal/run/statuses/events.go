package statuses

import (
	"errors"
	"slices"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
)

// The values of F in the events of the observer that [Checker] reads.
const (
	// suspicionEvent is a confirmed [Suspicion]. Key is its invariant, and Error its text.
	suspicionEvent = "suspicion"
	// witnessEvent names a node whose statuses have confirmed it.
	witnessEvent = "suspicion-witness"
	// unjudgedEvent says that the invariant in Key was not checked.
	unjudgedEvent = "statuses-unjudged"
	// watchEvent is the end of the watch. Value counts the statuses with both indexes. Key says what is known of their
	// meaning, and Error what is wrong with it.
	watchEvent = "statuses"
)

// The keys of a [watchEvent].
const (
	indexesUnchecked = ""
	indexesChecked   = "indexes-checked" // an error refutes their meaning
	indexesUnshown   = "indexes-unshown" // the run has neither shown nor refuted it
	indexesKnown     = "indexes-known"   // the nodes are Capsize's own, so an error is a violation
	indexesIgnored   = "indexes-ignored"
)

// Events returns the events that record a confirmed suspicion.
func (s *Suspicion) Events() []histories.Event {
	events := []histories.Event{
		{F: suspicionEvent, Key: s.Invariant.String(), Node: s.Node, Since: s.Since, Error: s.Text},
	}
	for _, node := range s.Witnesses {
		events = append(events, histories.Event{F: witnessEvent, Node: node})
	}
	return events
}

// Events returns the events that record the end of a watch after which [CheckIndexes] was not called.
func (s *Seen) Events() []histories.Event { return s.CheckedEvents(errUntested) }

// CheckedEvents is like [Seen.Events] with the result of [CheckIndexes].
func (s *Seen) CheckedEvents(problem error) []histories.Event {
	end := histories.Event{F: watchEvent, Key: indexesChecked, Value: histories.Int(int64(s.Statuses))}
	isUntested := errors.Is(problem, errUntested)
	switch {
	case s.isOwn:
		end.Key = indexesKnown
	case isUntested:
		end.Key = indexesUnchecked
	case errors.Is(problem, errNeverAhead):
		end.Key = indexesUnshown
	}
	if problem != nil && !isUntested {
		end.Error = problem.Error()
	}
	events := []histories.Event{end}
	if s.Statuses > 0 && !s.hasVoters {
		events = append(events, histories.Event{F: unjudgedEvent, Key: invariants.CommitRule.String()})
	}
	if s.Statuses > 0 && s.isSelfManaged {
		events = append(events, histories.Event{F: unjudgedEvent, Key: invariants.VoteQuorum.String()})
	}
	return events
}

// IgnoredEvent returns the event that records a run whose plan rules out the indexes.
func IgnoredEvent() histories.Event {
	const why = "the plan has --ignore-indexes, which a search sets when a test has refuted them"
	return histories.Event{F: watchEvent, Key: indexesIgnored, Error: why}
}

// Applies reports whether the statuses of a history were watched.
func Applies(events []histories.Event) bool { return find(events, watchEvent) != nil }

// Misread returns what a run has found against the indexes in its statuses; "" if nothing. Unless that refutes them,
// another run may still show that they are right.
func Misread(events []histories.Event) (why string, isRefuted bool) {
	e := find(events, watchEvent)
	if e == nil || e.Key != indexesChecked && e.Key != indexesUnshown {
		return "", false
	}
	return e.Error, e.Error != "" && e.Key == indexesChecked
}

// Suspected returns the invariant of the suspicion that a run has confirmed.
func Suspected(events []histories.Event) (i invariants.Invariant, found bool) {
	e := find(events, suspicionEvent)
	if e == nil {
		return 0, false
	}
	err := i.UnmarshalText([]byte(e.Key))
	return i, err == nil
}

func find(events []histories.Event, f string) *histories.Event {
	for i := range slices.Backward(events) {
		if e := &events[i]; e.Process == histories.Observer && e.F == f {
			return e
		}
	}
	return nil
}

func findAll(events []histories.Event, f string) (found []*histories.Event) {
	for i := range events {
		if e := &events[i]; e.Process == histories.Observer && e.F == f {
			found = append(found, e)
		}
	}
	return found
}
