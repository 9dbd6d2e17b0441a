package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen"
)

// peerVariable names a history that this program checks with Porcupine, as a process whose use can be measured.
const peerVariable = "CAPSIZE_BENCH_PORCUPINE"

func peer(ctx context.Context, path string) *exec.Cmd {
	command := exec.CommandContext(ctx, os.Args[0])
	command.Env = append(os.Environ(), peerVariable+"="+path)
	return command
}

// request is an operation on a string, with its argument or its result.
type request struct{ f, key, text string }

// keyValue is a store of strings that is partitioned by key, like the model with which Porcupine tests itself.
var keyValue = porcupine.Model{
	Partition: func(all []porcupine.Operation) [][]porcupine.Operation {
		byKey := make(map[string][]porcupine.Operation)
		for _, op := range all {
			key := op.Input.(request).key
			byKey[key] = append(byKey[key], op)
		}
		return slices.Collect(maps.Values(byKey))
	},
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		switch r := input.(request); r.f {
		case "read":
			return state == r.text, state
		case "write":
			return true, r.text
		default:
			return true, state.(string) + r.text
		}
	},
}

// runPeer checks a history with Porcupine, and returns the exit status that the checker has for the verdict.
func runPeer(path string) int {
	var events []histories.Event
	file, err := os.Open(path)
	if err == nil {
		events, err = jepsen.Read(file)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 3
	}
	var all []porcupine.Operation
	for _, op := range histories.Operations(events) {
		word, _ := op.Output.Int()
		text, _ := histories.TextOf(word)
		all = append(all, porcupine.Operation{
			Input: request{op.F, op.Key, text}, Call: int64(op.Invoked), Return: int64(op.Returned),
		})
	}
	if porcupine.CheckOperations(keyValue, all) {
		return 0
	}
	return 1
}
