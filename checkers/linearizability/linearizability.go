// Package linearizability decides whether the histories of objects are linearizable: whether each
// operation can have taken effect at one moment between its invoke and its completion (Herlihy and Wing,
// 1990). It explains each violation.
//
// A [Checker] checks a finished run, key by key, with the cheapest exact method, and reports the method.
// The packages below contain the methods: registers and ordered decide in linear time, search decides
// the rest. A [Live] checks a run while it is in progress.
//
// For a linearizable key there is an order that the package's independent Replay accepts, and Porcupine
// checks accepted registers again. For a violated key there is a core: operations that have no
// linearization by themselves, which Porcupine confirms.
// The core is small unless values repeat or the object is known by its model alone: see
// docs/checkers.md.
package linearizability

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// Checker checks each key by itself: a history is linearizable if and only if every key's history is
// (Herlihy and Wing, 1990).
//
// Events are ordered by index, not by time. The recorder assigns both under one lock, and indices are
// never equal.
type Checker struct {
	// Model is the sequential specification of one key. Inputs are histories.Operation. An indeterminate
	// operation has no end: the model must accept it as the last one, or without an effect. The zero
	// value selects the model of Object (package models).
	Model porcupine.Model
	// Object names the type of each key, if this package knows it. Then methods without a search apply.
	Object Object
	// Sums describes each key if it consists of numbers to which operations add. Nil: it does not, or Object says so.
	Sums *Sums
	// Reads reports whether an operation never changes the state of the model. It makes a search much
	// faster. Nil: not known; not needed with an Object.
	Reads func(op histories.Operation) bool
	// Optional lets a search leave out indeterminate operations, and try one only where it changes the state. That is
	// much faster with many of them, and right for a model in which each of them may have had no effect.
	Optional bool
	// Refusal returns why the model rejects an operation in a state. If it is set, a violation is explained by that
	// reason, and Porcupine confirms the orders that the search has found. It needs Optional and Model.DescribeState.
	Refusal func(state any, op histories.Operation) string
	// Promised is the model that must hold; empty: linearizability. See [Object.Models].
	Promised consistency.Model
	// Keys reports whether a key is checked. Nil: all are.
	Keys    func(key string) bool
	Limits  checkers.Limits
	Workers int // keys that are checked concurrently; 0: one per processor
}

// Name is "linearizability".
func (c *Checker) Name() string { return "linearizability" }

// Check checks every key, those with few operations first. One violated key makes the result invalid,
// even if others are undecided. When a budget ends, the result lists the undecided keys with the reason.
func (c *Checker) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	c = c.completed()
	keys := c.byKey(histories.Operations(run.History))
	evidence := &checkers.LinearizabilityEvidence{Methods: make(map[string]int)}
	informative := 0
	for _, k := range keys {
		evidence.Operations += k.counted - k.assumed
		evidence.Failed += len(k.operations) - k.counted
		informative += k.informative
	}
	keys = slices.DeleteFunc(keys, func(k *key) bool { return k.counted == 0 }) // All their operations have failed.
	evidence.Keys = len(keys)
	whole, cancel := withTimeout(ctx, c.Limits.Timeout)
	defer cancel()
	limits := c.Limits
	if c.promisesLess() {
		limits.Timeout /= 8 // the rest is for the promised model
	}
	budget := newBudget(whole, limits)
	c.decideAll(budget, keys)
	budget.close()
	var violated []*key
	for _, k := range keys {
		switch k.decided.outcome {
		case search.Illegal:
			violated = append(violated, k)
		case search.Unknown:
			evidence.Undecided = append(evidence.Undecided, checkers.Undecided{
				Key: k.name, Operations: k.counted, Reason: k.decided.reason,
			})
		}
		if k.decided.outcome != search.Unknown || k.decided.method == ByBounds {
			evidence.Methods[string(k.decided.method)]++
		}
	}
	var defect string
	if evidence.Violations, defect = c.explainAll(ctx, c.explainTime(whole), run, violated); defect != "" {
		return defective(evidence, defect)
	}
	weighed := c.weigh(whole, run, result(evidence, informative), keys)
	if c.Object != Register && c.Refusal == nil {
		return weighed
	}
	return c.confirm(whole, keys).addTo(weighed)
}

// defective returns the result of a check in which Porcupine has contradicted a fast method.
func defective(e *checkers.LinearizabilityEvidence, defect string) checkers.Result {
	return checkers.Result{
		Verdict: checkers.Unknown, Defect: defect, Evidence: e,
		Summary: "the checker has a bug, which is no evidence about the system: " + defect,
	}
}

