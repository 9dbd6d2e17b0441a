package models

import (
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
)

// Registers is the model of several registers that one transaction reads and writes atomically. A state is text: the
// written registers in order of their names, with their values.
func Registers() porcupine.Model {
	return Of("", stepRegisters, describe, func(state string) string { return "{" + state + "}" })
}

func stepRegisters(state string, op histories.Operation) (bool, string) {
	value := op.Input
	if op.Type == histories.OK {
		value = op.Output
	}
	micros, ok := value.Micros()
	list := strings.Split(state, "\n")
	for _, m := range micros {
		name := fmt.Sprintf("%q=", m.Key)
		at, there := slices.BinarySearchFunc(list, name, func(entry, name string) int {
			return strings.Compare(entry[:min(len(entry), len(name))], name)
		})
		switch entry := name + m.Value.String(); {
		case m.F == "w" && there:
			list[at] = entry
		case m.F == "w":
			list = slices.Insert(list, at, entry)
		case m.F != "r":
			return false, state
		case op.Type == histories.OK && (there && list[at] != entry || !there && !m.Value.IsNil()):
			return false, state
		}
	}
	return ok, strings.Join(list, "\n")
}
