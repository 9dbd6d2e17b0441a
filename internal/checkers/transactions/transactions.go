// Package transactions decides which isolation level a history of transactions can have had, from the
// cycles of its dependency graph and by a search for an order. It supports append-only lists with unique
// elements, and registers.
//
// The definitions are those of Adya, "Weak Consistency: A Generalized Theory" (1999). To infer the order
// of versions from the results of clients is the idea of Kingsbury and Alvaro, "Elle: Inferring
// Isolation Anomalies from Experimental Observations" (VLDB 2020). That snapshot isolation forbids
// exactly the cycles without two adjacent anti-dependencies is from Cerone and Gotsman, "Analysing
// Snapshot Isolation" (PODC 2016).
//
// Guarantees. A reported anomaly occurs in every execution that could have given this history: it rules
// out the model that it names and all stronger ones. The reads show the order of a key's versions only in
// part, so a history without a forbidden cycle may still violate the model. Then a search for an order of
// the transactions decides it, also if a register's values repeat. If the search reaches its limits, the
// result of the cycle search stands, and [Result.Proven] is false.
//
// An indeterminate transaction took effect if another one read its writes; otherwise it is ignored. The
// reads of failed and indeterminate transactions are ignored.
//
// Time and memory are linear in the size of the history (including the lists that were read), except for
// the order of register versions by real time, which takes that times the number of concurrent
// transactions, and for the search, which gives up after some seconds plus a fixed time for each
// transaction. [Options.Limit] bounds both.
package transactions

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/intkeys"
)

// Type is the outcome of a transaction.
type Type uint8

const (
	// OK: it committed, and its reads have their results.
	OK Type = iota
	// Fail: it definitely had no effect and never will.
	Fail
	// Info: its outcome is indeterminate.
	Info
)

// Micro is one step of a transaction, a micro-operation.
type Micro struct {
	F     string  // "append" to a list, "w" writes a register, "r" reads either
	Key   string  // a key is a list or a register, never both
	Value int64   // the value appended or written, which is unique in a list; or the result of reading a register
	List  []int64 // the result of reading a list
	Nil   bool    // the read found nothing: a register never written, or an empty list
}

// Txn is one transaction. Times have any increasing unit, such as the index of an event: a transaction
// precedes another if its Return is less than the other's Call.
type Txn struct {
	ID      int // any number; texts have T<ID>
	Process int // the client session; its transactions do not overlap
	Type    Type
	Micros  []Micro // in program order
	Call    int64
	Return  int64 // only used if the transaction is OK
}

// Never is the Return of a transaction that did not return.
const Never = math.MaxInt64

// Options select the model to check and the limits. The zero Options check strict serializability
// without limits.
type Options struct {
	Model Model // to check; 0: StrictSerializable
	Limit Limit
	Keep  int // anomalies of a kind that are explained; others are only counted; 0: 10
}

// Limit bounds a check. A check that reaches a limit returns Unknown, unless an anomaly found by then
// rules the model out.
type Limit struct {
	Time   time.Duration // 0: no limit
	Memory int64         // estimated bytes for the check, without the history; 0: no limit
	// Elapsed and Used are the parts of Time and Memory that the caller has taken, such as for reading the history.
	Elapsed time.Duration
	Used    int64
	// Interrupted ends the check when it is closed; nil: never.
	Interrupted <-chan struct{}
}

// Verdict is the decision on the model of the options.
type Verdict uint8

const (
	// Unknown: undecided, see Result.Reason.
	Unknown Verdict = iota
	// Valid: no anomaly rules the model out.
	Valid
	// Invalid: an anomaly rules the model out.
	Invalid
)

// String returns unknown, valid or invalid.
func (v Verdict) String() string { return [...]string{"unknown", "valid", "invalid"}[v] }

// Result is the result of a check.
type Result struct {
	Verdict Verdict // on Options.Model
	Reason  string  // why the verdict is Unknown
	// Unfinished is true if a limit or an interruption ended the check, or one of its searches, before the model was
	// proven or ruled out.
	Unfinished bool
	// Proven: the verdict is Valid, and the history certainly satisfies the model. Otherwise Valid only means that no
	// anomaly was found.
	Proven    bool
	Anomalies []Anomaly
	Counts    map[Kind]int // anomalies by kind, including those without an explanation
	Violated  []Model      // the excluded models, each after the weaker ones
	// the last model up to StrictSerializable that is not excluded; 0: none
	Strongest Model
	Unchecked []Unchecked // keys that the cycle search ignored
	Txns      int         // committed transactions, and indeterminate ones that took effect
	Edges     int         // dependencies in the graph
}

// Unchecked is a key whose reads and writes were ignored.
type Unchecked struct {
	Key string
	Why string
}

// Anomaly is a violation of a consistency model.
type Anomaly struct {
	Kind     Kind
	RulesOut Model  // the weakest model that forbids it; all stronger ones forbid it, too
	Key      string // if it concerns one key
	Txns     []int  // positions in the argument of Check
	Cycle    []Step // of a cycle: its steps, back to the first transaction
	Text     string // the explanation
}

