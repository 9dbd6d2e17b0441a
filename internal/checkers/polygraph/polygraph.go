// Package polygraph decides whether transactions on registers have an order that explains their reads. That is
// serializability or snapshot isolation of transactions, and sequential consistency of single operations.
//
// A polygraph (Papadimitriou, "The Serializability of Concurrent Database Updates", 1979) is a graph with choices: if R
// read the value of W, each other writer of the key comes before W or after R. The history is legal if the choices can
// be made without a cycle. Cobra, PolySI and Viper give all choices to a SAT solver, which takes a quadratic number of
// them. This package keeps one topological order, which begins as the order of completion, and looks only at the
// choices that this order violates. It adds an edge for each of them, and learns from conflicts as a SAT solver does.
//
// The problem is NP-complete, so the caller limits the work. Legal means that a replay of the final order explained
// each read. Illegal comes with premises, which are facts of the history that contradict each other.
package polygraph

import "math"

// Never is the Return of a transaction with an unknown result. Such a transaction need not be in the order, and it
// precedes no other one in its process or in real time.
const Never = math.MaxInt64

// Access is a read or a write of a register.
type Access struct {
	Value int64
	Key   int32 // from 0
	Nil   bool  // the register has no value, as at the beginning; Value is 0
	Not   bool  // of a read: it found anything but this
}

// accepts reports whether a read is explained by a write of its key.
func (read Access) accepts(write version) bool {
	return (read.Value == write.value && read.Nil == write.isNil) != read.Not
}

// Txn is a transaction that took effect, or may have.
type Txn struct {
	Process      int
	Call, Return int64    // it precedes the transactions whose Call is greater than its Return
	Reads        []Access // what it found, without reads of its own writes
	Writes       []Access // the last one of each key
}

// History is the input of [Check].
type History struct {
	Txns  []Txn
	Keys  int
	Known []Pair // further precedences, such as those of the elements of a list
}

// Pair says that one transaction precedes another because of a key.
type Pair struct{ First, Second, Key int32 }

// Isolation says which writes a read may return.
type Isolation uint8

const (
	// Serial: the last write before the transaction.
	Serial Isolation = iota
	// Snapshot: the last one that was committed before the transaction started. Transactions may overlap, unless they
	// write the same key.
	Snapshot
	// Committed: any write before the transaction.
	Committed
)

// Order says which precedences the order must keep.
type Order uint8

const (
	AnyOrder     Order = iota // none
	ProcessOrder              // those within each process
	RealTime                  // all
)

// Options select the model and limit the search.
type Options struct {
	Isolation   Isolation
	Order       Order
	MaxSteps    int64       // a step takes some nanoseconds; 0: no limit
	StepsPerTxn int64       // in addition to MaxSteps, so that a history is not undecided only because it is long
	MaxMemory   int64       // estimated bytes; 0: no limit
	Stopped     func() bool // is called regularly, and ends the search; nil: never
}

// Outcome is the decision on a history.
type Outcome uint8

const (
	Undecided Outcome = iota // a limit was reached
	Legal
	Illegal
)

// Result is the result of [Check].
type Result struct {
	Outcome  Outcome
	Premises []Premise // Illegal: no order satisfies all of them
}

// Check searches for an order of the transactions. It is deterministic, apart from Options.Stopped.
func Check(history *History, options Options) Result {
	return newProblem(history, options).solve()
}

func (p *problem) solve() Result {
	if !p.build() {
		return Result{}
	}
	refutation := p.sort()
	for refutation == nil {
		violated := p.replay()
		if len(violated) == 0 {
			return Result{Outcome: Legal}
		}
		if !p.spend(len(p.order) + p.accesses) {
			return Result{}
		}
		refutation = p.repair(violated)
	}
	return Result{Outcome: Illegal, Premises: refutation.premises()}
}
