// Package oracle compares the checkers of each workload with a brute-force oracle that follows only the manual.
//
// A correct system produces a small history, one field of one answer is changed, and the checkers must reach the
// oracle's verdict. The oracles share no code with the checkers, because a shared mistake would go unnoticed. So if the
// two disagree, decide by the manual which one is wrong, and never copy a rule from a checker into an oracle.
package oracle

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// outcome is the type of an answer, as a client program names it.
type outcome string

const (
	ok      outcome = "ok"
	refused outcome = "refused"
	failed  outcome = "fail"
	info    outcome = "info"
)

// answer has everything that an adapter can report about an operation.
type answer struct {
	outcome  outcome
	value    histories.Value
	hasFound bool // whether a refusal says what it found, which may be nothing
	revision int64

	errorText  string
	answeredBy string
	attempts   int
	earlier    []histories.Attempt
	unmatched  uint16
	isCut      bool
}

// operation is a request with its answer. Its times are numbers of ticks, and no two events have the same time.
type operation struct {
	thread, process int
	f, key, node    string
	input           histories.Value
	isStale         bool
	isFinal         bool
	endsProcess     bool // the thread continues under a new process number
	call, end       int
	answer
}

const (
	tick    = 10 * time.Millisecond
	threads = 3
	// convergenceTicks is more than the 5 s that the manual gives copies to converge.
	convergenceTicks = 600
)

var nodes = []string{"n1", "n2", "n3"}

// mayTakeEffect reports whether the operation has taken effect or may still do so.
func (o *operation) mayTakeEffect() bool { return o.outcome == ok || o.outcome == info }

// precedes reports whether o is known to have ended before the other operation began.
func (o *operation) precedes(other *operation) bool { return o.outcome != info && o.end < other.call }

// argument returns the input of an operation that takes one integer.
func (o *operation) argument() int64 {
	n, _ := o.input.Int()
	return n
}

// arguments returns the input of an operation that takes a list.
func (o *operation) arguments() []int64 {
	list, _ := o.input.Ints()
	return list
}

// history has operations in the order of their calls.
type history []*operation

// where returns the operations for which keep is true.
func (h history) where(keep func(*operation) bool) (kept history) {
	for _, op := range h {
		if keep(op) {
			kept = append(kept, op)
		}
	}
	return kept
}

// acknowledged returns the operations with one of the names that have succeeded.
func (h history) acknowledged(names ...string) history {
	return h.where(func(op *operation) bool { return op.outcome == ok && slices.Contains(names, op.f) })
}

// withAnswer returns a copy of the history in which one operation has another answer.
func (h history) withAnswer(position int, a answer) history {
	changed := make(history, len(h))
	for i, op := range h {
		changed[i] = new(*op)
	}
	changed[position].answer = a
	changed.numberProcesses()
	return changed
}

// numberProcesses gives a thread a new process number after each indeterminate operation, as a run does.
func (h history) numberProcesses() {
	restarts := make(map[int]int)
	for _, op := range h {
		op.process = op.thread + 100*restarts[op.thread]
		if op.outcome == info || op.endsProcess {
			restarts[op.thread]++
		}
	}
}

// events records the history as a run does.
func (h history) events() []histories.Event {
	events := make([]histories.Event, 0, 2*len(h))
	for _, op := range h {
		invoke := histories.Event{
			Time: time.Duration(op.call) * tick, Process: op.process, Type: histories.Invoke, F: op.f, Key: op.key,
			Value: op.input, Node: op.node, Stale: op.isStale, Final: op.isFinal,
		}
		done := histories.Completion(invoke, histories.Reply{Value: op.value, Revision: op.revision}, op.err())
		done.Time = time.Duration(op.end) * tick
		done.Node = cmp.Or(op.answeredBy, op.node)
		done.Attempts = op.attempts
		done.Unmatched = op.unmatched
		done.Cut = op.isCut
		done.SetEarlier(op.earlier)
		events = append(events, invoke, done)
	}
	return inOrder(events)
}

