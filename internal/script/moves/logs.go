package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
)

// Logs observes which writes a node has stored, by the last index in its status or by the keys in its files.
type Logs struct {
	core  *core
	nodes *Nodes
}

// storeTime is how long a node may take to store writes that it has received, in elections. With less, a slow node
// would seem to lack them. With more, a script would lose time while a leader without a quorum is about to step down.
const storeTime = 0.3

// Has observes that a node has stored at least minCount of the writes. It waits up to storeTime for the node to store
// all of them, so a script may also call it only in order to wait.
//
// If the node shows none of the writes, that alone refutes nothing, because it may keep uncommitted entries in memory.
func (s *Logs) Has(node string, w Writes, minCount int) Observation {
	if !s.core.isActive() {
		return Observation{}
	}
	node = s.nodes.frontOf(node)
	var count int
	var where place
	s.core.Watch(storeTime, func() bool {
		count, where = s.countAt(node, w)
		return where == nowhere || count == w.Count()
	})
	switch {
	case where == nowhere:
		return s.hiddenWrites()
	case count == 0 && w.cameLate:
		return refutation("the leader stepped down before it got the writes that were to stay uncommitted")
	case count == 0:
		return Hidden("%s has none of the writes in its %s, but may keep them in memory", node, where)
	case count < minCount:
		return refutation("%s has only %d of %d open writes in its %s, and %d are needed; "+
			"the system may handle one request at a time", node, count, w.Count(), where, minCount)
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
		return refutation("the leader answered none of the writes that were to be missed")
	}
	nodes = s.nodes.membersOf(nodes...)
	for _, node := range nodes {
		count, where := s.countAt(node, w)
		if where == nowhere {
			return s.hiddenWrites()
		}
		if count > 0 {
			return refutation("%s has writes in its %s that it was to miss", node, where)
		}
	}
	verb := "lack"
	if len(nodes) == 1 {
		verb = "lacks"
	}
	return Seen("%s %s %s", lists.And(nodes), verb, describeKeys(w.keys()))
}

// SuccessorHasUnacknowledged observes that the successor of a leader that has exited stores at least one of the writes
// which that leader did not acknowledge. w has the writes that were sent to the former leader.
func (s *Logs) SuccessorHasUnacknowledged(successor string, w Writes) Observation {
	s.core.locked(func() { w.requests = lists.Filter(w.requests, func(r *request) bool { return !r.succeeded() }) })
	if w.Count() == 0 {
		return Saw(false, "a write had no acknowledgement when its node exited")
	}
	count, where := s.countAt(s.nodes.frontOf(successor), w)
	if where == nowhere {
		return s.hiddenWrites()
	}
	return Saw(count > 0, "the successor has a write in its files that was not acknowledged")
}

// CommitsChange returns a function that observes whether the node has committed a change of the members. The change
// must be the last entry of the node's log at the time of this call.
func (s *Logs) CommitsChange(node string) func() Observation {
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

// Grows returns a function that observes whether the node has appended an entry since this call.
func (s *Logs) Grows(node string) func() Observation {
	last := s.nodes.statusOf(node).Last
	return func() Observation {
		if last == 0 {
			return s.nodes.withoutLastIndex(node, "that "+node+" has got an entry")
		}
		return Saw(s.nodes.statusOf(node).Last > last, "%s has appended the entry %d", node, last+1)
	}
}

// KeepsLog returns a function that observes whether the node's last index is still the same as at this call.
func (s *Logs) KeepsLog(node string) func() Observation {
	last := s.nodes.statusOf(node).Last
	return func() Observation {
		if last == 0 {
			return s.nodes.withoutLastIndex(node, "that "+node+" has got no further entry")
		}
		return Saw(s.nodes.statusOf(node).Last == last, "the log of %s still ends with the entry %d", node, last)
	}
}

// ForbidCommits records a finding if any of the writes was acknowledged. The caller must have split the cluster so that
// no node reaches a majority, because a client could otherwise have taken a write to a node that may commit it. beyond
// lists the nodes on the other side of the partition.
//
// The finding is a proven violation, [evidence.ScriptViolated], if those nodes are seen to lack the writes and every
// node is known to vote. Otherwise the partition may have leaked, or the remaining voters may have been a majority, so
// it is recorded as [evidence.ScriptForbidden], which only makes the verdict unknown.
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

// hiddenWrites returns the observation of writes that can be found neither in the files nor in the status of a node. It
// advises the user to add `last` to the status only if the status lacks it and is described by a system file.
func (s *Logs) hiddenWrites() Observation {
	if s.nodes.hasLastIndex {
		return Hidden("no key is visible in the files of the nodes, and after an election the last index does not show " +
			"who has a write")
	}
	if s.core.cluster.StatusAdvice != "" {
		return Hidden("no key is visible in the files of the nodes, so nothing shows who has a write")
	}
	return Hidden("no key is visible in the files of the nodes; `last` in `status` would show who has a write")
}

// place is where a node shows its writes. Its value is the word for that place in an observation.
type place string

const (
	nowhere place = "" // nowhere means that nothing shows which writes the node has.
	inLog   place = "log"
	inFiles place = "files"
)

// countAt returns how many of the writes a node has, and where that was seen. The last index in the status is preferred
// to the files, because it includes entries that are only in memory.
func (s *Logs) countAt(node string, w Writes) (count int, where place) {
	if w.lastIndex > 0 {
		status := s.nodes.statusOf(node)
		switch {
		case status.Last == 0:
			// The node has not reported its last index this time, so the files must decide.
		case status.Last <= w.lastIndex:
			return 0, inLog
		case status.Term == w.term:
			// The term is unchanged, so the new entries cannot come from another leader instead of these writes.
			return min(int(status.Last-w.lastIndex), w.Count()), inLog
		}
	}
	record := s.core.scanFiles()
	answers := lists.Map(w.keys(), func(key int64) follow.Answer {
		return record.Holds(node, follow.Key(key), follow.Latest)
	})
	count = len(lists.Filter(answers, func(a follow.Answer) bool { return a == follow.Yes }))
	if count == 0 && slices.Contains(answers, follow.Unknown) {
		return 0, nowhere
	}
	return count, inFiles
}
