package phases

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/statuses"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// statusWatch passes the statuses, the faults and the members of a run to a [statuses.Watcher], and acts on its
// suspicions. It is safe for concurrent use, and does nothing before [Run.watchStatuses].
type statusWatch struct {
	mu      sync.Mutex // is never held while time passes
	watcher *statuses.Watcher

	mayCut      bool   // a partition has taken effect, so the system and the user accept another one
	cuts        int    // for suspicions so far
	endCut      func() // nil unless the links are cut for the open suspicion
	hasNote     bool
	isConfirmed bool
}

// maxCuts bounds how often a status that merely lags can disturb a test.
const maxCuts = 3

// watchStatuses begins to judge the statuses of a system that runs on hosts, and has one Raft group.
func (r *Run) watchStatuses() {
	if r.Hosts == nil || r.Groups.Count > 1 {
		return
	}
	watcher := statuses.NewWatcher(statuses.Cluster{
		Nodes: r.Nodes, AllVote: r.needsMajority(), IsDurable: r.Adapter.Process(r.Hosts, r.Nodes[0]).Data != "",
		IsSelfManaged: r.Traits.IsSelfManaged(), IsOwn: r.OwnNodes,
	})
	for _, node := range r.initialLearners {
		watcher.Doubt(node)
	}
	r.watch.locked(func() { r.watch.watcher = watcher })
	r.Observer.onFault.Store(new(r.judgeFault))
}

