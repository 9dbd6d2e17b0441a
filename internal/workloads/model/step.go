package model

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"go.starlark.net/starlark"

	"github.com/capsize-raft/capsize/histories"
)

// maxBranches limits the runs of a function for one operation in one state.
const maxBranches = 10_000

var errTooManyBranches = fmt.Errorf("an operation has more than %d possibilities in one state", maxBranches)

// outcome is what an operation does in some states.
type outcome struct {
	// next has the encoded states that can follow. It is empty if the operation is illegal.
	next []string
	// answers describes what each legal branch has assumed about an unknown answer.
	answers []string
	// refused is the error with which the first branch has refused the operation, or nil.
	refused error
	// unfollowed is the error of a branch that could not go on with an unknown value, or nil.
	unfollowed error
}

var calls = sync.Pool{New: func() any { return newCall(nil) }}

// step runs the function of an operation in each of some states. An error is a mistake in the model.
func (m *Model) step(before states, function *starlark.Function, op *operation) (o outcome, _ error) {
	c := calls.Get().(*call)
	defer calls.Put(c)
	for _, encoded := range before.each() {
		c.others = append(c.others[:0], branch{})
		for runs := 0; len(c.others) > 0; runs++ {
			if runs+len(c.others) > maxBranches {
				return o, fmt.Errorf("%s: %w", lineOf(function), errTooManyBranches)
			}
			c.begin(c.others[len(c.others)-1])
			c.others = c.others[:len(c.others)-1]
			next, err := m.run(c, function, op, encoded)
			switch {
			case err == nil:
				o.next = append(o.next, next)
				if op.isQuestion {
					o.answers = append(o.answers, fmt.Sprint(c.assumed))
				}
			case errors.As(err, new(*refusal)):
				o.refused = cmp.Or(o.refused, err)
			case c.hasUnknown && c.thread.Steps < maxSteps:
				o.unfollowed = cmp.Or(o.unfollowed, err)
			default:
				return o, err
			}
		}
	}
	return o, nil
}

// run runs one branch of a function, and returns the encoded state after it.
func (m *Model) run(c *call, function *starlark.Function, op *operation, encoded string) (string, error) {
	own := m.stateOf(encoded, c)
	returned, err := starlark.Call(c.thread, function, starlark.Tuple{own, view{op, c}}, nil)
	wasDeclined := op.result == histories.WasRefused || op.result == histories.NotFound
	switch {
	case wasDeclined && !op.isRead && !c.hasAskedForResult && c.thread.Steps < maxSteps:
		return encoded, nil
	case errors.As(err, new(*refusal)):
		return "", err
	case err != nil:
		return "", m.withLine(err)
	case returned != starlark.None:
		return "", fmt.Errorf("%s: %s returns a value, which has no effect: change the fields of the state, and refuse "+
			"an answer with require", lineOf(function), function.Name())
	}
	next, err := encode(starlark.Tuple(own.values))
	switch {
	case err != nil:
		return "", fmt.Errorf("%s: %w", lineOf(function), err)
	case op.isRead && next != encoded:
		return "", fmt.Errorf("%s: %s changes the state, but it is a read", lineOf(function), function.Name())
	}
	return next, nil
}
