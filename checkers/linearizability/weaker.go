package linearizability

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// Models returns the models that are decided for an object, the strictest first.
func (o Object) Models() []consistency.Model {
	switch o {
	case Register, Set, Counter, Queue:
		return []consistency.Model{
			consistency.Linearizable, consistency.Sequential, consistency.Regular, consistency.Eventual,
		}
	case List:
		return []consistency.Model{consistency.Linearizable, consistency.Sequential}
	}
	return []consistency.Model{consistency.Linearizable}
}

// Decides returns an error if a model is not decided for an object.
func (o Object) Decides(model consistency.Model) error {
	models := o.Models()
	if slices.Contains(models, model) {
		return nil
	}
	names := lists.Join(models, ", ", func(m consistency.Model) string { return string(m) })
	return fmt.Errorf("consistency %s: want one of %s for a %s", model, names, o)
}

// promisesLess reports whether a history may be valid although it is not linearizable.
func (c *Checker) promisesLess() bool {
	return c.Promised != "" && c.Promised != consistency.Linearizable
}

// maxUnasked bounds the searches for weaker models that were not promised. The limits of each search end most of them,
// at the same place on every machine.
const maxUnasked = time.Second

// standing is what a history has of a model.
type standing struct {
	outcome search.Outcome
	why     string // Illegal: with the key; Unknown: the limit
	core    []histories.Operation
}

// judgeWeaker decides the models below linearizability. The open keys are those that are not known to be linearizable.
func (c *Checker) judgeWeaker(
	ctx context.Context, run *checkers.Run, keys, open []*key,
) map[consistency.Model]standing {
	weaker := c.Object.Models()[1:]
	if len(weaker) == 0 {
		return nil
	}
	asked, unasked := newBudget(ctx, c.Limits), newBudget(ctx, checkers.Limits{Timeout: maxUnasked})
	defer asked.close()
	defer unasked.close()
	strange, end := c.strange(ctx, open), endOf(run)
	standings := make(map[consistency.Model]standing)
	for _, model := range weaker {
		b, oneKey, allKeys := unasked, unaskedEffort, unaskedEffort
		if model == c.Promised {
			b, oneKey, allKeys = asked, oneKeyEffort, allKeysEffort
		}
		all := worstOf(open, func(k *key) standing {
			switch at := slices.IndexFunc(k.operations, refusesExpected); {
			case strange[k] != "":
				return standing{why: strange[k]}
			case at >= 0:
				return standingOf(k.operations[at:at+1], refusedExpectedText(k.operations[at]))
			case model == consistency.Sequential:
				return c.sequential(b, oneKey, k)
			case model == consistency.Eventual:
				return c.eventual(k.operations, end)
			case c.Object == Queue:
				if s := standingOf(irregularQueue(k.operations, false)); s.outcome == search.Illegal {
					return s
				}
			}
			return standingOf(irregular(c.Object, k.operations, allReads))
		})
		if model == consistency.Sequential && all.outcome == search.Linearizable && len(keys) > 1 {
			all = c.together(b, allKeys, keys)
		}
		standings[model] = all
	}
	return standings
}

// together decides whether keys that are each sequential have one order.
func (c *Checker) together(b *budget, e effort, keys []*key) standing {
	all := c.sequential(b, e, keys...)
	if all.outcome == search.Unknown {
		all.why = "each key has an order, but the search for one order of all keys gave up: " + all.why +
			"; to decide it, record a shorter history with fewer clients"
	}
	return all
}

// worstOf returns the standing of the first key that violates a model, or else of one that is undecided.
func worstOf(keys []*key, judge func(k *key) standing) standing {
	worst := standing{outcome: search.Linearizable}
	for _, k := range keys {
		if one := judge(k); one.outcome != search.Linearizable {
			one.why = keyName(k.name) + ": " + one.why
			if worst = one; one.outcome == search.Illegal {
				break
			}
		}
	}
	return worst
}

