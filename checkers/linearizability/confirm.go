package linearizability

import (
	"context"
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// A bug in the fast methods for registers could accept a wrong history, and nobody would notice. So Porcupine checks
// the accepted keys again, with a plain model that shares no code with those methods. Its limits count operations and
// steps, so a history has the same result on every machine.

// scope limits what Porcupine gets of a history.
type scope struct {
	// operations is the size of a sample, and of a part of a file that is in memory at one time.
	operations int
	// keyOperations is the length at which a key is cut, because Porcupine's memory grows with the square of it.
	keyOperations int
	// stepsPerOperation is what each operation adds to the steps that the keys share.
	stepsPerOperation int64
}

var (
	defaultScope  = scope{operations: 20_000, keyOperations: 5_000, stepsPerOperation: 20}
	completeScope = scope{operations: 200_000, keyOperations: 50_000, stepsPerOperation: 2_000}
)

const (
	// initialSteps lets Porcupine finish a hard key that comes before the easy ones have left any steps over.
	initialSteps = 20_000
	// maxPorcupineBytes limits the steps of one key, because each step may store a bit for every operation.
	maxPorcupineBytes = 1 << 30
	// bytesPerStep is what Porcupine stores for a step besides those bits.
	bytesPerStep = 160
)

// confirmation is the progress of Porcupine through the accepted keys of one history.
type confirmation struct {
	scope
	model         porcupine.Model
	isOfRegisters bool
	steps         int64  // The next key may use half of these steps, besides its own.
	keys          int    // Porcupine has found an order for this many whole keys.
	beginnings    int    // It has found an order for the beginnings of this many further keys.
	defect        string // This names the first key that Porcupine has rejected.
}

func (c *Checker) newConfirmation() *confirmation {
	p := &confirmation{scope: defaultScope, model: c.Model, isOfRegisters: c.Refusal == nil, steps: initialSteps}
	if c.Limits.RequireComplete {
		p.scope = completeScope
	}
	if p.isOfRegisters {
		p.model = models.Register()
	}
	return p
}

// confirm gives Porcupine the keys that the other methods have accepted, or a sample of a large history.
func (c *Checker) confirm(ctx context.Context, keys []*key) *confirmation {
	p := c.newConfirmation()
	stride := 1
	if !c.Limits.RequireComplete {
		stride = p.stride(lists.Map(keys, func(k *key) int { return len(k.operations) }))
	}
	for i := 0; i < len(keys); i += stride {
		k := keys[i]
		operations := k.operations
		switch {
		case c.Refusal != nil && k.decided.outcome == search.Linearizable:
			// An order without an indeterminate operation is a proof too, and each of them can double Porcupine's search.
			operations = lists.Filter(operations, func(op histories.Operation) bool { return !k.decided.omitted[op.Invoked] })
		case !k.decided.acceptsRegister():
			continue
		}
		isCut := len(operations) > p.keyOperations
		if isCut {
			operations = prefixUntil(operations, operations[p.keyOperations].Invoked-1)
		}
		p.check(ctx, k.name, operations, isCut)
	}
	return p
}

// acceptsRegister reports whether a method for registers has found a key linearizable.
func (d decision) acceptsRegister() bool {
	return d.outcome == search.Linearizable && (d.method == ByValues || d.method == ByRegisterSearch)
}

// stride returns the least power of two n for which every n-th key fits into a sample. The argument has the number of
// operations of each key. Such a sample is spread over the whole run, and only loses keys as a history grows.
func (s scope) stride(lengths []int) int {
	for stride := 1; ; stride *= 2 {
		total := 0
		for i := 0; i < len(lengths); i += stride {
			total += min(lengths[i], s.keyOperations)
		}
		if total <= s.operations {
			return stride
		}
	}
}

// check asks Porcupine about an accepted key, or about its beginning, which must be linearizable if the whole key is.
func (p *confirmation) check(ctx context.Context, name string, operations []histories.Operation, isCut bool) {
	if p.defect != "" || ctx.Err() != nil {
		return
	}
	// An operation with an unknown result may have had no effect, so an order without it is a proof too. Only a rejection
	// needs the whole history.
	outcome := search.Illegal
	if p.isOfRegisters {
		outcome = p.ask(ctx, withoutUnseen(operations))
	}
	if outcome == search.Illegal {
		outcome = p.ask(ctx, forPorcupine(operations))
	}
	switch {
	case outcome == search.Illegal:
		p.defect = fmt.Sprintf("%s was accepted as linearizable, but Porcupine finds no linearization", keyName(name))
	case outcome == search.Linearizable && isCut:
		p.beginnings++
	case outcome == search.Linearizable:
		p.keys++
	}
}

// ask returns the answer of Porcupine, and saves the steps that it has not needed for later keys.
func (p *confirmation) ask(ctx context.Context, history []porcupine.Operation) search.Outcome {
	length := int64(len(history))
	own := length * p.stepsPerOperation
	allowed := min(own+p.steps/2, maxPorcupineBytes/(length/8+bytesPerStep))
	bounded := &boundedModel{ctx: ctx, left: allowed}
	result := porcupine.CheckOperationsTimeout(bounded.bind(p.model), history, 0)
	used := allowed - max(bounded.left, 0)
	p.steps += own - used
	outcome, _ := bounded.outcome(result)
	return outcome
}

// withoutUnseen converts a register's operations for Porcupine. It leaves out those with an unknown result whose value
// nobody has seen, because each of them can double the search.
func withoutUnseen(operations []histories.Operation) []porcupine.Operation {
	seen := make(map[int64]bool)
	for i := range operations {
		if value, found := operations[i].Output.Int(); found {
			seen[value] = true
		}
		if pair, _ := operations[i].Input.Ints(); len(pair) == 2 {
			seen[pair[0]] = true
		}
	}
	history := make([]porcupine.Operation, 0, len(operations))
	for _, op := range operations {
		value, writes := writtenValue(op)
		isSeen := writes && seen[value] || isDelete(op)
		if inOrder(op) && (op.Type != histories.Info || isSeen) {
			call, end := interval(op)
			history = append(history, porcupine.Operation{Input: op, Call: call, Return: end})
		}
	}
	return history
}

// addTo returns a result with what Porcupine has found.
func (p *confirmation) addTo(result checkers.Result) checkers.Result {
	e := checkers.Find[*checkers.LinearizabilityEvidence](result)
	e.Confirmed, e.ConfirmedBeginnings = p.keys, p.beginnings
	if p.defect != "" {
		return defective(e, p.defect)
	}
	if result.Verdict == checkers.Valid {
		result.Summary += fmt.Sprintf("; Porcupine confirmed %d of %s", p.keys, words.Plural(e.Keys, "key"))
		if p.beginnings > 0 {
			result.Summary += fmt.Sprintf(", and the beginning of %d", p.beginnings)
		}
	}
	return result
}
