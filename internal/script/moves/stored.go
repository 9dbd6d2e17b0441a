package moves

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// Writes are the writes of one move, which a script can look for on the nodes.
type Writes struct {
	requests []*request
	// term and lastIndex are those of the node before it got the writes; 0 unless its status has the last index.
	term, lastIndex uint64
	cameLate        bool // the node no longer led when they had been sent
}

// newWrites returns the writes that a node is about to get.
func (s *Player) newWrites(node string) Writes {
	if !s.hasLastIndex {
		return Writes{}
	}
	status := s.statusOf(s.frontOf(node))
	return Writes{term: status.Term, lastIndex: status.Last}
}

func (w Writes) keys() []int64 { return lists.Map(w.requests, func(r *request) int64 { return r.key }) }

// Open returns those of some writes that have no answer yet.
func (s *Player) Open(all ...Writes) (open Writes) {
	s.locked(func() {
		for _, w := range all {
			open.requests = append(open.requests, lists.Filter(w.requests, (*request).isOpen)...)
		}
	})
	return open
}

// HasUnacknowledged observes that a node has one of those writes that have not succeeded.
func (s *Player) HasUnacknowledged(node string, w Writes) Observation {
	s.locked(func() { w.requests = lists.Filter(w.requests, func(r *request) bool { return !r.succeeded() }) })
	if w.Count() == 0 {
		return Saw(false, "a write had no acknowledgement when its node exited")
	}
	count, where := s.countAt(s.frontOf(node), w)
	if where == "" {
		return s.invisible()
	}
	return Saw(count > 0, "the successor has a write in its files that was not acknowledged")
}

// ClientsWait observes that some writes are still open, unless their node has answered them.
func (s *Player) ClientsWait(w Writes) Observation {
	timedOut := func(r *request) bool { return r.ended && r.endedAt-r.sentAt >= s.timeOf(openTime) }
	if s.await(0, func() bool { return slices.ContainsFunc(w.requests, timedOut) }) {
		return Saw(false, "the clients of the tail still waited when it was replaced")
	}
	return Seen("%d of its clients wait, and the others have their answers", s.Open(w).Count())
}

// Count returns the number of the writes.
func (w Writes) Count() int { return len(w.requests) }

// storeTime is how long a node may take to store writes that it has got, in elections.
const storeTime = 0.3

// Has observes that a node has stored at least a number of some writes. It waits for a moment until it has all.
//
// A node that has none refutes nothing by itself, because it may keep uncommitted entries in memory.
func (s *Player) Has(node string, w Writes, least int) Observation {
	if !s.isActive() {
		return Observation{}
	}
	node = s.frontOf(node)
	var count int
	var where string
	s.Watch(storeTime, func() bool {
		count, where = s.countAt(node, w)
		return where == "" || count == w.Count()
	})
	switch {
	case where == "":
		return s.invisible()
	case count == 0 && w.cameLate:
		return Observation{refuted, "the leader stepped down before it got the writes that were to stay uncommitted"}
	case count == 0:
		return Hidden("%s has none of the writes in its %s, but may keep them in memory", node, where)
	case count < least:
		return Observation{refuted, fmt.Sprintf("%s has only %d of %d open writes in its %s, and %d are needed; "+
			"the system may handle one request at a time", node, count, w.Count(), where, least)}
	case count < w.Count():
		return Seen("%s has %d of %s in its %s", node, count, describeKeys(w.keys()), where)
	}
	return Seen("%s has %s in its %s", node, describeKeys(w.keys()), where)
}

// Lacks observes that some nodes have none of some writes. It must precede any read of them, because a read that goes
// through the log takes its key to every node.
func (s *Player) Lacks(w Writes, nodes ...string) Observation {
	if !s.isActive() {
		return Observation{}
	}
	if w.Count() == 0 {
		return Observation{refuted, "the leader answered none of the writes that were to be missed"}
	}
	nodes = s.membersOf(nodes...)
	for _, node := range nodes {
		count, where := s.countAt(node, w)
		if where == "" {
			return s.invisible()
		}
		if count > 0 {
			return Observation{refuted, fmt.Sprintf("%s has writes in its %s that it was to miss", node, where)}
		}
	}
	verb := "lack"
	if len(nodes) == 1 {
		verb = "lacks"
	}
	return Seen("%s %s %s", lists.And(nodes), verb, describeKeys(w.keys()))
}

// invisible returns the observation of writes that can be found neither in the files nor in the status of a node.
func (s *Player) invisible() Observation {
	if s.hasLastIndex {
		return Hidden("no key is visible in the files of the nodes, and after an election the last index does not show " +
			"who has a write")
	}
	if s.cluster.StatusAdvice != "" {
		return Hidden("no key is visible in the files of the nodes, so nothing shows who has a write")
	}
	return Hidden("no key is visible in the files of the nodes; `last` in `status` would show who has a write")
}

// Where a node can show its writes.
const inLog, inFiles = "log", "files"

// countAt returns how many of some writes a node has, and whether its log or its files show that; "" if neither
// does. The last index comes first, because it includes the entries that are only in memory.
func (s *Player) countAt(node string, w Writes) (count int, where string) {
	if w.lastIndex > 0 {
		status := s.statusOf(node)
		switch {
		case status.Last == 0:
		case status.Last <= w.lastIndex:
			return 0, inLog
		case status.Term == w.term: // otherwise the entries may be those of another leader
			return min(int(status.Last-w.lastIndex), w.Count()), inLog
		}
	}
	record := s.look()
	answers := lists.Map(w.keys(), func(key int64) follow.Answer {
		return record.Holds(node, follow.Key(key), follow.Latest)
	})
	count = len(lists.Filter(answers, func(a follow.Answer) bool { return a == follow.Yes }))
	if count == 0 && slices.Contains(answers, follow.Unknown) {
		return 0, ""
	}
	return count, inFiles
}

// look returns where the keys are now; nil if that is not observed.
func (s *Player) look() *follow.Record {
	if s.cluster.Follow == nil {
		return nil
	}
	return s.cluster.Follow(s.ctx)
}
