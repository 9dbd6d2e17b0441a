// Package marks writes a value under a key and finds it again, with the operations of whichever workload a system has.
//
// Readiness, the probes, the scripts of rules and the tests of an adapter need no more than that. With registers a mark
// is a write, and otherwise it is an element of a set, a message in a queue, a transfer in a bank, and so on.
package marks

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/queue"
)

// Marks are the marks of one cluster. The zero value uses registers. Marks are safe for concurrent use.
type Marks struct {
	workload string // empty: registers
	queues   systems.Queues
	detour   Detour
	// own replaces the kind of the workload, unless it is nil.
	own     *kind
	*memory // nil for registers
}

// memory is what the copies of [Marks] share.
type memory struct {
	last atomic.Int64 // counts the results of Unused

	mu     sync.Mutex      // is never held while time passes
	taken  map[mark]bool   // what was dequeued, and so cannot be found a second time
	unsure map[string]bool // the queues with an indeterminate dequeue
}

type mark struct {
	key   string
	value int64
}

// Of returns the marks that a system's own workloads allow.
func Of(can systems.Capabilities) Marks { return In(can.MainWorkload, can.Queues) }

// In returns marks that use the operations of a workload, or registers if it is none of [kinds].
func In(workload string, queues systems.Queues) Marks {
	if _, known := kinds[workload]; !known {
		return Marks{}
	}
	if workload != queueWorkload {
		queues = systems.Queues{}
	}
	return Marks{
		workload: workload, queues: queues, memory: &memory{taken: make(map[mark]bool), unsure: make(map[string]bool)},
	}
}

// ForScript returns the marks with which a script uses a workload. Unlike those of the probes, they are all in the
// history, so they may be operations whose answers only the checkers of the workload understand.
func ForScript(w workloads.Workload, queues systems.Queues) Marks {
	m := In(w.Name(), queues)
	if marker, hasOwn := w.(interface{ Marking() workloads.Marking }); hasOwn {
		own := marker.Marking()
		m.own = &kind{write: own.Write, read: own.Read, isJudged: !own.IsBlind, readChanges: own.ReadChanges}
	}
	return m
}

// Detour may perform the operation of a mark in place of the client, and reports whether it has.
type Detour func(context.Context, systems.KV, workloads.Op) (bool, error)

// Through returns marks that offer each request of an application to a detour. Other marks stay as they are.
func (m Marks) Through(detour Detour) Marks {
	if m.workload == declared.Application {
		m.detour = detour
	}
	return m
}

func (m Marks) kind() kind {
	switch {
	case m.InRegisters():
		return registers
	case m.own != nil:
		return *m.own
	}
	return kinds[m.workload]
}

// InRegisters reports whether the marks are writes of registers.
func (m Marks) InRegisters() bool { return m.workload == "" }

// Workload returns the workload whose operations the marks are; "" for registers.
func (m Marks) Workload() string { return m.workload }

// CanFind reports whether a read shows a mark. An identifier, for example, cannot be looked up.
func (m Marks) CanFind() bool { return m.kind().shows != nil }

// ShowsLoss reports whether a run fails if a mark in its history is lost.
func (m Marks) ShowsLoss() bool { return m.CanFind() || m.kind().isJudged }

// ReadChanges reports whether a read goes through the log like a change, so that it cannot be stale.
func (m Marks) ReadChanges() bool { return m.Takes() || m.kind().readChanges }

// Shows reports whether the answer to a read has a mark. [Marks.CanFind] must be true.
func (m Marks) Shows(answer histories.Value, value int64) bool { return m.kind().shows(answer, value) }

// Takes reports whether a read is a dequeue. That includes queues with fixed keys, because a long queue that is read
// during other operations is too hard to check.
func (m Marks) Takes() bool { return m.queues.Drained || m.SharesKey() }

// SharesKey reports whether new keys are to be avoided, so that [Marks.Key] is always the same.
func (m Marks) SharesKey() bool { return m.queues.Keys > 0 }

