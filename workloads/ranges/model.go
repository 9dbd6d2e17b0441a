package ranges

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
)

// Model returns the model of one space. Inputs are [histories.Operation]; outputs are ignored. A state
// is the items as text, "item=value", in order and separated by spaces.
func Model() porcupine.Model {
	describe := func(op histories.Operation) string { return fmt.Sprintf("%s %s → %s", op.F, op.Input, op.Output) }
	return models.Of("", step, describe, func(state string) string { return "{" + strings.TrimSpace(state) + "}" })
}

func step(state string, op histories.Operation) (bool, string) {
	one, single := op.Input.Int()
	two, pair := op.Input.Ints()
	pair = pair && len(two) == 2
	switch {
	case op.Refused: // No operation has a condition, so this only says that it had no effect.
		return true, state
	case op.F == Put && pair:
		return true, put(state, two[0], two[1])
	case op.F == Delete && single:
		return true, without(state, one, one+1)
	case op.F == DeleteRange && pair:
		return true, without(state, two[0], two[1])
	case op.F == Range && pair:
		return op.Type != histories.OK || returned(op.Output, within(state, two[0], two[1])), state
	}
	return false, state
}

// entries returns the items of a state with their values, as text.
func entries(state string) []string { return strings.Fields(state) }

func itemOf(entry string) int64 {
	item, _, _ := strings.Cut(entry, "=")
	n, _ := strconv.ParseInt(item, 10, 64) // written by put
	return n
}

func joined(list []string) string { return strings.Join(list, " ") }

func put(state string, item, value int64) string {
	list := entries(state)
	entry := fmt.Sprintf("%d=%d", item, value)
	at, there := slices.BinarySearchFunc(list, item, func(e string, item int64) int { return int(itemOf(e) - item) })
	if there {
		list[at] = entry
	} else {
		list = slices.Insert(list, at, entry)
	}
	return joined(list)
}

func without(state string, from, to int64) string {
	return joined(slices.DeleteFunc(entries(state), func(e string) bool { return itemOf(e) >= from && itemOf(e) < to }))
}

func within(state string, from, to int64) []string {
	return slices.DeleteFunc(entries(state), func(e string) bool { return itemOf(e) < from || itemOf(e) >= to })
}

// returned reports whether a read returned exactly these items.
func returned(read histories.Value, list []string) bool {
	got, ok := read.Micros()
	if !ok || len(got) != len(list) {
		return ok && len(list) == 0 && len(got) == 0
	}
	for i, m := range got {
		value, plain := m.Value.Int()
		if !plain || list[i] != fmt.Sprintf("%s=%d", m.Key, value) {
			return false
		}
	}
	return true
}