// standingOf returns the standing of a violation, if there is one.
func standingOf(core []histories.Operation, why string) standing {
	if why == "" {
		return standing{outcome: search.Linearizable}
	}
	return standing{outcome: search.Illegal, why: why, core: core}
}

// strange returns the keys with an operation that the model does not know, and the reason: such an operation may have
// done anything, so that no model can be decided.
func (c *Checker) strange(ctx context.Context, keys []*key) map[*key]string {
	reasons := make(map[*key]string)
	for _, k := range keys {
		if slices.Contains([]Method{ByValues, ByRegisterSearch, ByOrder}, k.decided.method) {
			continue // these methods know all operations
		}
		if op, is := c.unknownToModel(ctx, k.operations); is {
			reasons[k] = notInModel(op)
		}
	}
	return reasons
}

// weigh adds to a result which models hold if linearizability does not, and decides by the promised one.
func (c *Checker) weigh(ctx context.Context, run *checkers.Run, result checkers.Result, keys []*key) checkers.Result {
	e := checkers.Find[*checkers.LinearizabilityEvidence](result)
	open := slices.DeleteFunc(slices.Clone(keys), func(k *key) bool { return k.decided.outcome == search.Linearizable })
	if len(open) == 0 || len(e.Violations) == 0 && !c.promisesLess() {
		return result
	}
	standings := c.judgeWeaker(ctx, run, keys, open)
	if len(e.Violations) > 0 {
		e.Violated = append(e.Violated, string(consistency.Linearizable))
	}
	for _, model := range c.Object.Models()[1:] {
		switch standings[model].outcome {
		case search.Linearizable:
			e.Satisfied = append(e.Satisfied, string(model))
		case search.Illegal:
			e.Violated = append(e.Violated, string(model))
		}
	}
	if c.promisesLess() {
		return c.byPromise(result, e, standings[c.Promised])
	}
	return result
}

// byPromise decides by a model below linearizability.
func (c *Checker) byPromise(
	result checkers.Result, e *checkers.LinearizabilityEvidence, promised standing,
) checkers.Result {
	strict := "it is undecided whether they are linearizable"
	if len(e.Violations) > 0 {
		strict = "though not linearizable: " + e.Violations[0].Explanation
	}
	result.Unfinished = promised.outcome == search.Unknown
	switch promised.outcome {
	case search.Linearizable:
		result.Verdict, result.Summary = checkers.Valid, c.claim(e)+"; "+strict
		e.Violations, e.Undecided = nil, nil
	case search.Illegal:
		result.Verdict = checkers.Invalid
		result.Summary = fmt.Sprintf("not %s: %s", c.Promised, promised.why)
		if len(promised.core) > 0 {
			e.Violations = []checkers.Violation{promised.violation(c.Promised)}
		}
	default:
		result.Verdict = checkers.Unknown
		result.Summary = fmt.Sprintf("undecided whether the operations are %s: %s", adjective(c.Promised), promised.why)
		e.Violations = nil
	}
	return result
}

// violation returns the violation of a model. It has no key if its operations are on several.
func (s standing) violation(model consistency.Model) checkers.Violation {
	v := checkers.Violation{Kind: "not " + string(model), Key: s.core[0].Key, Core: s.core, Explanation: s.why}
	for _, op := range s.core {
		if v.At = max(v.At, op.Call); op.Type != histories.Info {
			v.At = max(v.At, op.Return)
		}
		if op.Key != v.Key {
			v.Key = ""
		}
	}
	return v
}

// claim says what the check of the promised model has shown, if it found no violation.
func (c *Checker) claim(e *checkers.LinearizabilityEvidence) string {
	none := "no anomaly of these kinds was found in " + checkedOperations(e) + ": "
	switch {
	case c.Promised == consistency.Sequential:
	case c.Object == Counter:
		return none + "a read beyond the bounds that " + string(c.Promised) + " allows"
	case c.Object == Queue && c.Promised == consistency.Regular:
		return none + "a lost, invented or repeated element"
	case c.Object == Queue:
		return none + "a lost or invented element"
	}
	return allAre(e, c.Promised)
}
