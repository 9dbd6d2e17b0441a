package machines

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// Checker judges the observations that a run has recorded about its state machines.
type Checker struct{}

// Name is "state-machines".
func (Checker) Name() string { return evidence.MachinesEvent }

// Applies reports whether a run has compared its state machines.
func (c Checker) Applies(events []histories.Event) bool {
	return len(evidence.Observations(events, c.Name(), evidence.MachinesCompared)) > 0
}

// violationTitles has the observations that prove that the replicated state differs.
var violationTitles = map[string]string{
	evidence.CommandsDiffer:   "Two nodes applied different commands at one index",
	evidence.MachinesDiverged: "The state machines of two nodes diverged",
}

// Check returns a finding for each such observation.
func (c Checker) Check(_ context.Context, run *checkers.Run) checkers.Result {
	events := evidence.Observations(run.History, c.Name())
	result := checkers.Result{
		Verdict: checkers.Valid, Evidence: evidence.TableOf("The comparison of the state machines", events),
	}
	var findings []checkers.Finding
	for _, e := range events {
		if title := violationTitles[e.Key]; title != "" {
			findings = append(findings, checkers.Finding{
				Class: checkers.ClassSafety, From: e.Since, To: e.Since, Title: title, Text: e.Error,
			})
		}
		if e.Key == evidence.MachinesCompared {
			result.Summary = e.Error
		}
	}
	if len(findings) > 0 {
		result.Verdict = checkers.Invalid
		result.Title = findings[0].Title
		result.Summary = findings[0].Text
	}
	return result.WithFindings(findings...)
}

// Warnings returns the observations that are often a bug, but that a correct state machine can cause too.
func Warnings(events []histories.Event) []*histories.Event {
	return evidence.Observations(events, evidence.MachinesEvent, evidence.SnapshotTooNew, evidence.RestoreDiffers,
		evidence.SnapshotsConstant, evidence.SnapshotsVary, evidence.StatesDiffer, evidence.ResultsDiffer)
}
