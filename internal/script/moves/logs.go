package moves

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// Logs observes which writes a node has stored, by the last index in its status or by the keys in its files.
type Logs struct {
	core  *core
	nodes *Nodes
}

// storeTime is how long a node may take to store writes that it has got, in elections.
const storeTime = 0.3

// Has observes that a node has stored at least a number of some writes. It waits for a moment until it has all.
//
// A node that has none refutes nothing by itself, because it may keep uncommitted entries in memory.
func (s *Logs) Has(node string, w Writes, least int) Observation {
	if !s.core.isActive() {
		return Observation{}
	}
	node = s.nodes.frontOf(node)
	var count int
	var where string
	s.core.Watch(storeTime, func() bool {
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
func (s *Logs) Lacks(w Writes, nodes ...string) Observation {
	if !s.core.isActive() {
		return Observation{}
	}
	if w.Count() == 0 {
		return Observation{refuted, "the leader answered none of the writes that were to be missed"}
	}
	nodes = s.nodes.membersOf(nodes...)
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

// HasUnacknowledged observes that a node has one of those writes that have not succeeded.
func (s *Logs) HasUnacknowledged(node string, w Writes) Observation {
	s.core.locked(func() { w.requests = lists.Filter(w.requests, func(r *request) bool { return !r.succeeded() }) })
	if w.Count() == 0 {
		return Saw(false, "a write had no acknowledgement when its node exited")
	}
	count, where := s.countAt(s.nodes.frontOf(node), w)
	if where == "" {
		return s.invisible()
	}
	return Saw(count > 0, "the successor has a write in its files that was not acknowledged")
}

// Commits returns the observation that the commit index of a node has reached its last entry at this call.
func (s *Logs) Commits(node string) func() Observation {
	before := s.nodes.statusOf(node)
	return func() Observation {
		if before.Last == 0 {
			return s.nodes.withoutLastIndex(node, "that the change was committed")
		}
		if before.Commit == 0 {
			return Hidden("a commit index in the status of %s would show that the change was committed", node)
		}
		return Saw(s.nodes.statusOf(node).Commit >= before.Last, "%s has committed the entry %d", node, before.Last)
	}
}

// Grows returns the observation that a node has got an entry after this call.
func (s *Logs) Grows(node string) func() Observation {
	last := s.nodes.statusOf(node).Last
	return func() Observation {
		if last == 0 {
			return s.nodes.withoutLastIndex(node, "that "+node+" has got an entry")
		}
		return Saw(s.nodes.statusOf(node).Last > last, "%s has appended the entry %d", node, last+1)
	}
}

// KeepsLog returns the observation that a node has got no entry after this call.
func (s *Logs) KeepsLog(node string) func() Observation {
	last := s.nodes.statusOf(node).Last
	return func() Observation {
		if last == 0 {
			return s.nodes.withoutLastIndex(node, "that "+node+" has got no further entry")
		}
		return Saw(s.nodes.statusOf(node).Last == last, "the log of %s still ends with the entry %d", node, last)
	}
}

// ForbidCommits reports the acknowledgement of some writes while no node reaches a majority, so that no
// client can have taken them elsewhere. It is proven if the nodes beyond the cut are seen to lack them, and if every
// node is known to vote.
func (s *Logs) ForbidCommits(w Writes, beyond ...string) {
	w = s.core.acknowledgedOf(w)
	if w.Count() == 0 || !s.core.isActive() {
		return
	}
	lacks := s.Lacks(w, beyond...)
	if !lacks.IsSeen() || !s.core.cluster.AllVote {
		s.core.forbidAcknowledgement(w)
		return
	}
	first := w.requests[0]
	s.core.expectMinority(first.node)
	s.core.forbid(evidence.ScriptViolated, first.node, "%s; %s", describeAcknowledgement(w), lacks.text)
	if s.core.cluster.ReviewVoters != nil {
		s.core.cluster.ReviewVoters(s.core.ctx, first.node, s.nodes.membersOf(beyond...), first.result.Return)
	}
}

// invisible returns the observation of writes that can be found neither in the files nor in the status of a node.
func (s *Logs) invisible() Observation {
	if s.nodes.hasLastIndex {
		return Hidden("no key is visible in the files of the nodes, and after an election the last index does not show " +
			"who has a write")
	}
	if s.core.cluster.StatusAdvice != "" {
		return Hidden("no key is visible in the files of the nodes, so nothing shows who has a write")
	}
	return Hidden("no key is visible in the files of the nodes; `last` in `status` would show who has a write")
}

// These are the places in which a node can show its writes.
const inLog, inFiles = "log", "files"

// countAt returns how many of some writes a node has, and whether its log or its files show that. The place is "" if
// neither does. The last index comes first, because it includes the entries that are only in memory.
func (s *Logs) countAt(node string, w Writes) (count int, where string) {
	if w.lastIndex > 0 {
		status := s.nodes.statusOf(node)
		switch {
		case status.Last == 0:
		case status.Last <= w.lastIndex:
			return 0, inLog
		case status.Term == w.term: // Otherwise the entries may be those of another leader.
			return min(int(status.Last-w.lastIndex), w.Count()), inLog
		}
	}
	record := s.core.look()
	answers := lists.Map(w.keys(), func(key int64) follow.Answer {
		return record.Holds(node, follow.Key(key), follow.Latest)
	})
	count = len(lists.Filter(answers, func(a follow.Answer) bool { return a == follow.Yes }))
	if count == 0 && slices.Contains(answers, follow.Unknown) {
		return 0, ""
	}
	return count, inFiles
}
