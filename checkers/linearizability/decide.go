package linearizability

import (
	"context"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/ordered"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// Method names the algorithm that decided a key.
type Method string

const (
	// ByValues: each value was written once, so each read names its write, and no search is needed
	// (package registers).
	ByValues Method = "unique values"
	// ByRegisterSearch: a search with the rules of registers (package search).
	ByRegisterSearch Method = "register search"
	// ByPorcupine: Porcupine decided.
	ByPorcupine Method = "porcupine"
	// BySearch: a search with the model (package search).
	BySearch Method = "search"
	// ByRevisions: the reported revisions contradict the order in time.
	ByRevisions Method = "revisions"
)

// decision is the outcome of checking a history.
type decision struct {
	outcome search.Outcome
	method  Method
	reason  string // Unknown
	// omitted has the invocations of the indeterminate operations that the legal order of a search lacks.
	omitted map[int]bool

	// Illegal:
	core        []int          // positions of operations that have no linearization by themselves; nil: not known yet
	elements    []int64        // ByOrder: if their reads are restricted to these; nil: unrestricted
	why         ordered.Reason // ByOrder
	last        int            // BySums: position of the operation whose completion is the violation
	legalBefore int            // BySearch: the history before this event has a linearization
}

// decide decides the history of one key.
func (c *Checker) decide(b *budget, operations []histories.Operation) decision {
	if b.over() {
		return decision{reason: cancelReason(b.ctx)}
	}
	if reason := c.unusable(); reason != "" {
		return decision{reason: reason}
	}
	d := c.decideByResults(b, operations)
	if d.outcome != search.Illegal && c.Refusal == nil { // Only the model itself gives a meaning to its answers.
		if core := conflictingRevisions(operations); core != nil {
			return decision{outcome: search.Illegal, method: ByRevisions, core: core}
		}
	}
	return d
}

// decideByResults judges what the operations returned, without the revisions.
func (c *Checker) decideByResults(b *budget, operations []histories.Operation) decision {
	switch c.Object {
	case Register:
		if ops, at, ok := translate(operations, registerOp); ok {
			return decideRegister(b, ops, at)
		}
		if at := slices.IndexFunc(operations, refusesExpected); at >= 0 {
			return decision{outcome: search.Illegal, method: ByValues, core: []int{at}}
		}
	case Mutex:
		if ops, at, ok := asMutex(operations); ok {
			return decideRegister(b, ops, at)
		}
	case List, Set, Counter, Queue:
		if d, ok := c.decideOrdered(operations); ok {
			return d
		}
	}
	return c.tailored(operations).search(b, operations)
}

// checkValues is the fast method for registers. It is a variable so that a test can give it a bug.
var checkValues = registers.Check

// decideRegister decides a register by its unique values if possible, else by a search.
func decideRegister(b *budget, ops []registers.Op, at []int) decision {
	verdict := checkValues(ops)
	if verdict.Outcome == registers.Ambiguous {
		verdict = checkRepeated(ops, verdict.Value)
	}
	switch verdict.Outcome {
	case registers.Linearizable:
		return decision{outcome: search.Linearizable, method: ByValues}
	case registers.Violation:
		core := lists.Map(verdict.Core, func(position int) int { return at[position] })
		return decision{outcome: search.Illegal, method: ByValues, core: core}
	}
	ctx, done := b.begin()
	defer done()
	result := search.CheckRegister(ctx, ops, search.Limits{Memory: int64(b.memory)})
	return decision{outcome: result.Outcome, method: ByRegisterSearch, reason: reasonOf(result)}
}

// checkRepeated decides a register in which a value is written again, as far as that is possible without a search.
func checkRepeated(ops []registers.Op, repeated int64) registers.Verdict {
	outcome := registers.Ambiguous
	if repeated == registers.Nothing {
		outcome = registers.CheckDeletes(ops)
	}
	if outcome == registers.Linearizable {
		return registers.Verdict{Outcome: outcome}
	}
	verdict := registers.CheckUnambiguousPart(ops) // its violations have a core
	if outcome == registers.Violation {
		verdict.Outcome = outcome
	}
	return verdict
}

// Porcupine decides most short histories quickly, and a few only in exponential time. So it comes first for
// histories up to this length, with a limited number of steps.
const (
	maxPorcupineOperations = 128
	maxPorcupineSteps      = 200_000
)

// search decides a history by the model. The result Illegal proves nothing if the model does not know
// one of the operations.
func (c *Checker) search(b *budget, operations []histories.Operation) decision {
	d := c.searchKnown(b, operations)
	if d.outcome == search.Illegal && c.Refusal == nil {
		if op, is := c.unknownToModel(b.ctx, operations); is {
			return decision{method: d.method, reason: notInModel(op)}
		}
	}
	return d
}

func notInModel(op histories.Operation) string {
	return "the model does not know the operation " + describeRequest(op)
}

// unknownToModel returns an operation that the model rejects even alone and with an unknown result. An
// indeterminate operation may have no effect, so the model must accept each one that it knows.
func (c *Checker) unknownToModel(
	ctx context.Context, operations []histories.Operation,
) (unknown histories.Operation, is bool) {
	for i, op := range operations {
		if !inOrder(op) {
			continue
		}
		alone := forPorcupine(prefixUntil(operations[i:i+1], op.Invoked))
		if outcome, _ := askPorcupine(ctx, c.Model, alone, int64(len(alone))); outcome == search.Illegal {
			return op, true
		}
	}
	return unknown, false
}

func (c *Checker) searchKnown(b *budget, operations []histories.Operation) decision {
	ctx, done := b.begin()
	defer done()
	// Reads of texts leave the search few choices, and a model with refusals is too slow for the steps of Porcupine.
	if isShort(operations) && c.Object != Text && c.Refusal == nil {
		if outcome, _ := askPorcupine(ctx, c.Model, forPorcupine(operations), maxPorcupineSteps); outcome != search.Unknown {
			return decision{outcome: outcome, method: ByPorcupine}
		}
	}
	if d, ok := c.decideSums(ctx, operations); ok {
		return d
	}
	history := forPorcupine(operations) // only now, because it takes more memory than the search for sums
	result := search.Check(ctx, c.model(), history, search.Limits{Memory: int64(b.memory)})
	d := decision{outcome: result.Outcome, method: BySearch, reason: reasonOf(result), legalBefore: math.MaxInt}
	d.omitted = make(map[int]bool)
	for _, op := range missingFrom(history, result.Order) {
		d.legalBefore = min(d.legalBefore, int(op.Return))
		if d.outcome == search.Linearizable {
			d.omitted[int(op.Call)] = true
		}
	}
	return d
}

// isShort reports whether Porcupine should try a history first.
func isShort(operations []histories.Operation) bool {
	counted := 0
	for i := range operations {
		if inOrder(operations[i]) {
			counted++
		}
	}
	return counted <= maxPorcupineOperations
}

// missingFrom returns the operations that a partial linearization lacks.
func missingFrom(history []porcupine.Operation, order []int) (missing []*porcupine.Operation) {
	placed := make([]bool, len(history))
	for _, i := range order {
		placed[i] = true
	}
	for i := range history {
		if !placed[i] {
			missing = append(missing, &history[i])
		}
	}
	return missing
}

func (c *Checker) model() search.Model {
	m := search.Model{Model: c.Model, Optional: c.Optional}
	switch {
	case c.Reads != nil:
		m.Reads = func(input any) bool { return c.Reads(input.(histories.Operation)) }
	case c.Object != Any:
		m.Reads = func(input any) bool { return input.(histories.Operation).F == "read" }
	}
	return m
}

func reasonOf(result search.Result) string {
	if result.Outcome != search.Unknown {
		return ""
	}
	return result.Reason
}

// forPorcupine converts operations, without those that definitely failed.
func forPorcupine(operations []histories.Operation) []porcupine.Operation {
	list := make([]porcupine.Operation, 0, len(operations))
	for _, op := range operations {
		if inOrder(op) {
			list = append(list, forSearch(op))
		}
	}
	return list
}

func forSearch(op histories.Operation) porcupine.Operation {
	call, end := interval(op)
	return porcupine.Operation{ClientId: op.Process, Input: op, Output: op.Output, Call: call, Return: end, Metadata: op}
}

// interval returns the events between which an operation took effect, both included. A read that may be
// stale can return the value of any earlier time.
func interval(op histories.Operation) (call, end int64) {
	call, end = int64(op.Invoked), int64(op.Returned)
	if op.Stale {
		call = math.MinInt64
	}
	if op.Type == histories.Info {
		end = search.Never
	}
	return call, end
}
