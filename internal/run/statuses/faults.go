package statuses

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Fault notes an event of the nemesis. It returns the open suspicion if the fault has ended that, and otherwise nil.
func (w *Watcher) Fault(f *histories.Fault, now time.Duration) *Suspicion {
	_, isActive := w.steps[f.ID]
	if w.hasEnded || !isActive && f.Phase != histories.Inject { // a step can miss without having begun
		return nil
	}
	about := schedule.Planned{Fault: f.Name}.About()
	effect := about.Effect
	mayEndProcess := effect.Process == histories.ProcessEnded || f.MayEnd
	losesEntries := f.Beyond != "" || f.LosesData || mayEndProcess && !effect.Rejoins && !w.cluster.IsDurable
	if losesEntries || about.IsEmergency() || effect.Spreads { // a fault of the user's own may do anything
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
func (w *Watcher) isDisturbed(n *node) bool {
	for _, f := range w.steps {
		if slices.Contains(f.Nodes, n.name) {
			return true
		}
	}
	return false
}

// isAnySlow reports whether a fault slows down any node.
func (w *Watcher) isAnySlow() bool {
	for _, f := range w.steps {
		if (schedule.Planned{Fault: f.Name}).About().Effect.SlowsStorage {
			return true
		}
	}
	return false
}
