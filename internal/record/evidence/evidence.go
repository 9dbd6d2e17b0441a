// Package evidence answers the questions about the results of a run that both its verdict and its reports ask: which
// result decides, and which finding and which group it is about. So a title and the report below it speak of the same
// violation. It also defines the events that the phases of a run record for them.
package evidence

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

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

// IsLoss reports whether a violation is that a write is gone for good. Its subject is the write, and not an answer.
func IsLoss(v checkers.Violation) bool {
	return v.Anomaly == checkers.LostWrite || v.Kind == "lost element"
}

// SnapshotEvent is F in the events of the observer that say what Node has done with a snapshot after Since. Their Key
// is a loglines.Action. Either Error has the line of the node's log, or Value has the indexes of the snapshot in the
// previous status and in this one.
const SnapshotEvent = "snapshot"

// RequestEvent is F in the events of the observer that say what a script or a probe has requested for Node without the
// nemesis. Their Key is one of the constants below.
const RequestEvent = "requested"

// The keys of a [RequestEvent].
const (
	TransferRequested  = "transfer"
	RemovalRequested   = "remove"
	DemotionRequested  = "demote"
	PromotionRequested = "promote"
	VoteChanged        = "vote-changed" // the last demotion or promotion of the node has taken effect
	KillRequested      = "kill"
	RestartRequested   = "restart"
	PauseRequested     = "pause"
	IsolationRequested = "isolate"
	MutingRequested    = "mute"   // what the node sends is dropped
	ReturnRequested    = "return" // the pause, the isolation or the muting ends
	// SilenceRequested stands for a pause, an isolation or a muting in older histories, which do not record its end.
	SilenceRequested = "silence"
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

// FirstFinding returns the finding that names a result. It is empty if the result is nil or not invalid.
func FirstFinding(run *checkers.Run, result *checkers.Result) checkers.Finding {
	if result == nil || result.Verdict != checkers.Invalid {
		return checkers.Finding{}
	}
	return checkers.Reported(run, *result)[0]
}
