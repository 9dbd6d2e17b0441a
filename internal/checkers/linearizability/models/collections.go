package models

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// The states of these models are text: the elements of a list in order of time, those of a set in ascending
// order, or the sum. An indeterminate write always takes effect; one that never did comes last.

// List is the model of an append-only list.
func List() porcupine.Model { return collection(stepList, "append") }

// Set is the model of a set without removals.
func Set() porcupine.Model { return collection(stepSet, "add") }

// Counter is the model of a counter.
func Counter() porcupine.Model { return collection(stepCounter, "add", "add-and-get") }

func collection(step func(state string, op histories.Operation) (bool, string), writes ...string) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(s, input, _ any) (bool, any) {
			op := input.(histories.Operation)
			if op.F != "read" && !slices.Contains(writes, op.F) {
				return false, s
			}
			return step(s.(string), op)
		},
		DescribeOperation: func(input, _ any) string { return describe(input.(histories.Operation)) },
		DescribeState:     describeState,
	}
}

func describeState(s any) string {
	if s == "" {
		return "nothing"
	}
	return s.(string)
}

// text writes elements as in a state.
func text(elements []int64) string {
	return lists.Join(elements, " ", func(element int64) string { return strconv.FormatInt(element, 10) })
}

func with(state string, element int64) string {
	return strings.TrimPrefix(state+" "+strconv.FormatInt(element, 10), " ")
}

func stepList(state string, op histories.Operation) (bool, string) {
	if op.F == "read" {
		got, ok := op.Output.Elements()
		return op.Type != histories.OK || ok && text(got) == state, state
	}
	element, ok := op.Input.Int()
	return ok, with(state, element)
}

func stepSet(state string, op histories.Operation) (bool, string) {
	if op.F == "read" {
		got, ok := op.Output.Elements()
		return op.Type != histories.OK || ok && text(slices.Sorted(slices.Values(got))) == state, state
	}
	element, ok := op.Input.Int()
	var elements []int64
	for word := range strings.FieldsSeq(state) {
		n, _ := strconv.ParseInt(word, 10, 64) // written by with
		elements = append(elements, n)
	}
	at, there := slices.BinarySearch(elements, element)
	if !there {
		elements = slices.Insert(elements, at, element)
	}
	return ok, text(elements)
}

func stepCounter(state string, op histories.Operation) (bool, string) {
	sum, _ := strconv.ParseInt(state, 10, 64) // "" is 0
	result, returned := op.Output.Int()
	if op.F == "read" {
		return op.Type != histories.OK || result == sum && (returned || op.Output.IsNil()), state
	}
	delta, ok := op.Input.Int()
	sum += delta
	if op.F == "add-and-get" && op.Type == histories.OK {
		ok = ok && returned && result == sum
	}
	return ok, strconv.FormatInt(sum, 10)
}

// describe formats an operation for pictures.
func describe(op histories.Operation) string {
	outcome := ""
	if op.Type != histories.OK {
		outcome = " (" + op.Type.String() + ")"
	}
	if op.F == "read" || op.F == "add-and-get" {
		return fmt.Sprintf("%s → %s%s", op.F, op.Output, outcome)
	}
	return fmt.Sprintf("%s %s%s", op.F, op.Input, outcome)
}
