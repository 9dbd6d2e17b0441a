package maelstrom

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Codes with a special meaning for the client.
const (
	notSupported       = 10
	unavailable        = 11
	noSuchKey          = 20
	preconditionFailed = 22
	ownCodes           = 1000 // codes from here on are defined by the node's author
)

// code is an error of the protocol.
type code struct {
	name string
	// definite is true if the operation did not happen and never will. All other errors, including those with
	// the node's own codes, are indeterminate, as they are for Maelstrom.
	definite bool
}

// codes are the errors that the protocol defines (doc/protocol.md, "Errors").
var codes = map[int]code{
	0:  {"timeout", false},
	1:  {"node-not-found", true},
	10: {"not-supported", true},
	11: {"temporarily-unavailable", true},
	12: {"malformed-request", true},
	13: {"crash", false},
	14: {"abort", true},
	20: {"key-does-not-exist", true},
	21: {"key-already-exists", true},
	22: {"precondition-failed", true},
	30: {"txn-conflict", true},
}

// protocolError is an answer of type "error".
type protocolError struct {
	code int
	text string
}

// Error begins with the code, which documented looks for.
func (f *protocolError) Error() string {
	name := cmp.Or(codes[f.code].name, "defined by the node")
	return fmt.Sprintf("error %d (%s): %s", f.code, name, f.text)
}

// Is reports a request that the node does not support as [errors.ErrUnsupported], so that it is not retried.
func (f *protocolError) Is(target error) bool {
	return target == errors.ErrUnsupported && f.code == notSupported
}

// outcome marks the error as definite if the protocol defines it so. "Temporarily unavailable" is the answer of
// a node that is not the leader and does not forward requests.
func (f *protocolError) outcome() error {
	if f.code == unavailable {
		return &histories.NotLeader{Answer: f.Error()}
	}
	if codes[f.code].definite {
		return histories.Definite(f)
	}
	return f
}

// invalidAnswer describes an answer that violates the protocol, so that no client receives it.
type invalidAnswer string

func (i invalidAnswer) Error() string {
	return "the program does not follow Maelstrom's protocol: " + string(i)
}

// Is reports that retries are useless.
func (i invalidAnswer) Is(target error) bool { return target == errors.ErrUnsupported }

var errorPrefix = lazy.Compile(`^error (\d+) \(`)

// documented reports whether the protocol defines the error. "Not supported" is not included: a node that
// fits the workload supports its requests.
func documented(text string) bool {
	found := errorPrefix.FindStringSubmatch(text)
	if found == nil {
		return undelivered.MatchString(text)
	}
	number, err := strconv.Atoi(found[1])
	_, known := codes[number]
	return err == nil && number != notSupported && (known || number >= ownCodes)
}

// undelivered matches the error of a request that the bridge rejects, because the node is starting or does
// not read its input. Histories of earlier releases have "given".
var undelivered = lazy.Compile(`^not (delivered|given) to the node: `)
