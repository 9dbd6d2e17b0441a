package machines

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/evidence"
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

// warningKeys are the observations that are often a bug, but that a correct state machine can cause too.
var warningKeys = []string{
	evidence.SnapshotTooNew, evidence.RestoreDiffers, evidence.SnapshotsConstant, evidence.SnapshotsVary,
	evidence.StatesDiffer, evidence.ResultsDiffer,
}

// Warnings returns the events about such observations.
func Warnings(events []histories.Event) []*histories.Event {
	return evidence.Observations(events, evidence.MachinesEvent, warningKeys...)
}

// Guesses returns what a run sets aside if it takes an observation for no violation. It then assumes that the fields
// are local on purpose. A field that a snapshot omits looks the same, but it differs only after a fault, so a control
// without faults can tell the two apart.
func (o Observation) Guesses() []aside.Observation {
	if !slices.Contains(warningKeys, o.Key) {
		return nil
	}
	remedy := "add it to `local-fields` if that is intended; a bug is proven only by a read whose answer differs"
	subjects := lists.Map(o.Fields, func(field string) string { return field + " differs between the state machines" })
	if len(subjects) == 0 {
		remedy = "if the snapshots are binary, " + decoderAdvice + "; or add a read that shows the data, and pass " +
			"`--library-snapshots 0` if the snapshots are right"
		subjects = []string{"the comparison of the state machines has a warning that names no field"}
	}
	return lists.Map(subjects, func(subject string) aside.Observation {
		guess := aside.Observe(grounds.ByGuess("local-field", remedy), subject, "")
		guess.Question = aside.SameRun
		return guess
	})
}
