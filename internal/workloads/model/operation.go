package model

import (
	"encoding/json/jsontext"
	"errors"
	"math"

	"go.starlark.net/lib/json"
	"go.starlark.net/starlark"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// These are the results of an operation besides those of a [histories.Exchange].
const (
	failed        = "failed"
	indeterminate = "unknown"
)

// operation is an operation of a history with its decoded values, which are frozen.
type operation struct {
	request, key, result string
	isRead               bool
	// isQuestion is true if the operation is made up, to learn which answers the model allows.
	isQuestion          bool
	process             int
	value, args, answer starlark.Value
	// began and ended are in seconds, and infinite if they are not known.
	began, ended float64
}

// exchangeOf returns an operation as an exchange, even if it is one of a built-in workload.
func exchangeOf(op *histories.Operation) histories.Exchange {
	x, is := op.Exchange()
	if !is {
		x = histories.Exchange{Request: op.F, Value: jsontext.Value(op.Input.String()), Result: histories.Succeeded}
		x.Answer = jsontext.Value(op.Output.String())
	}
	switch {
	case op.Refused:
		x.Result = histories.WasRefused
	case op.Type == histories.Fail:
		x.Result = failed
	case op.Type == histories.Info:
		x.Result = indeterminate
	}
	return x
}

func newOperation(op *histories.Operation, x histories.Exchange, thread *starlark.Thread) *operation {
	o := &operation{
		request: x.Request, key: op.Key, result: x.Result, isRead: op.F == declared.Read, process: op.Process,
		value: fromJSON(thread, x.Value), args: noArgs, answer: fromJSON(thread, x.Answer),
		began: op.Call.Seconds(), ended: op.Return.Seconds(),
	}
	if x.Args != nil {
		o.args = fromJSON(thread, x.Args)
	}
	if op.Return == histories.Forever {
		o.ended = math.Inf(1)
	}
	return o
}

var noArgs = fromJSON(new(starlark.Thread), jsontext.Value("{}"))

// fromJSON returns a frozen value. JSON that Starlark cannot represent, such as 1e999, stays a text.
func fromJSON(thread *starlark.Thread, text jsontext.Value) starlark.Value {
	if text == nil {
		return starlark.None
	}
	v, err := starlark.Call(thread, json.Module.Members["decode"], starlark.Tuple{starlark.String(text)}, nil)
	if err != nil {
		return starlark.String(text)
	}
	v.Freeze()
	return v
}

// view is an operation as a function gets it. Its call is nil if the model chooses a request.
type view struct {
	*operation
	call *call
}

// String returns the name of the request.
func (v view) String() string { return v.request }

// Type is "operation".
func (view) Type() string { return "operation" }

// Freeze does nothing, because the values are frozen.
func (view) Freeze() {}

// Truth is true.
func (view) Truth() starlark.Bool { return true }

// Hash fails.
func (view) Hash() (uint32, error) { return 0, errors.New("unhashable: operation") }

// AttrNames returns the names of the fields.
func (view) AttrNames() []string {
	return []string{"answer", "args", "began", "ended", "key", "known", "process", "request", "result", "value"}
}

// Attr returns a field, or nil if there is none.
func (v view) Attr(name string) (starlark.Value, error) {
	isOpen := v.call != nil && v.result == indeterminate
	switch name {
	case "request":
		return starlark.String(v.request), nil
	case "key":
		return starlark.String(v.key), nil
	case "process":
		return starlark.MakeInt(v.process), nil
	case "value":
		return v.value, nil
	case "args":
		return v.args, nil
	case "began":
		return starlark.Float(v.began), nil
	case "ended":
		return starlark.Float(v.ended), nil
	case "known":
		return starlark.Bool(v.result != indeterminate), nil
	case "answer":
		if isOpen {
			return v.call.unknown(name), nil
		}
		return v.answer, nil
	case "result":
		if isOpen {
			return v.call.unknown(name), nil
		}
		if v.call != nil {
			v.call.hasAskedForResult = true
		}
		return starlark.String(v.result), nil
	}
	return nil, nil
}
