// Package workloads defines what clients do and what must hold for their histories. A [Workload] has a
// pure [Generator] of operations, a function that performs one operation with a client, and the checkers
// of its histories.
//
// A new workload is one package, often with one Go file, that implements [Workload], and one line in the
// registry of package harness. Package example is a template.
package workloads

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
)

// Workload is what clients do and what must hold.
type Workload interface {
	// Name is the name of the workload in a plan.
	Name() string
	// Fits returns an error that names what the client lacks for the workload; nil if it fits. It is
	// called before the run, with an unconnected client.
	Fits(client any) error
	// NewGenerator returns the generator for a number of client threads.
	NewGenerator(seed uint64, threads int) Generator
	// Perform performs op once with a client from systems.System.Open. The error determines the outcome
	// as described at histories.Outcome.
	Perform(ctx context.Context, client any, op Op) (histories.Reply, error)
	// Checkers returns the checkers of the workload's histories. Those of every run are not among them.
	Checkers(limits checkers.Limits) []checkers.Checker
}

// Op is an operation to perform, as a generator returns it.
type Op struct {
	F     string
	Key   string
	Value histories.Value
	Stale bool   // a read that may return a stale value
	Node  string // the node that gets the request; empty: the thread's own
	Final bool
	// Until is the revision that a final watch must reach. It is repeated from where its answer ends until it has.
	Until int64
	// Drains is true for a final dequeue, which is repeated until it finds the queue empty.
	Drains bool
}

// IsAnswered reports whether a final operation that has ended like this need not be repeated.
func (o Op) IsAnswered(done histories.Operation) bool {
	return done.Type == histories.OK && (!o.Drains || done.Output.IsNil())
}

// Generator returns the operations of a workload. It is deterministic: its results are a function of the
// seed and the sequence of calls. It has no clock and starts no goroutine, so it works in real time and
// in virtual time. It is not safe for concurrent use. Package generators combines generators.
type Generator interface {
	// Next returns what a thread does next.
	Next(now Moment) Step
	// Completed is called with every completed operation, of any thread.
	Completed(op histories.Operation)
	// Final returns the reads to perform after all faults are healed.
	Final() []Op
}

// Moment is the time of a call of Next, and the thread that asks.
type Moment struct {
	Now     time.Duration // since the start of the clients
	Thread  int           // a client slot, from 0; Next is called again when its operation has completed
	Process int           // the thread's current process number
}

// Step is what a thread does next: perform an operation, wait and ask again, or end. Create it with
// [Perform], [Wait], [Sleep], [WaitAtMost] or [End].
type Step struct {
	op      Op
	perform bool
	waits   bool          // for the completion of another thread's operation
	until   time.Duration // for this time; 0: none
}

// Perform performs op now.
func Perform(op Op) Step { return Step{op: op, perform: true} }

// Sleep waits for a time.
func Sleep(until time.Duration) Step { return Step{until: until} }

// WaitAtMost waits until an operation of another thread has completed, but not longer than until a time.
func WaitAtMost(until time.Duration) Step { return Step{waits: true, until: until} }

// End ends the thread.
func End() Step { return Step{} }

// Op returns the operation to perform, and whether there is one.
func (s Step) Op() (op Op, perform bool) { return s.op, s.perform }

// Waits reports whether the step waits for the completion of another thread's operation.
func (s Step) Waits() bool { return s.waits }

// Until returns the time for which the step waits, and whether there is one.
func (s Step) Until() (until time.Duration, does bool) { return s.until, s.until > 0 }

// Ends reports whether the thread ends.
func (s Step) Ends() bool { return !s.perform && !s.waits && s.until <= 0 }

// Marking has the operations with which the script of a rule writes a value to a new key, and looks for its effect. The
// checkers of the workload judge the answers.
type Marking struct {
	Write func(key string, value int64) Op
	Read  func(key string) Op
	// ReadChanges is true if Read goes through the log, as a dequeue does, so that no rule about reads can be tested.
	ReadChanges bool
	// IsBlind is true if Read cannot show the effect, or if that may end during a script.
	IsBlind bool
}

// Promiser is implemented by workloads whose histories can be judged at several consistency models.
type Promiser interface {
	// Promise sets the model that the system promises. Without it, the workload requires the strictest one. An error
	// names the models that it knows.
	Promise(model consistency.Model) error
}
