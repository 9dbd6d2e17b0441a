//go:build linux

package simulator

import (
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/machines"
)

// recordMachines adds to the history what the comparison of the state machines has found.
func (t *test) recordMachines() {
	var until time.Time
	if changed := t.circumstances().DataChanged; changed != 0 {
		until = time.Unix(0, changed)
	}
	// The comparison takes no virtual time, which the watchdog must not take for a node that never waits.
	observations := t.machines.Compare(until, t.Traits.LocalFields, t.watchdog.Beat)
	t.result.HasMachines = t.machines.IsLinked()
	if t.machines.IsLowered() {
		t.note("Capsize lowered the settings of the Raft library, so that it takes a snapshot after %d entries and keeps "+
			"at most as many (--library-snapshots)", t.LibrarySnapshots)
	}
	if t.LibrarySnapshots > 0 && !t.result.HasMachines {
		t.note("--library-snapshots had no effect, because it needs a program on hashicorp/raft or dragonboat")
	}
	// The results for the invariants and the state machines speak of the whole test, so they need all of its records.
	if t.recording.IsFull() || t.machines.IsFull() {
		t.phases.Env.LeaveUnchecked("the test is too long for the records of the Raft library and its state machines; " +
			"lower --time-limit, --rate or --value-size")
	}
	if err := t.machines.DecodeError(); err != nil {
		t.phases.Env.LeaveUnchecked("the states of the state machines were not compared: %s", secrets.Hide(err.Error()))
	}
	if call, found := evidence.BlockedMachine(t.result.Stacks); found {
		t.recordMachine(machines.Observation{
			Key: evidence.MachineBlocked, Time: time.Now(), Text: call.Text, LookAt: call.LookAt,
		})
	}
	for _, o := range observations {
		t.recordMachine(o)
	}
}

func (t *test) recordMachine(o machines.Observation) {
	origin, hasBegun := t.history.Origin()
	if !hasBegun {
		return
	}
	t.observed(histories.Event{
		F: evidence.MachinesEvent, Key: o.Key, Error: secrets.Hide(o.Text),
		Value: evidence.ApplicationFinding{LookAt: o.LookAt, Fields: strings.Join(o.Fields, "\n")}.Value(),
		Since: max(0, o.Time.Sub(t.origin)-origin),
	})
	for _, guess := range o.Guesses() {
		t.observed(guess.Event())
	}
}
