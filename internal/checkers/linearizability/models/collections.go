package models

import (
	"cmp"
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
	stepKnown := func(state string, op histories.Operation) (bool, string) {
		if op.F != "read" && !slices.Contains(writes, op.F) {
			return false, state
		}
		return step(state, op)
	}
	return Of("", stepKnown, describe, func(state string) string { return cmp.Or(state, "nothing") })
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
	outcome := outcomeOf(op)
	if op.F == "read" || op.F == "add-and-get" {
		return fmt.Sprintf("%s → %s%s", op.F, op.Output, outcome)
	}
	return fmt.Sprintf("%s %s%s", op.F, op.Input, outcome)
}

// outcomeOf returns the end of the description of an operation, which is empty if it has succeeded.
func outcomeOf(op histories.Operation) string {
	if op.Type == histories.OK {
		return ""
	}
	return " (" + op.Type.String() + ")"
}
