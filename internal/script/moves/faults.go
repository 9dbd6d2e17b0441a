package moves

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Faults injects ordinary faults through the nemesis, and ends them. [Links], [Disks] and [Members] build on it.
type Faults struct {
	core  *core
	nodes *Nodes

	attempt faultState
}

// faultState has the faults of one attempt.
type faultState struct {
	faults []*Fault // faults has the faults that have begun, including those that were ended since.
	delays *Fault   // delays is the active fault of [Faults.DelayGoroutines], or nil.
}

// Fault is a fault that a script has injected. The zero value is no fault, so ending it does nothing.
type Fault struct {
	kind  Kind
	nodes []string
	end   func() // end is nil if the fault has not begun, or was already ended.
	// ending is the sentence that the story gets when the fault ends, if its kind has none.
	ending string

	// The lock of the core guards the following fields, which [Fault.note] updates.
	effective bool          // effective is true once the fault has taken effect.
	over      bool          // over is true once the fault was healed, has missed, or could not be healed.
	lingers   bool          // lingers is true from the injection until the healing, even if the fault has missed.
	isStuck   bool          // isStuck is true if the healing has failed.
	since     time.Duration // since is when the fault took effect.
	proof     []string      // proof is the evidence of the nemesis that the fault took effect.
	problem   string        // problem says why the fault did not take effect, or was not healed.
}

// isDecided reports whether it is known if the fault takes effect. The caller must hold the lock of the core.
func (f *Fault) isDecided() bool { return f.effective || f.over }

// endsProcess reports whether the fault ends the processes of its nodes, as a crash does.
func (f *Fault) endsProcess() bool {
	return schedule.Planned{Fault: f.kind.fault}.About().Effect.Process == histories.ProcessEnded
}

// note updates the state of a fault with an event of the nemesis.
func (f *Fault) note(e histories.Event, now time.Duration) {
	phase := e.Fault.Phase

	// Follow what is left on the cluster. A fault that has missed is healed too, so this goes on after it is over.
	switch phase {
	case histories.Inject:
		f.lingers = true
	case histories.Healed, histories.Stuck:
		f.lingers = false
	}
	f.isStuck = phase == histories.Stuck

	// Decide the result of the fault.
	switch {
	case f.over:
		// The result of the fault is final.
	case phase == histories.TookEffect:
		f.effective = true
		f.since = now
		f.proof = e.Fault.Proof
	case phase == histories.Missed && f.effective:
		// The fault has had an effect, so it is over only when it has been healed.
	case phase == histories.Missed, phase == histories.Healed, phase == histories.Stuck:
		f.over = true
		f.problem = e.Error
	}
}

// Inject injects a fault, and returns when it has taken effect.
func (s *Faults) Inject(kind Kind, nodes ...string) *Fault {
	if kind.stopsNode() {
		announced := s.core.announce(move{kind: stopsNodes, nodes: nodes, fault: kind})
		if announced.replacement != nil {
			return announced.replacement
		}
	}
	f := s.begin(kind, nodes)
	s.awaitEffect(f)
	return f
}

// End begins to heal a fault. It does not wait, because a node that restarts may be unable to serve until a later move.
func (s *Faults) End(f *Fault) {
	if f.end == nil || !s.core.isActive() {
		return
	}
	if f.kind.ends != "" && s.stateOf(f).effective {
		s.core.tell(f.kind.ends, lists.And(f.nodes))
	}
	if f.ending != "" {
		s.core.tell("%s", f.ending)
	}
	f.end()
	f.end = nil
}

// AwaitHealed waits until a fault that was ended is healed, which for a crash means that the node serves again. If the
// healing fails, the script ends.
func (s *Faults) AwaitHealed(f *Fault) {
	if !s.core.isActive() {
		return
	}
	over := s.core.await(s.core.faultLimit(), func() bool { return f.over })
	// A fault that has missed also has a problem, but it has left nothing to heal.
	healingFailed := over && f.effective && f.problem != ""
	if !over || healingFailed {
		s.core.Expect(false, "the fault %s was not healed", f.kind.fault)
		s.core.giveUp(stuck)
	}
}

// Restart crashes nodes in some way, and lets them start again.
func (s *Faults) Restart(crash Kind, nodes ...string) { s.End(s.Inject(crash, nodes...)) }

// Crash crashes a node in some way, unless another fault has made it exit already. Unlike [Faults.Inject], it therefore
// lets the attempt continue if the fault does not take effect.
func (s *Faults) Crash(crash Kind, node string) *Fault {
	return s.awaitEnd(s.begin(crash, []string{node}))
}

// Stop is like [Faults.Crash] for an orderly stop. That may wait for something which the script holds back, so Stop
// calls release when the node has exited, or after an election time at the latest.
func (s *Faults) Stop(node string, release func()) *Fault {
	f := s.begin(Stop, []string{node})
	s.core.await(s.core.timeOf(1), f.isDecided)
	release()
	return s.awaitEnd(f)
}

// awaitEnd waits until a fault has ended the process of its node, or has found it gone.
func (s *Faults) awaitEnd(f *Fault) *Fault {
	s.core.await(s.core.faultLimit(), f.isDecided)
	s.core.tell(f.kind.begins+", unless it has exited", f.nodes[0])
	s.core.cluster.Callers.Close(f.nodes...)
	return f
}