// Step is one edge of a cycle: From must precede To.
type Step struct {
	From int // position in the argument of Check
	To   int
	Kind string // "ww", "wr", "rw", "process" or "realtime"
	Key  string
	// Values are the values that prove the step: "3" was written and read; in "3, 4", 4 replaced or
	// followed 3; "3 unseen" was written and not read.
	Values string
	Text   string
}

// Check looks for anomalies in a history of transactions and decides whether it can satisfy the model of
// the options. It neither keeps nor changes txns, and may be called concurrently. An invalid history,
// such as one with a key that is a list and a register, is Unknown with the reason.
func Check(txns []Txn, options Options) Result {
	started := time.Now()
	var history History
	for _, txn := range txns {
		history.Add(txn)
	}
	options.Limit.Elapsed += time.Since(started)
	options.Limit.Used += history.Bytes()
	return history.Check(options)
}

// Check is the function [Check] for the transactions of h, which it does not change. Positions in the result are those
// in h.
func (h *History) Check(options Options) Result {
	options.Model = cmp.Or(options.Model, StrictSerializable)
	if int(options.Model) >= len(models) {
		return Result{Reason: fmt.Sprintf("the model asked for is %v: want one of %v", options.Model, byStrength)}
	}
	if options.Keep <= 0 {
		options.Keep = 10
	}
	c := &check{
		history: h, txns: h.txns, options: options, budget: newBudget(options.Limit),
		found: Result{Counts: make(map[Kind]int)},
	}
	if why := c.index(); why != "" {
		c.found.Reason = why
		return c.finish()
	}
	c.checkInternal()
	c.orders()
	c.isOnlyCounted = c.findsStrictOrder()
	withoutGraph := c.used
	c.depend()
	c.addOrders()
	if c.isOnlyCounted {
		c.proven = append(c.proven, StrictSerializable)
		return c.finish()
	}
	c.cycles()
	c.graph = graph{} // the search for an order can use its memory
	c.used = withoutGraph
	c.checkVisibility()
	c.decide()
	return c.finish()
}

// check is one call of Check.
type check struct {
	numbering
	budget
	graph
	history  *History
	txns     []storedTxn // of the history
	options  Options
	found    Result
	ruledOut []strength // what was found so far
	proven   []Model
	// inferred has the edges between appends that the agreed order of their list does not explain.
	inferred  map[appendOrder]inference
	gaveUp    bool // A search has reached its limits, or had no memory to begin.
	lists     []listOrder
	committed []int32 // It is the result of byReturn, or nil before its first call.
	buffers
}

// buffers serve one key after the other, because a long history has many keys.
type buffers struct {
	returns  []returning
	frontier []returning
	readings []reading
	sources  []source
	sinks    []sink

	sizedSorter       intkeys.Sorter[sizedRead]
	readingSorter     intkeys.Sorter[reading]
	observationSorter intkeys.Sorter[observation]
	returningSorter   intkeys.Sorter[returning]
	successionSorter  intkeys.Sorter[succession]
}

// report adds an anomaly, or only counts it if enough of its kind are explained. explain may be
// expensive and is called only for anomalies that are kept.
func (c *check) report(kind Kind, rulesOut Model, explain func() Anomaly) {
	c.found.Counts[kind]++
	c.ruleOut(models[rulesOut].forbids)
	if c.found.Counts[kind] > c.options.Keep {
		return
	}
	a := explain()
	a.Kind, a.RulesOut = kind, rulesOut
	c.found.Anomalies = append(c.found.Anomalies, a)
}

// ruleOut excludes all models that forbid s.
func (c *check) ruleOut(s strength) {
	if !c.excluded(s) {
		c.ruledOut = append(c.ruledOut, s)
	}
}

// excluded reports whether the models that forbid s are ruled out so far.
func (c *check) excluded(s strength) bool { return slices.ContainsFunc(c.ruledOut, s.forbids) }

// violated reports whether m is ruled out so far.
func (c *check) violated(m Model) bool { return c.excluded(models[m].forbids) }

func (c *check) finish() Result {
	r := c.found
	if len(r.Counts) == 0 {
		r.Counts = nil
	}
	for _, m := range byStrength {
		if c.violated(m) {
			r.Violated = append(r.Violated, m)
		} else if m <= StrictSerializable {
			r.Strongest = m
		}
	}
	r.Reason = cmp.Or(r.Reason, c.spent)
	// Unlike proved, this asks only for the absence of the anomalies that this package knows.
	free := slices.ContainsFunc(c.proven, func(m Model) bool { return m.Implies(c.options.Model) })
	if r.Reason == "" && len(r.Unchecked) > 0 && !free {
		r.Reason = fmt.Sprintf("%d keys were not checked, such as %s: %s",
			len(r.Unchecked), r.Unchecked[0].Key, r.Unchecked[0].Why)
	}
	switch {
	case c.violated(c.options.Model):
		r.Verdict, r.Reason = Invalid, ""
	case r.Reason == "":
		r.Verdict, r.Proven = Valid, c.proved(c.options.Model)
	}
	r.Unfinished = r.Verdict != Invalid && !r.Proven && (c.gaveUp || c.over())
	return r
}
