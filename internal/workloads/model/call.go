package model

import (
	"encoding/base64"
	"errors"
	"math/rand/v2"
	"slices"

	"go.starlark.net/lib/json"
	"go.starlark.net/starlark"
)

// call is one run of a function of the model.
//
// A function that chooses between alternatives takes the first one, and leaves a branch for each of the others. The
// caller runs it again for each branch, from its beginning.
type call struct {
	thread *starlark.Thread
	// random is set only while the model chooses a request, which takes a single alternative.
	random *rand.Rand
	// mayBranch is true if the caller runs the other branches.
	mayBranch bool
	branch
	// chosen counts the choices that this run has made.
	chosen int
	others []branch
	// hasUnknown is true once the run has met an unknown value.
	hasUnknown bool
	// hasAskedForResult is true once the run has read op.result.
	hasAskedForResult bool
}

// branch determines a run of a function.
type branch struct {
	// choices has the alternative that the run takes at each of its first choices.
	choices []int
	// assumed has the encoded values that stand in place of some unknown ones, by their names.
	assumed map[string]string
}

const callKey = "call"

func newCall(random *rand.Rand) *call {
	c := &call{random: random}
	c.thread = &starlark.Thread{
		Print:      func(*starlark.Thread, string) {}, // A search calls each function in thousands of states.
		OnMaxSteps: func(thread *starlark.Thread) { thread.Cancel(errTooLong.Error()) },
	}
	c.thread.SetMaxExecutionSteps(maxSteps)
	c.thread.SetLocal(callKey, c)
	return c
}

// begin prepares a further run.
func (c *call) begin(b branch) {
	c.thread.Steps = 0
	c.thread.Uncancel()
	c.mayBranch = true
	c.branch = b
	c.chosen = 0
	c.hasUnknown = false
	c.hasAskedForResult = false
}

// choose returns one of n alternatives.
func (c *call) choose(n int) int {
	if c.random != nil {
		return c.random.IntN(n)
	}
	if c.chosen == len(c.choices) {
		for other := 1; other < n && len(c.others) <= maxBranches; other++ {
			c.others = append(c.others, branch{append(slices.Clone(c.choices), other), c.assumed})
		}
		c.choices = append(c.choices, 0)
	}
	c.chosen++
	return c.choices[c.chosen-1]
}

// builtin is a function that a model can call.
type builtin func(c *call, arguments starlark.Tuple, named []starlark.Tuple) (starlark.Value, error)

// predeclared has what a model can use besides the built-in functions of Starlark.
var predeclared = newPredeclared()

func newPredeclared() starlark.StringDict {
	functions := map[string]builtin{
		"require": require, "choose": choose, "request": request, "unbase64": unbase64,
		callName: callFunction, sizeName: spendOnSize,
	}
	for _, op := range operators {
		functions[nameOfOperator(op)] = operator(op)
	}
	all := starlark.StringDict{"json": json.Module}
	for name, function := range functions {
		all[name] = starlark.NewBuiltin(name, func(
			thread *starlark.Thread, _ *starlark.Builtin, arguments starlark.Tuple, named []starlark.Tuple,
		) (starlark.Value, error) {
			return function(thread.Local(callKey).(*call), arguments, named)
		})
	}
	return all
}

// refusal ends a run whose operation is illegal in its state.
type refusal struct{ reason string }

func (r *refusal) Error() string { return r.reason }

func require(_ *call, arguments starlark.Tuple, named []starlark.Tuple) (starlark.Value, error) {
	var condition, reason starlark.Value
	if err := starlark.UnpackPositionalArgs("require", arguments, named, 2, &condition, &reason); err != nil {
		return nil, errors.New(`want a condition and a reason, as in require(op.answer == 1, "the answer is wrong")`)
	}
	if condition.Truth() {
		return starlark.None, nil
	}
	text, isText := starlark.AsString(reason)
	if !isText {
		text = reason.String()
	}
	return nil, &refusal{text}
}

func choose(c *call, arguments starlark.Tuple, named []starlark.Tuple) (starlark.Value, error) {
	var iterable starlark.Iterable
	if err := starlark.UnpackPositionalArgs("choose", arguments, named, 1, &iterable); err != nil {
		return nil, err
	}
	alternatives := slices.Collect(starlark.Elements(iterable))
	if len(alternatives) == 0 {
		return nil, &refusal{"there is nothing to choose from"}
	}
	if !c.mayBranch && c.random == nil {
		return nil, errors.New("only the function of a request and next_request can call choose")
	}
	return alternatives[c.choose(len(alternatives))], nil
}

func unbase64(_ *call, arguments starlark.Tuple, named []starlark.Tuple) (starlark.Value, error) {
	var text string
	if err := starlark.UnpackPositionalArgs("unbase64", arguments, named, 1, &text); err != nil {
		return nil, err
	}
	decoded, err := base64.StdEncoding.DecodeString(text)
	return starlark.String(decoded), err
}
