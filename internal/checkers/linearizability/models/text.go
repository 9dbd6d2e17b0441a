package models

import (
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
)

// Text is the model of a register that holds a string, which is empty at first. "append" adds to its end. An
// indeterminate change always takes effect; one that never did comes last.
func Text() porcupine.Model {
	return Of("", stepText, describe, func(state string) string { return state })
}

// TextFor is [Text] for one history, or a part of it. If no read of the history begins with a text, none can follow it
// before the next write, so all such texts are one state. That removes nearly all orders of concurrent appends from a
// search.
func TextFor(operations []histories.Operation) porcupine.Model {
	var results []string
	for i := range operations {
		if op := &operations[i]; op.F == "read" && op.Type == histories.OK {
			results = append(results, textOf(op.Output))
		}
	}
	slices.Sort(results)
	model := Text()
	model.Step = func(s, input, _ any) (bool, any) {
		op := input.(histories.Operation)
		state, readable := s.(string)
		switch {
		case !readable && op.F == "read":
			return op.Type != histories.OK, s
		case !readable && op.F == "append":
			return !op.Input.IsNil(), s
		}
		ok, next := stepText(state, op)
		if !ok || op.F == "read" {
			return ok, s
		}
		if at, _ := slices.BinarySearch(results, next); at < len(results) && strings.HasPrefix(results[at], next) {
			return ok, results[at][:len(next)]
		}
		return ok, unreadText{}
	}
	model.DescribeState = func(s any) string {
		if text, readable := s.(string); readable {
			return text
		}
		return "a text with which no read begins"
	}
	return model
}

// unreadText is the state that stands for all texts with which no read begins.
type unreadText struct{}

func stepText(state string, op histories.Operation) (bool, string) {
	switch op.F {
	case "read":
		return op.Type != histories.OK || textOf(op.Output) == state, state
	case "write":
		return !op.Input.IsNil(), textOf(op.Input)
	case "append":
		return !op.Input.IsNil(), state + textOf(op.Input)
	}
	return false, state
}

// textOf returns the text of a value; nothing is the empty text.
func textOf(v histories.Value) string {
	if v.IsNil() {
		return ""
	}
	if n, is := v.Int(); is {
		if text, is := histories.TextOf(n); is {
			return text
		}
	}
	return v.String()
}