// Key returns the key for a mark that would like to have a new key of its own.
func (m Marks) Key(own string) string {
	if m.SharesKey() {
		return queue.FirstKey
	}
	return own
}

// firstUnused is above the values of all workloads.
const firstUnused = 2_000_000

// Unused returns the value for a key that is written repeatedly. That is the usual one if it replaces the earlier
// value. No workload adds an element twice, so a system may refuse that.
func (m Marks) Unused(usual int64) int64 {
	if m.kind().overwrites {
		return usual
	}
	return firstUnused + m.last.Add(1)
}

// WriteOp returns the operation that writes a mark.
func (m Marks) WriteOp(key string, value int64) workloads.Op { return m.kind().write(key, value) }

// ReadOp returns the operation that reads a key.
func (m Marks) ReadOp(key string) workloads.Op {
	if m.Takes() {
		return workloads.Op{F: queue.Dequeue, Key: key}
	}
	return m.kind().read(key)
}

// Write writes a mark once. The error has the outcome, like that of a [systems.KV].
func (m Marks) Write(ctx context.Context, client systems.KV, key string, value int64) (histories.Reply, error) {
	if m.InRegisters() {
		return client.Put(ctx, key, value)
	}
	return m.perform(ctx, client, m.WriteOp(key, value))
}

// Read reads a key once.
func (m Marks) Read(ctx context.Context, client systems.KV, key string) (histories.Reply, error) {
	if m.InRegisters() {
		return client.Get(ctx, key)
	}
	reply, err := m.perform(ctx, client, m.ReadOp(key))
	if m.Takes() {
		m.noteDequeue(key, reply.Value, err)
	}
	return reply, err
}

func (m Marks) perform(ctx context.Context, client systems.KV, op workloads.Op) (histories.Reply, error) {
	if m.detour != nil {
		if isDone, err := m.detour(ctx, client, op); isDone {
			return histories.Reply{}, err
		}
	}
	named, is := client.(workloads.ByName)
	if !is {
		err := fmt.Errorf("a %T cannot perform the operations of %s by their names", client, m.workload)
		return histories.Reply{}, histories.InHarness(err)
	}
	return named.PerformByName(ctx, m.workload, op.F, op.Key, op.Value)
}

func (m *memory) noteDequeue(key string, element histories.Value, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if value, is := element.Int(); is && err == nil {
		m.taken[mark{key, value}] = true
	}
	if histories.Outcome(err) == histories.Info {
		m.unsure[key] = true
	}
}

// ErrUnknown means that no answer can show whether a mark is there.
var ErrUnknown = errors.New("it is unknown whether the value is there")

// Find reports whether a key has a mark, and returns the last answer. It dequeues until the mark has come out or the
// queue is empty, if [Marks.Takes] is true.
func (m Marks) Find(
	ctx context.Context, client systems.KV, key string, value int64,
) (found bool, answer histories.Value, err error) {
	if !m.CanFind() {
		return false, histories.Nil, fmt.Errorf("the workload %s cannot look it up, so %w", m.workload, ErrUnknown)
	}
	if !m.Takes() {
		reply, err := m.Read(ctx, client, key)
		return err == nil && m.kind().shows(reply.Value, value), reply.Value, err
	}
	for isEmpty := false; ; {
		taken, unsure := m.stateOf(mark{key, value})
		switch {
		case taken:
			return true, histories.Int(value), nil
		case isEmpty && unsure:
			return false, histories.Nil, fmt.Errorf("an indeterminate dequeue may have removed it, so %w", ErrUnknown)
		case isEmpty, ctx.Err() != nil:
			return false, histories.Nil, ctx.Err()
		}
		reply, err := m.Read(ctx, client, key)
		if err != nil {
			return false, histories.Nil, err
		}
		isEmpty = reply.Value.IsNil()
	}
}

func (m *memory) stateOf(wanted mark) (taken, unsure bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.taken[wanted], m.unsure[wanted.key]
}
