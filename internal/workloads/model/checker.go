package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
	"go.starlark.net/starlark"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// Checker decides whether each key of a history is linearizable by a model.
type Checker struct {
	Model  *Model
	Limits checkers.Limits
}

// Name is "model".
func (Checker) Name() string { return declared.Model }

// Check returns unknown if the model has an error. The result has a mistake then, and also if a violation precedes all
// faults, because the model is as likely to be wrong as the system.
func (c Checker) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	j := &judge{model: c.Model, stop: stop, unfollowed: make(map[string]unfollowed)}
	var result checkers.Result
	if j.prepare(run.History); j.mistake == nil {
		result = j.linearizability(c.Limits).Check(ctx, run)
	}
	if j.mistake != nil {
		text := "the model has an error: " + j.mistake.Error()
		return checkers.Result{Verdict: checkers.Unknown, Summary: text, Mistake: text}
	}
	found := checkers.Find[*checkers.LinearizabilityEvidence](result)
	if result.Verdict != checkers.Invalid {
		return result
	}
	if why := j.withoutUnfollowed(found); len(found.Violations) == 0 {
		return checkers.Result{Verdict: checkers.Unknown, Summary: why, Evidence: found}
	}
	first := found.Violations[0]
	result.Summary = first.Explanation + checkers.AndMore(len(found.Violations)-1, "key")
	result.Title = "The model refuses an answer"
	if at := slices.IndexFunc(first.Core, func(op histories.Operation) bool { return op.Return == first.At }); at >= 0 {
		result.Title += " to " + words.SafeLine(exchangeOf(&first.Core[at]).Request, words.MaxTitle/2)
	}
	isEarlierFault := func(e histories.Event) bool { return e.Process == histories.Nemesis && e.Time <= first.At }
	if !slices.ContainsFunc(run.History, isEarlierFault) {
		result.Mistake = "the model and the system disagree without any fault: " + first.Explanation
	}
	return result
}

// judge is one check of a history. Its steps are safe for concurrent use.
type judge struct {
	model *Model
	// operations has the operations at the indices of their invocations.
	operations []*operation
	functions  map[string]*starlark.Function
	stop       context.CancelCauseFunc

	// hasMistake lets the steps fail at once, without the lock.
	hasMistake atomic.Bool
	mu         sync.Mutex
	mistake    error
	// unfollowed has the earliest such operation of each key.
	unfollowed map[string]unfollowed
}

// unfollowed is an operation of which the model could not tell every possible effect.
type unfollowed struct {
	call time.Duration
	why  string
}

// isModelled is false for the key of the probes, whose requests are not all recorded.
func isModelled(key string) bool { return key != keyscan.ReadyKey }

// prepare decodes the operations, and finds their functions.
func (j *judge) prepare(history []histories.Event) {
	j.functions = make(map[string]*starlark.Function)
	thread := new(starlark.Thread)
	clockFaults := lists.Filter(histories.FaultIntervals(history), func(f histories.FaultInterval) bool {
		return j.model.usesTime && strings.HasSuffix(f.Fault.Name, "clock")
	})
	timelessFrom := make(map[string]time.Duration)
	for _, op := range histories.Operations(history) {
		x := exchangeOf(&op)
		if x.Mistake != "" {
			j.mistake = errors.New(x.Mistake)
		}
		if isModelled(op.Key) && j.functions[x.Request] == nil && j.mistake == nil {
			j.functions[x.Request], j.mistake = j.model.functionOf(x.Request)
		}
		if j.mistake != nil {
			return
		}
		o := newOperation(&op, x, thread)
		if _, isKnown := timelessFrom[op.Key]; !isKnown {
			timelessFrom[op.Key] = firstActive(clockFaults, op.Call)
		}
		if op.Return > timelessFrom[op.Key] {
			o.began = math.Inf(-1)
			o.ended = math.Inf(1)
		}
		j.operations = append(j.operations, make([]*operation, op.Invoked+1-len(j.operations))...)
		j.operations[op.Invoked] = o
	}
}

// firstActive returns when the first fault began that had not been healed at a time.
func firstActive(faults []histories.FaultInterval, at time.Duration) time.Duration {
	for _, f := range faults {
		if healed := f.Last(histories.Healed); !healed.Happened() || healed.Time >= at {
			return f.Events[0].Time
		}
	}
	return histories.Forever
}

func (j *judge) linearizability(limits checkers.Limits) *linearizability.Checker {
	return &linearizability.Checker{
		Model: porcupine.Model{
			Init: func() any { return j.model.initial },
			Step: func(before, input, _ any) (bool, any) {
				return j.step(before.(states), input.(histories.Operation))
			},
			DescribeState: func(s any) string { return j.model.describe(s.(states)) },
			DescribeOperation: func(input, _ any) string {
				op := input.(histories.Operation)
				return exchangeOf(&op).String()
			},
		},
		Reads:    func(op histories.Operation) bool { return op.F == declared.Read },
		Optional: true, Refusal: j.refusal, Keys: isModelled, Limits: limits,
	}
}

// step returns the states after an operation, and reports whether it is legal.
//
// An explanation looks at beginnings of the history, in which the operations that are still open count as
// indeterminate.
// The model gets the recorded answers of those all the same.
func (j *judge) step(before states, op histories.Operation) (isLegal bool, after states) {
	recorded := j.operations[op.Invoked]
	isOptional := op.Type == histories.Info
	if recorded.result == failed || recorded.isRead && isOptional {
		return true, before
	}
	next := j.outcomeOf(before, op).next
	if len(next) == 0 {
		return isOptional, before
	}
	return true, statesOf(next)
}

func (j *judge) outcomeOf(before states, op histories.Operation) outcome {
	recorded := j.operations[op.Invoked]
	if j.hasMistake.Load() {
		return outcome{}
	}
	o, err := j.model.step(before, j.functions[recorded.request], recorded)
	if err == nil && o.unfollowed == nil {
		return o
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	described := words.SafeLine(exchangeOf(&op).String(), maxQuoted)
	if err != nil {
		j.mistake = cmp.Or(j.mistake, fmt.Errorf("%w; the operation was %s", err, described))
		j.hasMistake.Store(true)
		j.stop(err)
		return outcome{}
	}
	if earlier, exists := j.unfollowed[op.Key]; !exists || op.Call < earlier.call {
		why := fmt.Sprintf("the model cannot follow %s, because an answer is unknown: %v", described, o.unfollowed)
		j.unfollowed[op.Key] = unfollowed{op.Call, why}
	}
	return o
}

const maxQuoted = 200

// refusal returns the reason with which the model refuses an operation, and its line.
func (j *judge) refusal(before any, op histories.Operation) string {
	err := j.outcomeOf(before.(states), op).refused
	if err == nil {
		return ""
	}
	return fmt.Sprintf("%s (%s)", words.SafeLine(err.Error(), maxQuoted), j.model.lineIn(err))
}

// withoutUnfollowed makes the violations undecided that an unfollowed operation may explain, and returns why.
func (j *judge) withoutUnfollowed(found *checkers.LinearizabilityEvidence) (why string) {
	found.Violations = slices.DeleteFunc(found.Violations, func(v checkers.Violation) bool {
		earliest, exists := j.unfollowed[v.Key]
		if !exists || earliest.call > v.At {
			return false
		}
		found.Undecided = append(found.Undecided, checkers.Undecided{Key: v.Key, Reason: earliest.why})
		why = cmp.Or(why, earliest.why+"; op.known is False for a request without an answer")
		return true
	})
	return why
}
