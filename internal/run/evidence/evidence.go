// Package evidence answers the questions about the results of a run that both its verdict and its reports ask: which
// result decides, which operation and which group it is about, and when it happened. So a title and the report below it
// speak of the same violation.
package evidence

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
)

// Violations returns the conflicts between operations that the results have.
func Violations(results []checkers.Result) []checkers.Violation {
	var all []checkers.Violation
	for _, result := range results {
		switch e := result.Evidence.(type) {
		case *checkers.LinearizabilityEvidence:
			all = append(all, e.Violations...)
		case *checkers.FindingsEvidence:
			all = append(all, e.Violations...)
		}
	}
	return all
}

// Deciding returns the result that the headline is about; nil if the run is valid, or if its harness failed.
func Deciding(verdict string, results []checkers.Result) *checkers.Result {
	at := slices.IndexFunc(results, func(result checkers.Result) bool {
		return result.Beyond != "" && string(result.EffectiveVerdict()) == verdict
	})
	if at < 0 {
		at = slices.IndexFunc(results, func(result checkers.Result) bool {
			return result.Verdict != checkers.Valid && string(result.EffectiveVerdict()) == verdict
		})
	}
	if at < 0 {
		return nil
	}
	return &results[at]
}

// Subject returns the operation that a violation is about: the one that its checker names, or else the one whose answer
// completed the violation.
func Subject(v checkers.Violation) (op histories.Operation, known bool) {
	i := slices.IndexFunc(v.Core, func(op histories.Operation) bool { return op.Return == v.At })
	if v.Subject != nil {
		i = *v.Subject
	}
	if i < 0 || i >= len(v.Core) {
		return op, false
	}
	return v.Core[i], true
}

// IsLoss reports whether a violation is that a write is gone for good. Its subject is the write, and not an answer.
func IsLoss(v checkers.Violation) bool {
	return v.Anomaly == checkers.LostWrite || v.Kind == "lost element"
}

// commonNames has the common names of Adya's phenomena.
var commonNames = map[string]string{
	"G0": "a dirty write", "G1a": "an aborted read", "G1b": "an intermediate read", "G1c": "circular information flow",
	"G-single": "a read skew", "G-nonadjacent": "a long fork", "G2-item": "a write skew",
}

// TracedNode returns the node of an event in a trace.
func TracedNode(e *invariants.Event) string {
	if e.Owner != "" {
		return e.Owner
	}
	node, _, _ := strings.Cut(e.Node, "#") // without its incarnation
	return node
}

// CommonName returns the common name of one of Adya's phenomena, such as "a write skew"; "" if it has none.
func CommonName(phenomenon string) string { return commonNames[phenomenon] }

// SnapshotEvent is F in the events of the observer that say what Node has done with a snapshot after Since. Their Key
// is a loglines.Action. Either Error has the line of the node's log, or Value has the indexes of the snapshot in the
// previous status and in this one.
const SnapshotEvent = "snapshot"

// RequestEvent is F in the events of the observer that say what a script or a probe has requested for Node without the
// nemesis. Their Key is one of the constants below.
const RequestEvent = "requested"

// The keys of a [RequestEvent].
const (
	TransferRequested = "transfer"
	RemovalRequested  = "remove"
	DemotionRequested = "demote"
	RestartRequested  = "restart"
	SilenceRequested  = "silence" // the node is paused, or its messages are dropped
)

// Request returns a [RequestEvent].
func Request(key, node string) histories.Event {
	return histories.Event{F: RequestEvent, Key: key, Node: node}
}

// MembersDiffer is F in the events of the observer that say that two nodes, each of which counts the other as a member,
// have listed different members from Since on. Error has their lists.
const MembersDiffer = "members-differ"

// The values of F in the events of the observer that say why the voters may not be the requested ones.
const (
	// MembersManaged says that the system is declared to change its members by itself.
	MembersManaged = "members-managed"
	// MembersUnasked says that a member has changed without a request, at some time after Since. Error says how.
	MembersUnasked = "members-unasked"
	// MembersUnlisted says that Node could not list its members, after it had committed at Since without the nodes in
	// Key, which spaces separate.
	MembersUnlisted = "members-unlisted"
)
