// Package stores has the models and checkers for the stores that other projects test: the key-value store of MIT
// 6.5840, and etcd with its watches.
package stores

import (
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
)

// The operations of MIT 6.5840 that a register of strings does not have.
const (
	// VersionedPut takes [version, value], and succeeds if the key has that version, which it increments. A refusal
	// returns nothing if the key was missing. The result "maybe" says that the put was decided during the call, but that
	// the client did not learn how: the lab's ErrMaybe.
	VersionedPut = "versioned-put"
	// AppendReturningOld appends to a string and returns the string as it was before.
	AppendReturningOld = "append-returning-old"
)

// KeyValueCheckers returns the checkers for strings with versions. A read returns the string, or [version, string].
func KeyValueCheckers(limits checkers.Limits) []checkers.Checker {
	show := func(s versioned) string { return fmt.Sprintf("%q in version %d", s.text, s.version) }
	model := models.Of(versioned{}, versioned.step, describe, show)
	reads := func(op histories.Operation) bool { return op.F == "read" || op.Refused }
	return []checkers.Checker{&linearizability.Checker{Model: model, Reads: reads, Limits: limits}}
}

// versioned is the state of a key. Its version is 0 while it is missing.
type versioned struct {
	text    string
	version int64
}

func (s versioned) step(op histories.Operation) (bool, versioned) {
	unknown := op.Type == histories.Info
	switch op.F {
	case "read":
		if pair, _ := op.Output.Ints(); len(pair) == 2 {
			return s == versioned{textOf(histories.Int(pair[1])), pair[0]}, s
		}
		return unknown || s.text == textOf(op.Output) && (s.version == 0 || !op.Output.IsNil()), s
	case "write":
		return true, versioned{text: textOf(op.Input)}
	case "append", AppendReturningOld:
		return unknown || op.F == "append" || s.text == textOf(op.Output), versioned{text: s.text + textOf(op.Input)}
	case VersionedPut:
		pair, _ := op.Input.Ints()
		switch _, maybe := op.Output.Int(); {
		case len(pair) != 2:
		case pair[0] == s.version:
			return !op.Refused, versioned{textOf(histories.Int(pair[1])), s.version + 1}
		case op.Refused:
			return !op.Output.IsNil() || s.version == 0, s
		default:
			return unknown || maybe, s
		}
	}
	return false, s
}

// textOf returns the text of a value. Nothing is the empty text.
func textOf(v histories.Value) string {
	if n, is := v.Int(); is {
		if text, is := histories.TextOf(n); is {
			return text
		}
		return v.String()
	}
	return ""
}

func describe(op histories.Operation) string {
	return fmt.Sprintf("%s %s → %s (%s)", op.F, op.Input, op.Output, op.Type)
}
