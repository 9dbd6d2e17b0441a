package statuses

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// clusterTraits describes the nodes that a [watcher] judges.
type clusterTraits struct {
	Nodes []string
	// AllVote says that a commit needs a majority of the members, and that all nodes are members at first.
	AllVote bool
	// IsDurable says that a node keeps its entries when its process ends.
	IsDurable bool
	// IsSelfManaged says that the system changes its members by itself, so that only its lists show who votes.
	IsSelfManaged bool
	// IsOwn says that the nodes are Capsize's own, which have read their logs before they report a status.
	IsOwn bool
}

// watcher follows the statuses, the faults and the members of one Raft group. It has at most one open suspicion, and
// ends at the first one that is confirmed. All times are on the clock of the history. It is not safe for concurrent
// use.
type watcher struct {
	cluster clusterTraits
	nodes   []*node
	// steps holds the active faults by their numbers.
	steps map[int]*histories.Fault
	// commits holds the latest commits in increasing order.
	commits []commit
	// term and index are the highest ones that any node has reported.
	term  uint64
	index uint64

	open     *suspicion
	hasEnded bool

	// Seen has what the statuses have shown before any suspicion was confirmed.
	Seen Seen
}

// node is what is known of a node.
type node struct {
	name string
	// status is the latest answer. It is not up if the node did not answer.
	status          histories.Status
	asked, answered time.Duration

	// kept is the highest index that its present process has reported as both committed and in its log.
	kept   uint64
	keptAt time.Duration
	// wipedUntil is the last time at which a fault may have removed its data. It is negative if none has.
	wipedUntil time.Duration
	vote
	start
}

// commit is an index that was higher than all before it when a node reported it as committed.
type commit struct {
	node  *node
	index uint64
	// The entry was committed between the report of the commit before it and this one.
	after, seenAt time.Duration
}

// maxCommits is how many commits are compared with each status. Under load the latest one is too new for that.
const maxCommits = 16

// newWatcher returns a watcher of a cluster that has had no fault.
func newWatcher(c clusterTraits) *watcher {
	w := &watcher{cluster: c, steps: make(map[int]*histories.Fault)}
	for _, name := range c.Nodes {
		w.nodes = append(w.nodes, &node{name: name, wipedUntil: -1, isVoter: true, knownSince: -settleTime})
	}
	w.Seen = Seen{isOwn: c.IsOwn, isSelfManaged: c.IsSelfManaged}
	if c.IsSelfManaged {
		w.DoubtAll()
	}
	return w
}

// nodeNamed returns nil for a name that is not a node, such as the clients' host.
func (w *watcher) nodeNamed(name string) *node {
	if i := slices.Index(w.cluster.Nodes, name); i >= 0 {
		return w.nodes[i]
	}
	return nil
}

// Answer notes the status for which a node was asked at one time, and which arrived at another. It returns a suspicion
// if that has been raised or has ended, and otherwise nil.
func (w *watcher) Answer(name string, status histories.Status, asked, answered time.Duration) *suspicion {
	n := w.nodeNamed(name)
	// If two polls overlap, it is unknown which answer is newer, so the second one is ignored.
	if w.hasEnded || asked < n.answered {
		return nil
	}
	n.status = status
	n.asked = asked
	n.answered = answered
	if !status.Up {
		n.forgetProcess()
	}
	w.noteStart(n)
	var changed *suspicion
	if w.open != nil {
		changed = w.review(n)
	} else {
		w.Seen.add(status)
		changed = w.suspect(n)
	}
	w.remember(n)
	return changed
}

// remember keeps what later statuses are compared with.
func (w *watcher) remember(n *node) {
	s := n.status
	w.term = max(w.term, s.Term)
	if s.Commit > n.kept && s.Commit <= n.end() && !w.isDisturbed(n) {
		n.kept = s.Commit
		n.keptAt = n.answered
	}
	n.noteStatus(s)
	var latest commit
	if len(w.commits) > 0 {
		latest = w.commits[len(w.commits)-1]
	}
	if s.Commit <= latest.index {
		return
	}
	next := commit{node: n, index: s.Commit, after: latest.seenAt, seenAt: n.answered}
	w.commits = append(w.commits[max(len(w.commits)+1-maxCommits, 0):], next)
	for _, each := range w.nodes {
		w.Seen.hasVoters = w.Seen.hasVoters || w.cluster.AllVote && each.isKnownAt(next.after)
		each.noteCommit(next, w.term)
	}
}

// end returns the index up to which the node has reported entries, in its log or in its snapshot.
func (n *node) end() uint64 { return max(n.status.Last, n.status.Snapshot) }

// forgetProcess is called whenever the process of a node may have ended. A new one need not know what was committed.
func (n *node) forgetProcess() {
	n.kept = 0
	n.mayHaveForgotten = true
}

// End ends the watch. It returns the suspicion that is still open, or nil.
func (w *watcher) End() *suspicion {
	w.hasEnded = true
	return w.close(Unconfirmed)
}
