// Package clientloop drives the clients of a workload and records their operations. The kinds of run differ in
// their [Client], which delivers an operation.
//
// An invocation is recorded before the request is sent, and its completion after the answer was read. After an
// indeterminate operation a thread continues as a new process with a new client, because the operation may still be in
// flight. If the system removes duplicates, the thread first repeats the request on other nodes.
package clientloop

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
)

// Loop is the state that the threads of a run share. Set the exported fields before the first call of a method.
type Loop struct {
	Generator workloads.Generator
	Nodes     []string
	Threads   int
	Open      Open
	Clock     clock.Clock
	Origin    time.Duration // the time of Clock from which the generator counts
	// Record adds an event to the history, and returns it with its index and time.
	Record func(histories.Event) histories.Event
	// Completed is called with each operation when its completion is recorded. It may be nil.
	Completed func(histories.Operation)
	// GroupOf returns the name of the Raft group of an operation. Nil: there is one group.
	GroupOf func(workloads.Op) string

	OpTimeout       time.Duration
	MinFinalTimeout time.Duration // the timeout of a final read, if OpTimeout is shorter
	Backoff         Backoff
	// RemovesDuplicates is true if the system applies each request ID once, so that a change may be repeated.
	RemovesDuplicates bool

	invoked   atomic.Int64 // invoked counts the operations other than final reads.
	paused    atomic.Bool
	pauses    atomic.Int64 // that have ended
	operating atomic.Int64 // threads between [thread.enter] and the completion of their operation

	mu        sync.Mutex // guards Generator and the fields below; it is never held while a thread waits
	waiting   []func()   // each wakes a thread at the next completion
	processes int        // the number of processes after the first ones, which have the numbers of their threads
}

// Backoff bounds the pause after an operation that did not succeed. The pause doubles while operations keep failing, so
// that requests which are rejected at once do not fill the history.
type Backoff struct{ Min, Max time.Duration }

// DefaultBackoff is the backoff of real runs.
var DefaultBackoff = Backoff{Min: 5 * time.Millisecond, Max: 100 * time.Millisecond}

// Client delivers the operations of one process.
type Client interface {
	// Ready is called before an operation on a node is invoked. An error ends the thread: it is a failure of the harness,
	// unless it is [ErrStop].
	Ready(ctx context.Context, node string) error
	// Perform performs an operation within the deadline of ctx.
	Perform(ctx context.Context, op workloads.Op) Answer
	Close() error
}

// ErrStop ends a thread without a failure.
var ErrStop = errors.New("the client has stopped")

// Answer is the result of an operation.
type Answer struct {
	Reply    histories.Reply
	Err      error
	Node     string // that was asked last
	Attempts int    // how often the request was sent; 0 if that is unknown
	// Earlier are the requests to other nodes before that to Node.
	Earlier []histories.Attempt
	// AnsweredBy is the node that has answered, if the client of Node can go on to other nodes by itself.
	AnsweredBy string
}

// Open returns a client that asks home first. A pinned client asks no other node for it, so that the final reads test
// each node.
type Open func(home string, pinned bool) Client

// Start starts the threads, which run until ctx ends or the generator has no more operations. They are spread over all
// nodes, not only the leader.
func (l *Loop) Start(ctx context.Context) *clock.Group {
	threads := clock.NewGroup(ctx, l.Clock)
	for number := range l.Threads {
		threads.Go(func(ctx context.Context) error {
			t := &thread{Loop: l, home: l.Nodes[number%len(l.Nodes)], process: number}
			return t.run(ctx, func() (workloads.Op, bool) { return t.next(ctx, number) }, l.complete)
		})
	}
	return threads
}

// FinalReads returns the final reads of the workload.
func (l *Loop) FinalReads() []workloads.Op {
	l.mu.Lock() // a client that hangs may still complete its operation
	defer l.mu.Unlock()
	return l.Generator.Final()
}

// complete passes a completion to the generator and wakes the threads that wait for one.
func (l *Loop) complete(done histories.Operation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Generator.Completed(done)
	for _, wake := range l.waiting {
		wake()
	}
	l.waiting = nil
}

// newProcess returns an unused process number.
func (l *Loop) newProcess() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.processes++
	return l.Threads + l.processes - 1
}

// thread performs one operation after the other.
type thread struct {
	*Loop
	home    string
	pinned  bool
	process int

	watched    bool  // it has performed a watch
	lastPauses int64 // Loop.pauses before its last operation
}

// run performs the operations that next returns, and passes each completion to completed.
func (t *thread) run(ctx context.Context, next func() (workloads.Op, bool), completed func(histories.Operation)) error {
	client := t.Open(t.home, t.pinned)
	defer func() { _ = client.Close() }() // nothing is lost with a connection
	var pause time.Duration
	for op, more := next(); more; op, more = next() {
		if !t.enter(ctx) {
			return nil
		}
		if t.mayHaveSeenPause() {
			_ = client.Close() // likewise
			client = t.Open(t.home, t.pinned)
		}
		t.watched = t.watched || op.F == watch
		done, err := t.performWhenReady(ctx, client, op)
		t.operating.Add(-1)
		if errors.Is(err, ErrStop) {
			return nil
		} else if err != nil {
			return err
		}
		if t.Completed != nil {
			t.Completed(done)
		}
		completed(done)
		if done.Type == histories.OK {
			pause = 0
			continue
		}
		if done.Type == histories.Info {
			_ = client.Close() // likewise
		}
		pause = min(max(2*pause, t.Backoff.Min), t.Backoff.Max)
		clock.Sleep(context.Background(), t.Clock, pause)
		if done.Type == histories.Info {
			t.process = t.newProcess()
			client = t.Open(t.home, t.pinned)
		}
	}
	return nil
}

// performWhenReady performs an operation, unless its client returns an error before.
func (t *thread) performWhenReady(ctx context.Context, client Client, op workloads.Op) (histories.Operation, error) {
	node := cmp.Or(op.Node, t.home)
	if err := client.Ready(ctx, node); err != nil {
		return histories.Operation{}, err
	}
	return t.perform(ctx, client, node, op), nil
}

// next returns the thread's next operation when it is due, and reports whether there is one.
func (t *thread) next(ctx context.Context, number int) (op workloads.Op, more bool) {
	for ctx.Err() == nil {
		t.mu.Lock()
		step := t.Generator.Next(workloads.Moment{Now: t.Clock.Now() - t.Origin, Thread: number, Process: t.process})
		if op, perform := step.Op(); perform || step.Ends() {
			t.mu.Unlock()
			return op, perform
		}
		wake, wait := t.Clock.NewWaiter()
		if step.Waits() {
			t.waiting = append(t.waiting, wake)
		}
		t.mu.Unlock()
		until := clock.Never
		if due, named := step.Until(); named {
			until = t.Origin + min(due, clock.Never-t.Origin)
		}
		wait(ctx, until)
	}
	return op, false
}

// perform performs and records one operation. If the run ends meanwhile, the operation still has its full timeout, so
// that fewer outcomes are indeterminate.
func (t *thread) perform(ctx context.Context, client Client, node string, op workloads.Op) histories.Operation {
	timeout := t.OpTimeout
	if op.Final {
		timeout = max(timeout, t.MinFinalTimeout)
	} else {
		t.invoked.Add(1)
	}
	invoked := t.invoke(t.process, node, op)
	invoked.send(context.Background(), client, timeout)
	// Other operations test the node to which they are sent.
	if !t.pinned && op.Node == "" {
		invoked.repeatElsewhere(ctx)
	}
	return invoked.complete()
}