// result makes the result from the evidence and the number of informative operations.
func result(e *checkers.LinearizabilityEvidence, informative int) checkers.Result {
	result := checkers.Result{Evidence: e}
	switch {
	case len(e.Violations) > 0:
		result.Verdict, result.Summary = checkers.Invalid, e.Violations[0].Explanation
		if more := len(e.Violations) - 1; more > 0 {
			result.Summary += fmt.Sprintf(" (and %d more of %d keys are not linearizable)", more, e.Keys)
		}
	case len(e.Undecided) > 0:
		result.Verdict = checkers.Unknown
		result.Unfinished = true
		result.Summary = fmt.Sprintf("%d of %s could not be decided: %s",
			len(e.Undecided), words.Plural(e.Keys, "key"), undecided(e.Undecided))
	case e.Operations == 0 && informative == 0:
		result.Verdict, result.Summary = checkers.Unknown, "nothing to check: no operation succeeded or has an unknown result"
	case informative == 0:
		result.Verdict = checkers.Unknown
		result.Summary = fmt.Sprintf("nothing to check: none of %d operations returned a result that could be wrong",
			e.Operations)
	default:
		result.Verdict = checkers.Valid
		result.Summary = allAre(e, consistency.Linearizable)
		if e.Failed > 0 { // so that the numbers add up to those of the statistics
			result.Summary += fmt.Sprintf(", and %d more failed without effect", e.Failed)
		}
	}
	return result
}

// checkedOperations returns a phrase such as "5 operations on 1 key".
func checkedOperations(e *checkers.LinearizabilityEvidence) string {
	return words.Plural(e.Operations, "operation") + " on " + words.Plural(e.Keys, "key")
}

// allAre says that the checked operations satisfy a model.
func allAre(e *checkers.LinearizabilityEvidence, model consistency.Model) string {
	if e.Operations == 1 {
		return fmt.Sprintf("%s is %s", checkedOperations(e), adjective(model))
	}
	return fmt.Sprintf("%s are %s", checkedOperations(e), adjective(model))
}

// adjective returns what operations are called that satisfy a model.
func adjective(model consistency.Model) string {
	if model == consistency.Eventual {
		return "eventually consistent"
	}
	return string(model)
}

// undecided lists keys by reason.
func undecided(list []checkers.Undecided) string {
	const maxNames = 10
	keys := make(map[string][]string)
	var reasons []string
	for _, u := range list {
		if keys[u.Reason] == nil {
			reasons = append(reasons, u.Reason)
		}
		keys[u.Reason] = append(keys[u.Reason], cmp.Or(u.Key, "the object"))
	}
	var parts []string
	for _, reason := range reasons {
		names := keys[reason]
		part := strings.Join(names[:min(len(names), maxNames)], ", ")
		if more := len(names) - maxNames; more > 0 {
			part += fmt.Sprintf(" and %d more", more)
		}
		parts = append(parts, fmt.Sprintf("%s (%s)", part, reason))
	}
	return strings.Join(parts, "; ")
}

// key is the history of one key with its decision.
type key struct {
	name        string
	operations  []histories.Operation // in order of invoke
	cluster     cluster               // set for explanations
	counted     int                   // operations that a linearization contains
	assumed     int                   // those of them that stand for the missing beginning of a history
	informative int                   // those of them whose results could be wrong
	decided     decision
}

func (c *Checker) byKey(operations []histories.Operation) []*key {
	counts := make(map[string]int) // lists that grow would leave four times their size as garbage
	for i := range operations {
		counts[operations[i].Key]++
	}
	byName := make(map[string]*key)
	var keys []*key
	for _, op := range operations {
		if !c.judges(op.Key) {
			continue
		}
		k := byName[op.Key]
		if k == nil {
			k = &key{name: op.Key, operations: make([]histories.Operation, 0, counts[op.Key])}
			byName[op.Key] = k
			keys = append(keys, k)
		}
		op.Refused = op.Refused && !c.Object.ignoresRefusal(op.F)
		k.add(op)
	}
	if c.Model.Partition != nil {
		return c.parts(keys)
	}
	return keys
}

func (k *key) add(op histories.Operation) {
	k.operations = append(k.operations, op)
	if inOrder(op) {
		k.counted++
		if grounds.IsAssumed(op.Process) {
			k.assumed++
		}
		k.informative += informative(&op)
	}
}

// judges reports whether a key is checked.
func (c *Checker) judges(key string) bool { return c.Keys == nil || c.Keys(key) }

// inOrder reports whether a linearization contains an operation. One that definitely failed has no
// effect and no place in the order.
func inOrder(op histories.Operation) bool { return op.Type != histories.Fail || op.Refused }

// informative returns 1 for an operation whose result depends on the state of the object, and 0 for
// others, such as a plain write.
func informative(op *histories.Operation) int {
	returned := !op.Output.IsNil() && !op.Output.Equal(op.Input)
	conditional := op.F == "cas" || op.F == "acquire" || op.F == "release"
	observes := returned || op.Input.IsNil() || conditional
	observed := op.Type == histories.OK && observes
	if op.Refused || observed {
		return 1
	}
	return 0
}

// decideAll decides the keys with a bounded number of workers.
func (c *Checker) decideAll(budget *budget, keys []*key) {
	bySize := slices.SortedStableFunc(slices.Values(keys), func(a, b *key) int {
		return cmp.Compare(a.counted, b.counted)
	})
	workers := c.Workers
	if workers <= 0 {
		workers = runtime.GOMAXPROCS(0)
	}
	var next atomic.Int64
	var pool sync.WaitGroup
	for range min(workers, len(bySize)) {
		pool.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(bySize); i = int(next.Add(1)) - 1 {
				k := bySize[i]
				k.decided = c.decide(budget, k.operations)
			}
		})
	}
	pool.Wait()
}
