package nemesis

import (
	"context"
	"errors"

	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// An emergency runs alone: it waits until the active steps are healed, and no other step begins until it is healed
// itself. Otherwise a node could be down or cut off when it is needed, which is no fault of the system.

// errEmergency: a step waits for the end of an emergency.
var errEmergency = errors.New("a restore or a rebuild was under way")

// admit returns nil if a step may begin now. An emergency keeps other steps from beginning from its first call on.
func (n *Nemesis) admit(id int) error {
	step := n.currentSchedule().Steps[id-1]
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.emergency != 0 && n.emergency != id {
		return errEmergency
	}
	if !step.IsEmergency() {
		return nil
	}
	n.emergency = id
	if len(n.active) > 0 {
		return schedule.ErrNotAlone
	}
	return nil
}

// endEmergency lets other steps begin after an emergency, unless it could not be healed.
func (n *Nemesis) endEmergency(id int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, isLeft := n.active[id]; n.emergency == id && !isLeft {
		n.emergency = 0
	}
}

// awaitEmergency waits until no emergency is under way or ctx ends, and reports whether one was.
func (n *Nemesis) awaitEmergency(ctx context.Context) (waited bool) {
	isUnderWay := func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.emergency != 0
	}
	for isUnderWay() && !n.isKept() && control.Sleep(ctx, leaderPoll) {
		waited = true
	}
	return waited
}
