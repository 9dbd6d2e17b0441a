package faults

import (
	"slices"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// postpone lets a step that is due wait for the end of an emergency, and reports whether it must. The steps whose times
// have not come wait as long, so that they keep their distances.
func (n *Nemesis) postpone(s *step) bool {
	if n.emergency == nil || n.emergency == s || n.emergency.phase == over {
		s.postponed = false
		return false
	}
	s.next = n.now + poll
	s.since = n.now
	s.postponed = true
	if n.postponedAt+poll > n.now {
		return true
	}
	n.postponedAt = n.now
	for i := range n.steps {
		if later := &n.steps[i]; later.phase == waiting && !later.postponed && later.next != never {
			later.next += poll
		}
	}
	return true
}

// awaitOthers keeps other steps from beginning if a step is an emergency. It reports whether that must wait for the
// active ones, or has given up.
func (n *Nemesis) awaitOthers(s *step) bool {
	if !s.IsEmergency() {
		return false
	}
	n.emergency = s
	if !slices.ContainsFunc(n.steps, func(other step) bool { return other.phase >= landing && other.phase < over }) {
		return false
	}
	s.phase = choosing
	n.await(s, schedule.AloneLimit, schedule.ErrNotAlone)
	return true
}
