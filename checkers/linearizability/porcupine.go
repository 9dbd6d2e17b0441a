package linearizability

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// Porcupine supports only a time-out, at which it leaks a goroutine. Here it ends because its model rejects
// every step once a limit is reached.

// askPorcupine returns Porcupine's answer; Unknown with a reason if the context or the steps ended
// first.
func askPorcupine(
	ctx context.Context, model porcupine.Model, history []porcupine.Operation, maxSteps int64,
) (outcome search.Outcome, reason string) {
	g := &boundedModel{ctx: ctx, left: maxSteps}
	result := porcupine.CheckOperationsTimeout(g.bind(model), history, 0)
	return g.outcome(result)
}

// picturePorcupine returns the partial linearizations for a picture.
func picturePorcupine(
	ctx context.Context, model porcupine.Model, history []porcupine.Operation, maxSteps int64,
) porcupine.LinearizationInfo {
	g := &boundedModel{ctx: ctx, left: maxSteps}
	_, info := porcupine.CheckOperationsVerbose(g.bind(model), history, 0)
	return info
}

// boundedModel wraps a model with limits.
type boundedModel struct {
	ctx   context.Context
	left  int64
	ended atomic.Pointer[string] // the limit that was reached; nil: none
}

func (g *boundedModel) end(reason string) { g.ended.CompareAndSwap(nil, &reason) }

func (g *boundedModel) outcome(result porcupine.CheckResult) (search.Outcome, string) {
	// A linearization is valid even if a limit was reached meanwhile. Illegal is valid only if the search
	// was complete.
	switch {
	case result == porcupine.Ok:
		return search.Linearizable, ""
	case g.ended.Load() != nil:
		return search.Unknown, *g.ended.Load()
	case result == porcupine.Illegal:
		return search.Illegal, ""
	default:
		return search.Unknown, "Porcupine returned no answer"
	}
}

// bind returns a model that rejects every step once a limit is reached. It also recovers a panic of the
// model, which would happen in a goroutine of Porcupine, where no caller can recover it.
func (g *boundedModel) bind(model porcupine.Model) porcupine.Model {
	step, stepContext := model.Step, model.StepContext
	if stepContext == nil {
		stepContext = func(_ context.Context, state, input, output any) (bool, any) { return step(state, input, output) }
	}
	model.Step = nil
	model.StepContext = func(ctx context.Context, state, input, output any) (ok bool, next any) {
		if g.ended.Load() != nil {
			return false, state
		}
		if g.left--; g.left < 0 {
			g.end(tooManySteps)
		}
		if len(alternativesOf(state)) > maxAlternatives {
			g.end(tooManySteps)
			return false, state
		}
		if g.ctx.Err() != nil {
			g.end(cancelReason(g.ctx))
		}
		defer func() {
			if cause := recover(); cause != nil {
				g.end(fmt.Sprintf("the model failed: %v\n%s", cause, judging.PanicStack()))
				ok, next = false, state
			}
		}()
		return stepContext(ctx, state, input, output)
	}
	return model
}

const tooManySteps = "Porcupine reached its limit of steps"

// maxAlternatives limits the states that are followed together, because their number can multiply with each step.
const maxAlternatives = 500

// alternativesOf returns nil unless a state is [search.Uncertain].
func alternativesOf(state any) []any {
	if uncertain, is := state.(search.Uncertain); is {
		return uncertain.Alternatives()
	}
	return nil
}
