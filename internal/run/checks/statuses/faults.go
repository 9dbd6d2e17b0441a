package statuses

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Fault notes an event of the nemesis. It returns the open suspicion if the fault has ended that, and otherwise nil.
func (w *watcher) Fault(f *histories.Fault, now time.Duration) *suspicion {
	_, isActive := w.steps[f.ID]
	// A step can be reported as missed without ever having begun.
	if w.hasEnded || !isActive && f.Phase != histories.Inject {
		return nil
	}
	about := schedule.Planned{Fault: f.Name}.About()
	effect := about.Effect
	mayEndProcess := effect.Process == histories.ProcessEnded || f.MayEnd
	losesEntries := f.Beyond != "" || f.LosesData || mayEndProcess && !effect.Rejoins && !w.cluster.IsDurable
	// After these faults a correct node may lack entries. That includes the user's own faults, which may do anything.
	if losesEntries || about.IsEmergency() || effect.Spreads {
		return w.End()
	}
	if effect.Links {
		return nil
	}
	w.steps[f.ID] = f
	if f.Phase == histories.Healed || f.Phase == histories.Missed && !effect.Rejoins {
		delete(w.steps, f.ID)
	}
	for _, n := range w.nodes {
		if effect.SlowsStorage {
			n.doubtIfRecent(now)
		}
		if !slices.Contains(f.Nodes, n.name) {
			continue
		}
		n.kept = 0
		if mayEndProcess {
			n.forgetProcess()
			n.phase = unanswered
		}
		if effect.Rejoins {
			n.wipedUntil = now
		}
	}
	return nil
}

// isDisturbed reports whether a fault acts on the process, the disk or the clock of a node. Its status can then lag for
// any time.
func (w *watcher) isDisturbed(n *node) bool {
	for _, f := range w.steps {
		if slices.Contains(f.Nodes, n.name) {
			return true
		}
	}
	return false
}

// isAnySlow reports whether a fault slows down any node.
func (w *watcher) isAnySlow() bool {
	for _, f := range w.steps {
		if (schedule.Planned{Fault: f.Name}).About().Effect.SlowsStorage {
			return true
		}
	}
	return false
}

// A new process may report a status while it still reads its log, for any length of time. So its statuses confirm
// nothing until one has shown something that the node cannot have read from its disk.

// start says how far the present process of a node has come.
type start struct {
	phase startPhase
	// The disk has at most this term and this index, as far as the statuses have shown.
	storedTerm, storedIndex uint64
}

type startPhase int

const (
	started startPhase = iota
	// unanswered means that the next answer may come from a new process.
	unanswered
	starting
)

// noteStart follows the start of a node by its latest status.
func (w *watcher) noteStart(n *node) {
	s := n.status
	w.index = max(w.index, s.Last, s.Commit)
	switch {
	case !s.Up:
		// If a fault explains the silence, the fault says whether the process has ended.
		if !w.isDisturbed(n) {
			n.phase = unanswered
		}
	case w.cluster.IsOwn:
		n.phase = started
	case n.phase == unanswered:
		n.phase = starting
		n.storedIndex = w.index
	case s.Role == "leader" || s.Term > n.storedTerm || s.Last > n.storedIndex:
		n.phase = started
	}
	n.storedTerm = max(n.storedTerm, s.Term)
}
