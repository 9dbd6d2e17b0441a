package causes

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// These are the parts whose code a second run can find.
var (
	ofAcknowledgements = []Part{MajorityOfWrite, WaitForCommit, CommitCount, MatchIndex, WaitingRequest, EarlierTerms}
	ofReads            = []Part{ReadConfirmation, AppliedBeforeRead, FirstCommit, ReadAtInstallation}
	ofSyncs            = []Part{SyncOfLog, SyncOfNewFiles, SyncOfSnapshot, SyncOfVote, FilesAtStart}
	ofRestores         = []Part{
		InstalledState, SnapshotAndLog, SnapshotAtStart, RestoreFunction, RecoverFunction, DeterminismAndRestore,
	}
)

// These are the methods of the state machines of hashicorp/raft and dragonboat.
var (
	applyMethods    = []string{"Apply", "ApplyBatch", "Update"}
	restoreMethods  = []string{"Restore", "RecoverFromSnapshot"}
	snapshotMethods = []string{"Persist", "SaveSnapshot", "Snapshot"}
	namedMethod     = lazy.Compile(`\b(Apply|ApplyBatch|Update|Snapshot|Persist|Restore|SaveSnapshot|RecoverFromSnapshot)\b`)
)

// Suspects returns the events of a cause whose code a reader should see, beginning with the most direct one. Without a
// cause, these are the wrong answer and the entries that its node has applied for it.
func (r *Run) Suspects(c Cause) []calls.Suspect {
	own := r.prepared()
	until := min(own.noticed(), own.Timeline.End())
	switch p := c.Place; {
	case slices.Contains(ofAcknowledgements, p.Part):
		return own.acknowledgementAt(c.At)
	case slices.Contains(ofReads, p.Part):
		return own.violatingAnswer()
	case slices.Contains(ofSyncs, p.Part):
		return own.unsyncedWrite(c)
	case slices.Contains(ofRestores, p.Part):
		origin := ""
		if c.Origin != nil {
			origin = c.Origin.Node
		}
		return append(callsOf(restoreMethods, origin, 0, until), callsOf(snapshotMethods, "", 0, until)...)
	case p.Part == Determinism:
		return callsOf(applyMethods, "", 0, until)
	case p.Part == Stated && p.Layers[0] == stateMachine && c.At != Untimed:
		return callsOf(lists.Union(nil, namedMethod.FindAllString(p.Detail, -1)), "", 0, c.At)
	case c.Text != "" && p.Layers[0] != stateMachine && p.Layers[0] != sessions:
		return nil
	}
	answers := own.violatingAnswer()
	if len(answers) == 0 {
		return nil
	}
	return append(callsOf(applyMethods, answers[0].Node, answers[0].From, answers[0].To), answers...)
}

func callsOf(methods []string, node string, from, to time.Duration) []calls.Suspect {
	return lists.Map(methods, func(method string) calls.Suspect {
		return calls.Suspect{Kind: calls.MachineCall, Node: node, From: from, To: to, Method: method}
	})
}

func answerTo(op histories.Operation, kind calls.Kind) []calls.Suspect {
	if op.Node == "" || op.Key == "" || op.Return == histories.Forever {
		return nil
	}
	return []calls.Suspect{{Kind: kind, Node: op.Node, From: op.Call, To: op.Return, Key: op.Key}}
}

// acknowledgementAt returns the acknowledgement that a client got at a time, if there was one.
func (r *Run) acknowledgementAt(at time.Duration) []calls.Suspect {
	found := r.Timeline.Completed(func(op histories.Operation) bool {
		return op.Return == at && op.Type == histories.OK && needsQuorum(op)
	})
	if len(found) == 0 {
		return nil
	}
	return answerTo(found[0], calls.Acknowledgement)
}

// violatingAnswer returns the answer that has completed the first violation.
func (r *Run) violatingAnswer() []calls.Suspect {
	if len(r.Violations) == 0 {
		return nil
	}
	op, isKnown := r.Violations[0].SubjectOperation()
	if !isKnown {
		return nil
	}
	return answerTo(op, calls.WrongAnswer)
}

// loss returns the power failure of a cause, and a node that has lost data in it. The fault is nil if there is none.
func (r *Run) loss(c Cause) (fault *timeline.Fault, node string) {
	if !slices.Contains(ofSyncs, c.Place.Part) {
		return nil, ""
	}
	failures := r.powerFailures(0, min(c.At, r.noticed()))
	if len(failures) == 0 {
		return nil, ""
	}
	fault = &failures[len(failures)-1]
	for _, node := range append([]string{c.Node, c.suspect, c.Affected}, fault.Nodes...) {
		if len(fault.LostFiles(node)) > 0 {
			return fault, node
		}
	}
	return nil, ""
}

// withLoss lets a cause begin with the files that have lost data, if the history names them.
func (r *Run) withLoss(c Cause) Cause {
	if fault, node := r.loss(c); fault != nil {
		rest := c.statement()
		c.said = nil
		return c.saying(fault.Loss(node), rest)
	}
	return c
}

func (r *Run) unsyncedWrite(c Cause) []calls.Suspect {
	fault, node := r.loss(c)
	if fault == nil {
		return nil
	}
	s := calls.Suspect{Kind: calls.UnsyncedWrite, Node: node, To: fault.TookEffect, Files: fault.LostFiles(node)}
	if len(r.Violations) > 0 {
		s.Key = r.Violations[0].Key
	}
	return []calls.Suspect{s}
}
