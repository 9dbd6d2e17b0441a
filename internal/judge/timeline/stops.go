package timeline

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/journal"
	"github.com/capsize-raft/capsize/internal/record/statement"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// startup is how long a process may report its status before it has read its files.
const startup = time.Second

// StoppedBy returns the fault from which a node had not recovered when it exited: one that stopped the node or damaged
// its files, and after which it has not served. Of several, one that damages files is preferred, and then the last. It
// returns nil if the node was running normally.
func (t *Timeline) StoppedBy(node string, exit time.Duration) *Fault {
	var stops []int // IDs
	missed := make(map[int]bool)
	for i := 0; i < len(t.history) && t.history[i].Time <= exit; i++ {
		e := &t.history[i]
		isUp := e.Status != nil && e.Status.Up && e.Time < exit-startup
		hasAnswered := e.Process >= 0 && e.Type == histories.OK
		switch {
		case e.Fault != nil && e.Fault.Phase == histories.Missed:
			missed[e.Fault.ID] = true
		case e.Fault != nil && e.Fault.Phase != histories.Healed && slices.Contains(e.Fault.Nodes, node):
			stops = append(stops, e.Fault.ID)
		case e.Node == node && (isUp || hasAnswered):
			stops = nil
		}
	}
	var stop *Fault
	for _, id := range stops {
		f := &t.Faults[slices.IndexFunc(t.Faults, func(f Fault) bool { return f.ID == id })]
		if !missed[id] && t.MayStop(f, node) && (stop == nil || f.Damages() || !stop.Damages()) {
			stop = f
		}
	}
	return stop
}

// MayStop reports whether a fault ends the process of a node, or allows it to exit.
func (t *Timeline) MayStop(f *Fault, node string) bool {
	return slices.Contains(f.Nodes, node) && (t.Effects.Of(f.Kind).Process == histories.ProcessEnded || f.MayEnd)
}

// Crash is a fault that has ended the process of a node.
type Crash struct {
	Node       string
	At         time.Duration
	LosesPower bool
	Record     statement.Record

	began, restarted time.Duration
	fault            *Fault
}

// Statement states the crash. The node may have been down already, or its turn may have come later.
func (c Crash) Statement() statement.Statement {
	if c.LosesPower {
		return statement.New(c.Record, c.Node, "had a power failure").Dated()
	}
	return statement.New(c.Record, c.Node, "became a target of the fault "+c.fault.Name).Dated()
}

// Crashes returns the crashes between two times.
func (t *Timeline) Crashes(from, to time.Duration) (crashes []Crash) {
	for i := range t.faults {
		f := &t.faults[i]
		if t.Effects.Of(f.Kind).Process != histories.ProcessEnded || f.TookEffect < from || f.TookEffect > to {
			continue
		}
		for _, node := range f.Nodes {
			crashes = append(crashes,
				Crash{node, f.TookEffect, f.LosesPower, f.effective, f.Inject, f.End(histories.Forever), f})
		}
	}
	return crashes
}

// IsPowerFailure reports whether a fault discards what its nodes have not synced.
func IsPowerFailure(f *histories.Fault) bool {
	return schedule.Planned{Fault: f.Name, Params: f.Params}.LosesUnsynced()
}

// Loss states what a power failure has cost a node, which must have lost something.
func (f *Fault) Loss(node string) statement.Statement {
	_, where, _ := strings.Cut(f.LossOf(node), " in ")
	return statement.New(f.effective, node, "lost unsynced data in "+where+" when its power failed").Dated()
}

// LostFiles returns the files in which a power failure has cost a node data, as far as the history names them.
func (f *Fault) LostFiles(node string) []string {
	_, where, _ := strings.Cut(f.LossOf(node), " in ")
	return journal.NamedFiles(where)
}

// LossOf returns what a power failure has cost a node, such as "lost 512 bytes in raft.log". It returns ""
// if the node has lost nothing, or if the history does not say what.
func (f *Fault) LossOf(node string) string {
	for _, line := range f.Proof {
		_, proof, _ := strings.Cut(line, ": ") // after its phase
		if _, loss, found := strings.Cut(proof, " lost "); found && strings.HasPrefix(proof, node+": ") {
			return "lost " + loss
		}
	}
	return ""
}
