package service

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// reach follows the undisturbed quorum, and knows from when its members must have found each other again.
//
// The healing of a crash is recorded only when its nodes answer requests, which may take an election. So unlike
// [quorums], it takes the statuses of these nodes as the proof that they run.
type reach struct {
	quorums *quorums
	// members is nil if there is no undisturbed quorum.
	members []string
	// since is when the quorum began, and settled is when its last two members must have found each other.
	since, settled time.Duration

	// contacts has an entry for each pair of nodes.
	contacts map[link]contact
	// restarts has the crashes that are being healed, by their steps.
	restarts map[int]*restart
	// hadClockFault is true once a fault has changed a clock.
	hadClockFault bool
	// lastUpdate is when an update last succeeded.
	lastUpdate time.Duration
}

// contact says when two nodes were in the undisturbed quorum together.
type contact struct {
	isTogether bool
	// apartSince is when their last separation began, and settled is when their retries must have noticed its end.
	apartSince, settled time.Duration
}

// restart is a crash that is being healed.
type restart struct {
	heal *histories.Event
	// down has the nodes that have not reported a status since.
	down []string
}

func newReach(quorums *quorums) *reach {
	r := &reach{quorums: quorums, contacts: make(map[link]contact), restarts: make(map[int]*restart)}
	r.regroup(0)
	return r
}

// note takes an event that is no operation, and reports whether it has changed the quorum.
func (r *reach) note(e *histories.Event) bool {
	mayChange := r.quorums.note(e)
	switch {
	case e.Fault != nil:
		effect := r.quorums.effects[e.Fault.Name]
		r.hadClockFault = r.hadClockFault || effect.ChangesProcessClock
		delete(r.restarts, e.Fault.ID)
		isCrash := effect.Process == histories.ProcessEnded && effect.Silences && !effect.Rejoins
		if isCrash && e.Fault.Phase == histories.Heal {
			r.restarts[e.Fault.ID] = &restart{heal: e, down: slices.Clone(e.Fault.Nodes)}
		}
	case e.Status != nil && e.Status.Up:
		mayChange = r.noteRunning(e.Node, e.Time) || mayChange
	}
	return mayChange && r.regroup(e.Time)
}

// noteRunning counts a crash as healed if a node is the last of its nodes to answer, and reports whether it has.
func (r *reach) noteRunning(node string, at time.Duration) (hasHealed bool) {
	for _, crash := range r.restarts {
		i := slices.Index(crash.down, node)
		if i < 0 {
			continue
		}
		crash.down = slices.Delete(crash.down, i, i+1)
		if len(crash.down) == 0 {
			fault := *crash.heal.Fault
			fault.Phase = histories.Healed
			r.quorums.note(&histories.Event{Time: at, Process: histories.Nemesis, Fault: &fault})
			hasHealed = true
		}
	}
	return hasHealed
}

// noteUpdate takes the times at which a successful update was sent and answered.
func (r *reach) noteUpdate(sent, answered time.Duration) {
	r.lastUpdate = answered
	if r.quorums.noteUpdate(sent) {
		r.regroup(answered)
	}
}

// regroup finds the quorum after a change of the faults, and reports whether it is another one.
func (r *reach) regroup(at time.Duration) bool {
	next := r.quorums.serving()
	if !next.alone {
		next.members = nil
	}
	if slices.Equal(next.members, r.members) {
		return false
	}
	// A short time together, in which nothing has succeeded, may have fallen between two retries.
	hasServed := r.lastUpdate > r.since
	r.members, r.since, r.settled = next.members, at, at
	for i, one := range r.quorums.nodes {
		for _, other := range r.quorums.nodes[:i] {
			c := r.contacts[link{one, other}]
			isTogether := slices.Contains(r.members, one) && slices.Contains(r.members, other)
			switch {
			case isTogether && !c.isTogether:
				c.settled = max(c.settled, at+(at-c.apartSince))
			case !isTogether && c.isTogether && (hasServed || at >= c.settled):
				c.apartSince = at
			}
			c.isTogether = isTogether
			r.contacts[link{one, other}] = c
			if isTogether {
				r.settled = max(r.settled, c.settled)
			}
		}
	}
	return true
}

// eligible returns how many members can win an election, whatever their logs are. Those are the ones whose logs are at
// least as new as those of a quorum.
func (r *reach) eligible() int {
	candidates := len(r.quorums.traits.MayLead(r.members))
	eligible := 1
	for eligible < candidates && r.quorums.isQuorum(candidates-eligible) {
		eligible++
	}
	return eligible
}

// needsEveryMember reports whether there is a quorum that commits an entry only if each of its members has stored it.
func (r *reach) needsEveryMember() bool {
	hasAllCopies := r.quorums.copies == len(r.quorums.nodes)
	return r.members != nil && hasAllCopies && !r.quorums.isQuorum(len(r.members)-1)
}

// hasSteadyTimers reports whether the members must time out as usual. A node that is still starting need not, and
// neither must one whose clock was set back.
func (r *reach) hasSteadyTimers() bool { return len(r.restarts) == 0 && !r.hadClockFault }
