package causes

import (
	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// Subject returns the operation that a violation is about: the one that its checker names, or else the one whose answer
// completed the violation.
//
// Deprecated: Capsize no longer calls it. It stays because it was released.
func Subject(v checkers.Violation) (op histories.Operation, known bool) { return evidence.Subject(v) }

// Isolates reports whether cut links, as in [histories.Fault].Cut, keep a node from exchanging messages with a majority
// of the nodes, even through other nodes.
//
// Deprecated: Capsize no longer calls it. It stays because it was released.
func Isolates(cut, nodes []string, node string) bool { return evidence.Isolates(cut, nodes, node) }
