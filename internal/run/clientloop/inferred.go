package clientloop

// This file finds the leader of a system that does not report it, and sends operations there. Real runs and whole
// programs in virtual time use it, so that a system file means the same in both.

import (
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// Inferred finds the leader of a system without a status, from its logs or else from its answers. It is only for
// the nemesis and is not recorded, because it can be out of date, so no checker may rely on it.
type Inferred struct {
	Event  func(schedule.Event) // called when a node begins or ceases to lead
	Groups *schedule.Leadership // gets the lines that name their Raft group

	mu     sync.Mutex
	node   string    // empty: none leads
	term   uint64    // 0: unknown
	since  time.Time // the start of the latest operation that has shown it
	known  bool      // a leader was found at some time
	logged bool      // a log has shown one
}

// Get returns the present leader, and whether any has ever been found.
func (l *Inferred) Get() (node string, term uint64, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.node, l.term, l.known
}

// Answered records that only the leader can have completed an operation which began at a time. A former leader may
// answer late, so the latest start counts.
func (l *Inferred) Answered(node string, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.logged && began.After(l.since) {
		l.since = began
		l.set(node, 0)
	}
}

// ReadLine records the role in a line of a node's log. An old line was logged before the clients began, in an unknown
// order with those of other nodes. Later the latest line counts, because a system without a disk forgets its terms.
func (l *Inferred) ReadLine(can *systems.Capabilities, node, line string, old bool) {
	record, leads, ok := loglines.ParseRole(can.LeaderLine, can.RoleLine, line)
	if !ok || len(line) >= loglines.FollowedSize && loglines.EndsWithValue(line, can.LeaderLine, can.RoleLine) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case record.Group != "":
		l.readGroup(node, record, leads, old)
	case old && record.Number < l.term:
	case leads:
		l.logged = true
		l.set(node, record.Number)
	case l.logged && node == l.node && can.Groups <= 1:
		l.node = ""
		l.Event(schedule.Event{Node: node, State: schedule.Leaderless})
	}
}

// Elected records an election that a hook in the node's Raft library has seen. It counts like a line of the log.
func (l *Inferred) Elected(node string, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.logged = true
	l.set(node, term)
}

// readGroup is ReadLine for a line with a group. Few systems log the end of a leadership, so that of the former leader
// ends with the election. The caller holds l.mu.
func (l *Inferred) readGroup(node string, record loglines.Record, leads, old bool) {
	former, term := l.Groups.Leader(histories.GroupName(record.Group))
	if old && record.Number < term {
		return
	}
	if leads && former != node {
		l.Groups.Report(record.Group, former, false, 0)
	}
	for _, e := range l.Groups.Report(record.Group, node, leads, record.Number) {
		l.Event(e)
	}
	l.node, l.term = l.Groups.Leader("")
	if leads {
		l.known = true
		l.logged = true
	}
}

// set changes the leader. The caller holds l.mu.
func (l *Inferred) set(node string, term uint64) {
	if node != l.node || term != l.term {
		l.node = node
		l.term = term
		l.known = true
		l.Event(schedule.Event{Node: node, State: schedule.Elected})
	}
}
