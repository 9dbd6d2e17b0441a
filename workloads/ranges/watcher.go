package ranges

import (
	"cmp"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// watcher lets its threads watch. Each stays with a space and continues from the last revision, until
// the space has been replaced for a while. If a node returns no changes, another one may: a watcher that
// was ahead of a node must not get known changes again from it.
type watcher struct {
	spaces *generator
	at     map[int]*position // by thread
	doing  map[int]*position // by process
}

// position is how far a thread has watched a space.
type position struct {
	space    string
	revision int64
	moved    int // number of moves to another node
	idle     int // consecutive watches without a change
	replayed int // number of changes that the first watch with any has returned
}

// maxIdle is the number of watches without a change after which a thread leaves a replaced space, or a node.
const maxIdle = 2

// A moving thread sometimes starts again from the first revision, or from the oldest one that is not compacted, because
// bugs in watches have occurred there. The more changes its last start has returned, the more watches it waits on
// average. So it starts often in a system that compacts often, and the history stays small in any other.
const (
	replayedPerWatch                    = 8
	leastUntilRestart, mostUntilRestart = 4, 100 // watches
)

// With [WatchOptions].Future, a moving thread skips up to maxSkipped revisions beyond the newest one, after skipEvery
// watches on average. The node must then withhold the changes in between.
const (
	skipEvery  = 50
	maxSkipped = 64
)

func (w *watcher) Next(now workloads.Moment) workloads.Step {
	s := w.at[now.Thread]
	if s != nil && s.idle >= maxIdle && w.spaces.keys.InUse(s.space) {
		s.idle = 0
		s.moved += now.Thread % 2 // the others stay, to test long streams, too
	}
	random := w.spaces.dice[now.Thread]
	if s == nil || w.leaves(s, now.Thread) {
		slot := random.IntN(w.spaces.keys.Slots())
		next := &position{space: w.spaces.keys.At(slot).Name}
		if s != nil {
			next.moved = s.moved // the thread stays at its node
		}
		s = next
		w.at[now.Thread] = s
	}
	skips := w.spaces.workload.options.Future && now.Thread%2 == 1 && random.IntN(skipEvery) == 0
	if newest := w.spaces.newest; skips && newest.revision > 0 {
		s.space = newest.space
		s.revision = newest.revision + 1 + random.Int64N(maxSkipped)
	}
	w.doing[now.Process] = s
	op := workloads.Op{F: Watch, Key: s.space, Value: histories.Int(s.revision)}
	if nodes := w.spaces.workload.nodes; s.moved > 0 && len(nodes) > 0 {
		op.Node = nodes[(now.Thread+s.moved)%len(nodes)]
	}
	return workloads.Perform(op)
}

// leaves reports whether a thread gives up its position, and starts again.
func (w *watcher) leaves(s *position, thread int) bool {
	isOver := s.idle >= maxIdle || w.spaces.keys.Named(s.space) == nil
	if thread%2 == 0 { // its node may be cut off, and must deliver the missing changes in the same stream later
		return isOver && s.revision >= w.spaces.written[s.space]
	}
	untilRestart := min(max(s.replayed/replayedPerWatch, leastUntilRestart), mostUntilRestart)
	return isOver || s.replayed > 0 && w.spaces.dice[thread].IntN(untilRestart) == 0
}

func (w *watcher) Completed(op histories.Operation) {
	s := w.doing[op.Process]
	delete(w.doing, op.Process)
	if s == nil {
		return
	}
	switch since, reported := op.Output.Int(); {
	case op.Type == histories.OK:
		s.revision = op.Revision
		if changes, _ := op.Output.Micros(); len(changes) > 0 {
			s.idle = 0
			s.replayed = cmp.Or(s.replayed, len(changes))
		} else {
			s.idle++
		}
	case op.Refused && reported:
		s.revision = since
	}
}

// Final returns nothing: the writers read the final state.
func (w *watcher) Final() []workloads.Op { return nil }
