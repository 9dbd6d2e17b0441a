package statuses

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// The watcher does not know which configuration a leader uses. It knows what the nemesis has requested, so a node whose
// vote is being changed counts in whichever way is best for the system.

// settleTime is how long after a change of the members has been listed a leader may still commit without it.
const settleTime = time.Second

// vote says whether a node is a voter.
type vote struct {
	isVoter bool
	// knownSince is when a list showed isVoter, or [histories.Forever] if the vote is in doubt.
	knownSince time.Duration
	// requests counts the requests about the node that have not returned.
	requests int

	// A node without a vote may still win an election as long as it does not know that its change is committed. It knows
	// that once it has the entry at proofIndex, which was committed later, unless it has been restarted since.
	proofIndex, proofTerm uint64
	mayHaveForgotten      bool
}

// AddRequests is called with 1 before a change of a member is requested, and with -1 when the request has returned.
func (w *watcher) AddRequests(name string, delta int) {
	n := w.nodeNamed(name)
	n.requests += delta
	n.doubt()
}

// Doubt notes that a node may or may not be a voter.
func (w *watcher) Doubt(name string) { w.nodeNamed(name).doubt() }

// DoubtAll notes that any node may or may not be a voter.
func (w *watcher) DoubtAll() {
	for _, n := range w.nodes {
		n.doubt()
	}
}

// Listed notes what a complete list of the members says about a node. It must agree with the requests, unless the
// system manages its members. While a fault slows down the nodes, a list does not show when a leader will follow it.
func (w *watcher) Listed(name string, isVoter bool, now time.Duration) {
	n := w.nodeNamed(name)
	if n.isVoter != isVoter {
		n.doubt()
	}
	if n.knownSince == histories.Forever && n.requests == 0 && !w.isAnySlow() {
		n.vote = vote{isVoter: isVoter, knownSince: now}
	}
}

func (v *vote) doubt() {
	v.knownSince = histories.Forever
	v.proofIndex = 0
}

func (v *vote) doubtIfRecent(now time.Duration) {
	if !v.isKnownAt(now) {
		v.doubt()
	}
}

// isKnownAt reports whether every configuration that can be in effect after a time agrees about the node.
func (v *vote) isKnownAt(at time.Duration) bool { return v.knownSince <= at-settleTime }

func (v *vote) noteCommit(c commit, term uint64) {
	if v.proofIndex == 0 && v.isKnownAt(c.after) {
		v.proofIndex = c.index
		v.proofTerm = term
	}
}

func (v *vote) noteStatus(s histories.Status) {
	if v.proofIndex > 0 && s.Commit >= v.proofIndex && s.Role != "leader" {
		v.mayHaveForgotten = false
		v.proofTerm = max(v.proofTerm, s.Term)
	}
}

// mustNotWin reports whether a correct node cannot be elected in a term.
func (v *vote) mustNotWin(term uint64) bool {
	return !v.isVoter && v.proofIndex > 0 && !v.mayHaveForgotten && term > v.proofTerm
}