// inOrder sorts events by their times, and numbers them.
func inOrder(events []histories.Event) []histories.Event {
	slices.SortStableFunc(events, func(a, b histories.Event) int { return cmp.Compare(a.Time, b.Time) })
	for i := range events {
		events[i].Index = i
	}
	return events
}

// err returns the error with which an adapter reports the answer.
func (a *answer) err() error {
	switch a.outcome {
	case refused:
		return &histories.Refusal{Found: a.value, Said: a.hasFound, Revision: a.revision}
	case failed:
		return histories.Definite(errors.New(cmp.Or(a.errorText, "the node is busy")))
	case info:
		return errors.New(cmp.Or(a.errorText, "timeout"))
	}
	return nil
}

func (h history) String() string {
	var text strings.Builder
	for i, op := range h {
		fmt.Fprintf(&text, "%2d: %2d-%2d process %3d on %s: %s %s %s → %s", i, op.call, op.end, op.process,
			cmp.Or(op.answeredBy, op.node), op.f, op.key, op.input, op.answer)
		if op.isStale {
			text.WriteString(" (stale)")
		}
		if op.isFinal {
			text.WriteString(" (final)")
		}
		text.WriteString("\n")
	}
	return text.String()
}

func (a answer) String() string {
	text := string(a.outcome)
	if a.hasFound || !a.value.IsNil() {
		text += " " + a.value.String()
	}
	if a.revision != 0 {
		text += fmt.Sprintf(" at revision %d", a.revision)
	}
	return text
}

// system is a correct system together with its clients.
type system interface {
	// next returns the next request of a thread.
	next(thread int) *operation
	// execute lets a request take effect, and returns its answer.
	execute(op *operation) answer
	// finalReads returns the requests for one node at the end.
	finalReads() []*operation
}

// observer is a system whose clients choose their requests by their earlier answers.
type observer interface {
	completed(op *operation)
}

// simulate returns a history with a number of operations, followed by the final reads, which are repeated later if it
// waits. Some requests fail, and some time out and take effect before their timeout, after it or never.
func simulate(s system, random *rand.Rand, length int, waits bool) (h history) {
	var running [threads]*operation
	var delayed history
	now := 0
	for len(h) < length || running != [threads]*operation{} {
		now++
		if len(delayed) > 0 && random.IntN(4) == 0 {
			s.execute(delayed[0])
			delayed = delayed[1:]
		}
		thread := random.IntN(threads)
		switch op := running[thread]; {
		case op == nil && len(h) < length:
			op = s.next(thread)
			op.thread = thread
			op.node = nodes[thread]
			op.call = now
			running[thread] = op
			h = append(h, op)
		case op == nil:
		case op.outcome == "":
			if isDelayed := deliver(s, op, random); isDelayed {
				delayed = append(delayed, op)
			}
		default:
			op.end = now
			running[thread] = nil
			if clients, observes := s.(observer); observes {
				clients.completed(op)
			}
		}
	}
	h = append(h, finalReads(s, now)...)
	if waits {
		h = append(h, finalReads(s, now+convergenceTicks)...)
	}
	h.numberProcesses()
	return h
}

// finalReads performs the final reads on two nodes, one after the other.
func finalReads(s system, now int) (h history) {
	for i, node := range nodes[:2] {
		for _, op := range s.finalReads() {
			op.thread = threads + i
			op.node = node
			op.isFinal = true
			op.call = now + 1
			op.end = now + 2
			op.answer = s.execute(op)
			now += 2
			h = append(h, op)
		}
	}
	return h
}

// deliver gives a request its answer, and reports whether the request is still to take effect.
func deliver(s system, op *operation, random *rand.Rand) (isDelayed bool) {
	switch random.IntN(16) {
	case 0:
		op.outcome = failed
	case 1:
		op.outcome = info
		return random.IntN(2) == 0
	case 2:
		s.execute(op)
		op.outcome = info
	default:
		op.answer = s.execute(op)
	}
	return false
}

// pick returns one of some choices.
func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }
