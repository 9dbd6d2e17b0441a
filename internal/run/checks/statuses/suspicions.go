package statuses

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// suspicion is a violation that some statuses suggest.
type suspicion struct {
	Invariant invariants.Invariant
	// Node is the node that would have violated the invariant.
	Node string
	// Since is the time of the status with which the others conflict.
	Since time.Duration
	// Text describes the violation in a sentence without a full stop.
	Text  string
	State suspicionState
	// Commit is the commit index of a status whose own log ends before it, and otherwise 0.
	Commit uint64
	// Witnesses are the nodes whose statuses have most recently supported the suspicion.
	Witnesses []string

	// witnesses returns the nodes whose latest statuses support the suspicion, or nil if they no longer suffice.
	witnesses func() []*node
	// Each witness must repeat its status in that many answers, and for that long.
	answers  int
	duration time.Duration
	repeats  map[*node]repetition
}

// suspicionState says how far a suspicion has come.
type suspicionState int

// A suspicion is open until later statuses confirm it or stop supporting it.
const (
	Open suspicionState = iota
	Confirmed
	Unconfirmed
)

// repetition says since when a node has reported the same last index.
type repetition struct {
	last    uint64
	since   time.Duration
	answers int
}

const (
	// usualLag is how much later than its node a status may be without raising a suspicion.
	usualLag = 50 * time.Millisecond
	// ConfirmationTime is how long a log must be reported as too short. It is longer than the lag that
	// [CheckIndexes] accepts, so the last of these statuses is newer than the commit.
	ConfirmationTime    = 2 * time.Second
	confirmationAnswers = 3
)

// NeedsCut reports whether replication would soon remove the evidence.
func (s *suspicion) NeedsCut() bool { return s.duration > 0 }

// suspect raises a suspicion if the status of a node gives rise to one.
func (w *watcher) suspect(n *node) *suspicion {
	for _, check := range []func(*node) *suspicion{w.droppedEntry, w.commitWithoutQuorum, w.leaderWithoutVote} {
		if w.open = check(n); w.open != nil {
			w.open.repeats = make(map[*node]repetition)
			w.review(n)
			return new(*w.open)
		}
	}
	return nil
}

// review notes the next answer of a node. It returns the suspicion if that has ended.
func (w *watcher) review(n *node) *suspicion {
	s := w.open
	witnesses := s.witnesses()
	if len(witnesses) == 0 {
		return w.close(Unconfirmed)
	}
	s.Witnesses = lists.Map(witnesses, func(n *node) string { return n.name })
	r := s.repeats[n]
	mayBeLoading := n.phase != started || r.last != n.status.Last
	if !slices.Contains(witnesses, n) || s.NeedsCut() && mayBeLoading {
		r = repetition{last: n.status.Last}
	}
	if r.answers == 0 {
		r.since = n.answered
	}
	r.answers++
	s.repeats[n] = r
	isPending := func(n *node) bool {
		r := s.repeats[n]
		return r.answers < s.answers || n.asked-r.since < s.duration
	}
	if slices.ContainsFunc(witnesses, isPending) {
		return nil
	}
	w.hasEnded = true
	return w.close(Confirmed)
}

func (w *watcher) close(state suspicionState) *suspicion {
	s := w.open
	w.open = nil
	if s != nil {
		s.State = state
	}
	return s
}

// droppedEntry suspects a process whose log ends before an entry that it had committed.
func (w *watcher) droppedEntry(n *node) *suspicion {
	kept := n.kept
	witnesses := func() []*node {
		if n.kept == 0 || n.status.Last == 0 || n.end() >= kept {
			return nil
		}
		return []*node{n}
	}
	if witnesses() == nil {
		return nil
	}
	s := &suspicion{
		Invariant: invariants.CommitSafety, Node: n.name, Since: n.keptAt,
		Text: fmt.Sprintf("%s reported entry %d as committed at %s, but from %s on the same process reported a log that "+
			"ends at entry %d", n.name, kept, checkers.Clock(n.keptAt), checkers.Clock(n.answered), n.end()),
		witnesses: witnesses, answers: confirmationAnswers, duration: ConfirmationTime,
	}
	// A status that contradicts itself does not show which of its indexes is wrong, so the log may still have the entry.
	if n.status.Commit > n.end() {
		s.Commit = n.status.Commit
		s.Text = fmt.Sprintf("%s reported the commit index %d at %s, but in the same status a log that ends at entry %d",
			n.name, n.status.Commit, checkers.Clock(n.answered), n.end())
	}
	return s
}

// commitWithoutQuorum suspects the latest commit of an entry that half of the voters have lacked since.
func (w *watcher) commitWithoutQuorum(*node) *suspicion {
	if !w.cluster.AllVote {
		return nil
	}
	for _, c := range slices.Backward(w.commits) {
		lacking := w.votersWithout(c)
		if len(lacking) == 0 {
			continue
		}
		logs := lists.Map(lacking, func(n *node) string { return fmt.Sprintf("%s at entry %d", n.name, n.end()) })
		return &suspicion{
			Invariant: invariants.CommitRule, Node: c.node.name, Since: c.seenAt,
			Text: fmt.Sprintf("%s reported entry %d as committed at %s, but no majority of the voters had it afterwards: "+
				"the log ended on %s", c.node.name, c.index, checkers.Clock(c.seenAt), lists.And(logs)),
			witnesses: func() []*node { return w.votersWithout(c) },
			answers:   confirmationAnswers, duration: ConfirmationTime,
		}
	}
	return nil
}

// votersWithout returns the voters that lack a committed entry, unless the other nodes are a majority of some
// configuration that can be in effect. A node counts as having the entry unless its status shows the contrary.
func (w *watcher) votersWithout(c commit) (lacking []*node) {
	having := 0
	for _, n := range w.nodes {
		isKnown := n.isKnownAt(c.after)
		lacks := n != c.node && n.status.Last > 0 && n.asked >= c.seenAt+usualLag && max(n.end(), n.status.Commit) < c.index
		switch {
		case isKnown && !n.isVoter:
		case !lacks || n.wipedUntil >= c.after || w.isDisturbed(n):
			having++
		case isKnown:
			lacking = append(lacking, n)
		}
	}
	if having > len(lacking) {
		return nil
	}
	return lacking
}

// leaderWithoutVote suspects a node that leads a new term although it is no voter. A second answer suffices, because
// only the role and the term of one answer can be from different times.
func (w *watcher) leaderWithoutVote(n *node) *suspicion {
	// Such a system may have promoted the node since its last list.
	if w.cluster.IsSelfManaged {
		return nil
	}
	term := n.status.Term
	witnesses := func() []*node {
		if n.status.Role != "leader" || n.status.Term != term || n.status.AppliedTerm || !n.mustNotWin(term) {
			return nil
		}
		return []*node{n}
	}
	if witnesses() == nil {
		return nil
	}
	return &suspicion{
		Invariant: invariants.VoteQuorum, Node: n.name, Since: n.answered,
		Text: fmt.Sprintf("%s reported at %s that it leads term %d, although it had been no voter since %s",
			n.name, checkers.Clock(n.answered), term, checkers.Clock(n.knownSince)),
		witnesses: witnesses, answers: 2,
	}
}
