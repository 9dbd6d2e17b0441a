// Package statuses judges the last index and the commit index that nodes report, so that damage is noticed before Raft
// has repaired it, and without a trace.
//
// A status can lag behind its node. So a [Watcher] first raises a [Suspicion], which the later statuses confirm or
// refute. An index may also mean something else than it does in the Raft paper, which [CheckIndexes] finds out. The run
// records both results, and [Checker] reports a violation only if it has both.
package statuses

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// Cluster describes the nodes that a [Watcher] judges.
type Cluster struct {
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

// Watcher follows the statuses, the faults and the members of one Raft group. It has at most one open suspicion, and
// ends at the first one that is confirmed. Its times are those of the history. It is not safe for concurrent use.
type Watcher struct {
	cluster Cluster
	nodes   []*node
	steps   map[int]*histories.Fault // that are active
	commits []commit                 // the latest ones, in increasing order
	term    uint64                   // the highest one so far
	index   uint64                   // likewise

	open     *Suspicion
	hasEnded bool

	// Seen has what the statuses have shown before any suspicion was confirmed.
	Seen Seen
}

// node is what is known of a node.
type node struct {
	name            string
	status          histories.Status // the latest answer; not up if there was none
	asked, answered time.Duration

	// kept is the highest index that its present process has reported as both committed and in its log.
	kept   uint64
	keptAt time.Duration
	// wipedUntil is the last time at which a fault may have removed its data; negative if none has.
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

// NewWatcher returns a watcher of a cluster that has had no fault.
func NewWatcher(c Cluster) *Watcher {
	w := &Watcher{cluster: c, steps: make(map[int]*histories.Fault)}
	for _, name := range c.Nodes {
		w.nodes = append(w.nodes, &node{name: name, wipedUntil: -1, vote: vote{isVoter: true, knownSince: -settleTime}})
	}
	w.Seen = Seen{isOwn: c.IsOwn, isSelfManaged: c.IsSelfManaged}
	if c.IsSelfManaged {
		w.DoubtAll()
	}
	return w
}

// nodeNamed returns nil for a name that is no node, such as that of the clients.
func (w *Watcher) nodeNamed(name string) *node {
	if i := slices.Index(w.cluster.Nodes, name); i >= 0 {
		return w.nodes[i]
	}
	return nil
}

// Answer notes the status for which a node was asked at one time, and which arrived at another. It returns a suspicion
// if that has been raised or has ended, and otherwise nil.
func (w *Watcher) Answer(name string, status histories.Status, asked, answered time.Duration) *Suspicion {
	n := w.nodeNamed(name)
	if w.hasEnded || asked < n.answered { // the order of overlapping answers is unknown
		return nil
	}
	n.status = status
	n.asked = asked
	n.answered = answered
	if !status.Up {
		n.forgetProcess()
	}
	w.noteStart(n)
	var changed *Suspicion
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
func (w *Watcher) remember(n *node) {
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
func (w *Watcher) End() *Suspicion {
	w.hasEnded = true
	return w.close(Unconfirmed)
}

// HasSuspicion reports whether one is open.
func (w *Watcher) HasSuspicion() bool { return w.open != nil }

// HasEnded reports whether further statuses are ignored.
func (w *Watcher) HasEnded() bool { return w.hasEnded }

// Shared lets concurrent callers use one [Watcher]. The zero value has none.
type Shared struct {
	mu      hooks.Mutex
	watcher *Watcher
}

// Set sets the watcher.
func (s *Shared) Set(w *Watcher) {
	defer s.mu.Lock().Unlock()
	s.watcher = w
}

// With calls f with the watcher while it holds the lock. It does nothing if there is no watcher.
func (s *Shared) With(f func(*Watcher)) {
	defer s.mu.Lock().Unlock()
	if s.watcher != nil {
		f(s.watcher)
	}
}
