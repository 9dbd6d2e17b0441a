//go:build linux

package simulator

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/virtual/machines"
)

// recordMachines adds to the history what the comparison of the state machines has found.
func (t *test) recordMachines() {
	var until time.Time
	if changed := t.circumstances().DataChanged; changed != 0 {
		until = time.Unix(0, changed)
	}
	report := t.machines.Compare(until)
	t.result.HasMachines = t.machines.IsLinked()
	if report.IsLowered {
		t.note("Capsize lowered the settings of the Raft library, so that it takes a snapshot after %d entries and keeps "+
			"at most as many (--library-snapshots)", t.LibrarySnapshots)
	}
	if t.LibrarySnapshots > 0 && !t.result.HasMachines {
		t.note("--library-snapshots had no effect, because it needs a program on hashicorp/raft or dragonboat")
	}
	if report.Limit != "" {
		t.result.Limits = append(t.result.Limits, "the state machines were not compared throughout, because "+report.Limit)
	}
	if call, found := evidence.BlockedMachine(t.result.Stacks); found {
		t.recordMachine(evidence.MachineBlocked, &machines.Finding{Time: time.Now(), Text: call.Text, LookAt: call.LookAt})
	}
	t.recordMachine(evidence.MachinesDiverged, report.Diverged)
	t.recordMachine(evidence.SnapshotTooNew, report.TooNew)
	t.recordMachine(evidence.RestoreDiffers, report.Restore)
	if report.Diverged == nil {
		t.recordMachine(evidence.StatesDiffer, report.States)
		t.recordMachine(evidence.ResultsDiffer, report.Results)
	}
	t.recordMachine(evidence.MachinesCompared, report.Summary)
}

// recordMachine records a finding, which may be nil.
func (t *test) recordMachine(key string, f *machines.Finding) {
	origin, hasBegun := t.history.Origin()
	if f == nil || !hasBegun {
		return
	}
	finding := evidence.ApplicationFinding{LookAt: f.LookAt}
	if key == evidence.MachinesDiverged {
		finding.Title = "The state machines of two nodes diverged"
	}
	t.observed(histories.Event{
		F: evidence.MachinesEvent, Key: key, Error: secrets.Hide(f.Text), Value: finding.Value(),
		Since: max(0, f.Time.Sub(t.origin)-origin),
	})
}
