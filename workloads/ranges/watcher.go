package ranges

import (
	"cmp"
	"maps"
	"slices"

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

	wasQuiet       bool // its last watch has returned no changes
	triesCompacted bool // it asks for the last compacted revision once, before it continues after that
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

// With [WatchOptions].Future, a moving thread skips up to maxSkipped revisions past the newest one, after skipEvery
// watches on average. The node must then withhold the changes in between. It does so more often after a watch
// without changes, because that node may lag, and then gets a snapshot below a watch that is ahead of it.
const (
	skipEvery        = 50
	skipEveryIfQuiet = 4
	maxSkipped       = 64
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
	every := skipEvery
	if s.wasQuiet {
		every = skipEveryIfQuiet
	}
	skips := w.spaces.workload.options.Future && now.Thread%2 == 1 && random.IntN(every) == 0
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
	asked := s.revision
	s.revision = op.WatchedUpTo()
	// A node that is off by one accepts a watch of the last compacted revision, and omits its change.
	s.triesCompacted = op.Refused && !s.triesCompacted && asked < s.revision-1
	if s.triesCompacted {
		s.revision--
	}
	changes, _ := op.Output.Micros()
	s.wasQuiet = len(changes) == 0 && !op.Refused && asked <= w.spaces.newest.revision
	switch {
	case op.Type != histories.OK:
	case len(changes) > 0:
		s.idle = 0
		s.replayed = cmp.Or(s.replayed, len(changes))
	default:
		s.idle++
	}
}

// Final returns nothing, because the final watches must follow the final reads of the writers.
func (w *watcher) Final() []workloads.Op { return nil }

// finalWatches returns a watch up to the last acknowledged write for each space that is in use or has a watcher. It
// begins where the slowest watcher of the space has stopped, and at the latest before that write.
func (w *watcher) finalWatches() (ops []workloads.Op) {
	if w.spaces.newest.revision == 0 { // no revisions are recorded, as after a restore that begins them again
		return nil
	}
	for _, space := range slices.Sorted(maps.Keys(w.spaces.written)) {
		last := w.spaces.written[space]
		after := last - 1
		needed := w.spaces.keys.InUse(space)
		for _, s := range w.at {
			if s.space == space {
				after = min(after, s.revision)
				needed = true
			}
		}
		if needed {
			ops = append(ops, workloads.Op{F: Watch, Key: space, Value: histories.Int(after), Final: true, Until: last})
		}
	}
	return ops
}