// TookEffect observes a fault, and quotes the proof of the nemesis if that is a single line.
func (s *Faults) TookEffect(f *Fault) Observation {
	state := s.stateOf(f)
	if !state.effective {
		return Saw(false, "the fault %s took effect", f.kind.fault)
	}
	text := fmt.Sprintf(f.kind.begins, lists.And(f.nodes))
	if len(state.proof) == 1 {
		text += " (" + answers.Shorten(strings.TrimPrefix(state.proof[0], f.nodes[0]+": ")) + ")"
	}
	return Seen("%s", text)
}

// DelayGoroutines lets one kind of goroutine on each node fall behind, until the attempt ends or demands something that
// the delays could prevent. Each delay lasts up to the time of some elections.
func (s *Faults) DelayGoroutines(elections float64) {
	const maxDelay = time.Minute // The fault accepts no longer delay.

	kind := DelayGoroutines.With("delay", min(s.core.timeOf(elections), maxDelay))
	s.attempt.delays = s.Inject(kind, s.core.cluster.Nodes...)
}

// endDelays ends the fault of [Faults.DelayGoroutines], if there is one, and waits until it is healed.
func (s *Faults) endDelays() {
	if f := s.attempt.delays; f != nil {
		s.attempt.delays = nil
		s.End(f)
		s.AwaitHealed(f)
	}
}

// setAside takes the votes from all but the first [Cluster].ScriptNodes of the nodes, by a fault of the given kind, and
// returns those first nodes. These faults are kept apart from those of the script, so that [Player.Heal] does not end
// them before the attempt is over.
func (s *Faults) setAside(kind Kind, nodes []string) []string {
	size := s.core.cluster.ScriptNodes
	for _, node := range nodes[size:] {
		s.nodes.attempt.aside = append(s.nodes.attempt.aside, s.Inject(kind, node))
	}
	aside := s.nodes.attempt.aside
	s.attempt.faults = lists.Filter(s.attempt.faults, func(f *Fault) bool { return !slices.Contains(aside, f) })
	return nodes[:size]
}

// begin begins a fault on the given nodes of the script, including all members of their groups. It does not wait.
func (s *Faults) begin(kind Kind, nodes []string) *Fault {
	if len(nodes) == 1 {
		s.placeSpareFor(kind, nodes[0])
	}
	return s.beginOn(kind, s.nodes.membersOf(nodes...))
}

// beginOn begins a fault on exactly the given nodes of the cluster, whatever their groups are.
func (s *Faults) beginOn(kind Kind, nodes []string) *Fault {
	f := &Fault{kind: kind, nodes: nodes}
	if !s.core.isActive() {
		return f
	}
	s.attempt.faults = append(s.attempt.faults, f)
	f.end = s.core.cluster.Perform(kind.Step(f.nodes...), func(e histories.Event) {
		s.core.locked(func() { f.note(e, s.core.now()) })
	})
	return f
}

// awaitEffect waits until a fault has taken effect, and ends the attempt if it does not.
func (s *Faults) awaitEffect(f *Fault) {
	began := s.core.now()
	var state Fault
	s.core.await(s.core.faultLimit(), func() bool {
		state = *f
		return f.isDecided()
	})
	isRefusedForLong := !state.effective && s.core.now()-began > s.core.cluster.Patience
	if s.core.isActive() && isRefusedForLong {
		s.core.giveUp(refused) // The system refuses it, so further attempts would only wait as long.
	}
	s.core.Expect(state.effective, "the fault %s did not take effect: %s", f.kind.fault, state.problem)
	if f.kind.begins != "" {
		s.core.tell(f.kind.begins, lists.And(f.nodes))
	}
	if f.endsProcess() {
		s.core.cluster.Callers.Close(f.nodes...) // Each client would otherwise lose a request on its dead connection.
	}
}

// stateOf returns a copy of a fault, which the caller can read without the lock.
func (s *Faults) stateOf(f *Fault) (state Fault) {
	s.core.locked(func() { state = *f })
	return state
}

// placeSpareFor moves the [spare] before a node gets a fault. If the other nodes can serve without that node, the spare
// joins them. Otherwise the spare shares the fault, because it would keep the write or the vote that the node is
// meant to lose.
func (s *Faults) placeSpareFor(kind Kind, node string) {
	majority := s.nodes.attempt.spare.majority
	if !slices.Contains(majority, node) {
		return
	}
	others := schedule.Without(majority, []string{node})
	onlySlowsDown := kind.params["kind"] == SlowSync.params["kind"]
	switch {
	case onlySlowsDown:
		// A slow node still serves, so the spare shares its fault even if the others could serve without it.
		s.nodes.moveSpare(node)
	case s.nodes.isMajority(others):
		// The others serve on, and need the spare for their quorum. In the cases below, they cannot serve.
		s.nodes.moveSpare(others...)
		s.nodes.attempt.spare.majority = others
	case kind.fault == Pause.fault:
		// A paused node loses nothing, so the spare can stay with the nodes that run.
		s.nodes.moveSpare(lists.Filter(others, func(other string) bool { return !s.isStopped(other) })...)
	case !s.isStopped(s.nodes.attempt.spare.node):
		// The spare must lose what the node loses. If it is already down or paused, it stays where it is.
		s.nodes.moveSpare(node)
	}
}

// isStopped reports whether a fault keeps a node down or paused.
func (s *Faults) isStopped(node string) bool {
	return slices.ContainsFunc(s.attempt.faults, func(f *Fault) bool {
		if f.end == nil || !slices.Contains(f.nodes, node) {
			return false
		}
		return f.endsProcess() || f.kind.fault == Pause.fault
	})
}