// locked calls f with the lock, outside of the caller's process, which therefore cannot be killed meanwhile.
func (w *statusWatch) locked(f func()) {
	defer hooks.Leave().Enter()
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// tell calls f with the watcher, if there is one.
func (w *statusWatch) tell(f func(*statuses.Watcher)) {
	w.locked(func() {
		if w.watcher != nil {
			f(w.watcher)
		}
	})
}

// judgeStatus passes on a status that has just arrived.
func (r *Run) judgeStatus(ctx context.Context, node string, status histories.Status, asked time.Duration) {
	var s *statuses.Suspicion
	r.watch.tell(func(w *statuses.Watcher) { s = w.Answer(node, status, asked, r.History.Elapsed()) })
	switch {
	case s == nil:
	case s.State == statuses.Open:
		r.investigate(ctx, s)
	default:
		r.conclude(s)
	}
}

func (r *Run) judgeFault(f *histories.Fault) {
	var s *statuses.Suspicion
	r.watch.tell(func(w *statuses.Watcher) {
		r.watch.mayCut = r.watch.mayCut || f.Name == "partition" && f.Phase == histories.TookEffect
		s = w.Fault(f, r.History.Elapsed())
	})
	if s != nil {
		r.conclude(s)
	}
}

// investigate cuts all links between the nodes until a suspicion has ended. Keeping them as they are would not suffice,
// because a new leader soon gives its followers other entries with the same indexes.
func (r *Run) investigate(ctx context.Context, s *statuses.Suspicion) {
	cluster, canPerform := r.Cluster.(scriptedCluster)
	cuts := false
	r.watch.locked(func() { cuts = canPerform && s.NeedsCut() && r.watch.mayCut && r.watch.cuts < maxCuts })
	if cuts {
		pairs := strings.Join(schedule.PairNames(schedule.AllPairs(r.Nodes)), ",")
		step := moves.Partition.With("pairs", pairs).Step()
		step.Duration = 2 * statuses.ConfirmationTime
		end := cluster.Perform(step, func(histories.Event) {})
		r.watch.locked(func() {
			r.watch.cuts++
			r.watch.endCut = end
		})
	}
	switch {
	case s.Invariant == invariants.CommitSafety:
	case r.Traits.IsSelfManaged():
		r.followVoters(ctx, s.Node)
	case r.mayManageMembers():
		r.reviewVoters(ctx, s.Node, s.Witnesses, s.Since)
	case s.Invariant == invariants.CommitRule:
		r.doubtUnlisted(ctx, s.Node)
	}
}

// doubtUnlisted doubts the votes that a node does not list, because a commit needs only a majority of the configuration
// that the node has. Whether that is the right one is a question for the checker of the members.
func (r *Run) doubtUnlisted(ctx context.Context, node string) {
	list := r.listOf(ctx, node)
	for _, other := range r.Nodes {
		if list != nil && stateIn(list, other) != faultspec.Voter && r.requested.is(other, faultspec.Voter) {
			r.watch.tell(func(w *statuses.Watcher) { w.Doubt(other) })
		}
	}
}

// conclude records a suspicion that has ended, and heals its cut. Only the first unconfirmed one becomes a note.
func (r *Run) conclude(s *statuses.Suspicion) {
	var endCut func()
	var isFirst bool
	r.watch.locked(func() {
		endCut = r.watch.endCut
		isFirst = !r.watch.hasNote
		r.watch.endCut = nil
		r.watch.hasNote = true
		r.watch.isConfirmed = r.watch.isConfirmed || s.State == statuses.Confirmed
	})
	switch {
	case s.State == statuses.Confirmed:
		r.recordAll(s.Events())
	case isFirst:
		r.Note("%s. Later statuses did not confirm that, so a status may only have lagged behind its node", s.Text)
	}
	if endCut != nil {
		endCut()
	}
}

// judgeList tells the watcher which of the requested changes a list of the members shows as complete.
func (r *Run) judgeList(list []clusters.Member) {
	if isJoint(list) {
		return
	}
	for _, node := range r.Nodes {
		if state := stateIn(list, node); r.requested.is(node, state) {
			r.requested.noteListed(node, r.History.Elapsed())
			r.watch.tell(func(w *statuses.Watcher) { w.Listed(node, state == faultspec.Voter, r.History.Elapsed()) })
		}
	}
}

// awaitSuspicion lets the faults last until the open suspicion has ended, if there is one.
func (r *Run) awaitSuspicion(ctx context.Context) {
	isOpen := func() (open bool) {
		r.watch.tell(func(w *statuses.Watcher) { open = w.HasSuspicion() })
		return open
	}
	end := r.Clock.Now() + 2*statuses.ConfirmationTime
	for isOpen() && r.Clock.Now() < end && clock.Sleep(ctx, r.Clock, probePause) {
	}
}

// endWatch stops judging, and returns what the statuses have shown; nil if they were not watched.
func (r *Run) endWatch() (seen *statuses.Seen) {
	var s *statuses.Suspicion
	r.watch.tell(func(w *statuses.Watcher) {
		s = w.End()
		seen = new(w.Seen)
	})
	if s != nil {
		r.conclude(s)
	}
	return seen
}

// recordWatch records the end of the watch. It checks what the indexes mean only if a verdict depends on that, or if
// the run had no faults, like the calibration of a search. That takes writes, so it comes after the final reads.
func (r *Run) recordWatch(ctx context.Context, isHealed bool) {
	seen := r.endWatch()
	if seen == nil {
		return
	}
	if r.IgnoreIndexes {
		Observed(r.History, statuses.IgnoredEvent())
		return
	}
	isConfirmed := false
	r.watch.locked(func() { isConfirmed = r.watch.isConfirmed })
	isWanted := !r.Disturbed
	if isConfirmed {
		isWanted = !r.OwnNodes
	}
	if seen.Statuses == 0 || !isWanted || !isHealed || !r.mayProbe(ctx) {
		r.recordAll(seen.Events())
		return
	}
	if isConfirmed && r.Observer.crashes.Load() > 0 {
		clock.Sleep(ctx, r.Clock, firstSample)
	}
	problem := statuses.CheckIndexes(ctx, statuses.Healthy{
		Nodes: r.Nodes, Clock: r.Clock, Status: r.currentStatus, CatchUp: maxCatchUp,
		Write: func(ctx context.Context) error { return r.demandAnyWrite(ctx, r.leaderFirst(r.Nodes), r.probeLimit()) },
	}, *seen)
	if ctx.Err() != nil {
		r.recordAll(seen.Events())
		return
	}
	r.recordAll(seen.CheckedEvents(problem))
}

// firstSample is how long the test of the indexes waits after a restart. A node that samples its indexes may report the
// current ones until its first sample, and would then pass the test. The usual periods are at most ten seconds.
const firstSample = 11 * time.Second

// maxCatchUp is how long the test of the indexes waits for a node. A leader may pause that long after failed requests.
const maxCatchUp = 12 * time.Second

func (r *Run) recordAll(events []histories.Event) {
	for _, e := range events {
		Observed(r.History, e)
	}
}

// currentStatus asks a node for its status, beside the observer.
func (r *Run) currentStatus(ctx context.Context, node string) histories.Status {
	status, _ := r.poll(ctx, node) // after an error it is not up
	return status
}
