// Package causes names the likely cause of an invalid run. A cause never changes a verdict, and says how sure it is.
package causes

import (
	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/causes"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// Cause is the likely cause of a run's violations.
type Cause = causes.Cause

// Run is what a cause is concluded from. Its method Likely returns the cause.
//
// Deprecated: use the method Cause of a run in package reports. This name stays because it was released.
type Run = causes.Run

// Untimed is the time of a finding without one.
const Untimed = histories.Forever

// HiddenWrite returns a write that definitely failed, and the index of the operation of a violation's core that
// observed its value; -1 for none. A core lacks such a write, since checkers omit what failed.
func HiddenWrite(v checkers.Violation, history []histories.Event) (write histories.Operation, reader int) {
	return causes.HiddenWrite(v, history)
}

// Subject returns the operation that a violation is about: the one that its checker names, or else the one whose answer
// completed the violation.
//
// Deprecated: Capsize no longer calls it. It stays because it was released.
func Subject(v checkers.Violation) (op histories.Operation, known bool) { return v.SubjectOperation() }

// Isolates reports whether cut links, as in [histories.Fault].Cut, keep a node from exchanging messages with a majority
// of the nodes, even through other nodes.
//
// Deprecated: Capsize no longer calls it. It stays because it was released.
func Isolates(cut, nodes []string, node string) bool { return timeline.Isolates(cut, nodes, node) }
