package causes

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// symptom is the failure that gives a run its title.
type symptom struct {
	kind symptomKind
	// checker is empty for a conflict between operations.
	checker string
	// node is the node that has gone wrong. It is empty unless the evidence excludes the others.
	node string
	// seenAt is where the failure showed, which may be an innocent node.
	seenAt string
	began  time.Duration
	// lasted is the length of a stall.
	lasted time.Duration
	// write is the write that an answer has missed, or nil.
	write *timeline.Write
}

type symptomKind int

const (
	otherSymptom symptomKind = iota
	wrongAnswer
	wrongState
	crash
	stall
)

// symptom returns the failure of the run. c is its cause as far as the patterns know it.
func (r *Run) symptom(c Cause) symptom {
	hasFinding := r.deciding.Name != ""
	if len(r.Violations) > 0 && (!hasFinding || r.deciding.Conflict != nil) {
		return r.wrongAnswer(c)
	}
	if !hasFinding {
		return symptom{}
	}
	s := r.symptomOfNodes(r.deciding)
	s.checker = r.deciding.Checker
	if s.kind == stall && s.seenAt == "" {
		// Several nodes wait for their leader. A stall often begins with the loss of the previous one, and ends with the
		// election of the next.
		if elections := r.Timeline.ElectionsIn(-1, s.began+s.lasted/2); len(elections) > 0 {
			s.seenAt = elections[len(elections)-1].Node
		}
	}
	return s
}

// symptomOfNodes returns the symptom of a finding that is no conflict between operations.
func (r *Run) symptomOfNodes(f checkers.Finding) symptom {
	end := r.Timeline.End()
	switch move, isOfScript := r.scriptViolation(f); {
	case isOfScript:
		return symptom{node: move.Node, began: move.At}
	case f.Exit != nil:
		return symptom{kind: crash, node: f.Exit.Node, began: f.Seen}
	case f.Invariant != nil:
		return r.earliestInvariant(f.Checker)
	case f.Difference != nil:
		began := cmp.Or(f.Seen, end)
		return symptom{kind: wrongState, node: r.divergedNode(*f.Difference, began), began: began}
	case f.Stall != nil:
		return symptom{kind: stall, began: f.From, lasted: f.Stall.To - f.From, seenAt: onlyOne(f.Stall.Nodes)}
	case f.Class == checkers.ClassLiveness && f.From > 0:
		s := symptom{kind: stall, began: r.beginningOfOutage(f), lasted: f.To - f.From}
		if _, wasAbsent := r.unmetWithoutNode(); !wasAbsent { // A probe may name the node that Capsize had stopped.
			s.seenAt = onlyOne(f.Nodes)
		}
		return s
	}
	return symptom{began: min(cmp.Or(f.To, end), end), seenAt: onlyOne(f.Nodes)}
}

// earliestInvariant returns the symptom of the earliest violation of an invariant that a checker has found.
func (r *Run) earliestInvariant(checker string) symptom {
	s := symptom{began: r.Timeline.End()}
	for _, f := range r.findings {
		if f.Invariant == nil || f.Checker != checker {
			continue
		}
		if at := r.TimeOf(*f.Invariant); at != Untimed && (s.node == "" || at < s.began) {
			s = symptom{node: onlyOne(f.Suspects), began: at}
		}
	}
	return s
}

func onlyOne(nodes []string) string {
	if len(nodes) != 1 {
		return ""
	}
	return nodes[0]
}

// beginningOfOutage returns when a demand began not to be met. A request that never ends must first have arrived.
func (r *Run) beginningOfOutage(f checkers.Finding) time.Duration {
	isOfRequest := slices.ContainsFunc(r.History, func(e histories.Event) bool {
		return e.F == histories.Probed && e.Time == f.To && (e.Key == histories.TransferEnds || e.Key == histories.ChangeEnds)
	})
	if isOfRequest {
		return min(f.From+timeline.PollDelay, f.To)
	}
	return f.From
}

// divergedNode returns the only node whose state is wrong at a time; "" if that is unknown. A majority is not enough,
// because two followers can install the same faulty snapshot. So one of its nodes must have only applied entries.
func (r *Run) divergedNode(d checkers.Difference, at time.Duration) string {
	groups := slices.SortedFunc(maps.Values(d.Held), func(a, b []string) int { return len(a) - len(b) })
	if d.Node != "" || len(groups) != 2 {
		return d.Node
	}
	isUnchanged := func(node string) bool { return r.Timeline.OriginOf(node, 0, at) == nil }
	if len(groups[0]) == 1 && len(groups[1]) > 1 && slices.ContainsFunc(groups[1], isUnchanged) {
		return groups[0][0]
	}
	return ""
}

// wrongAnswer is the symptom of the first violation. An answer that lacks a write need not be that of the wrong node.
func (r *Run) wrongAnswer(c Cause) symptom {
	v := r.Violations[0]
	s := symptom{kind: wrongAnswer, began: v.At}
	s.write, _ = r.Timeline.DecisiveWrite(v)
	if wrong, isKnown := v.SubjectOperation(); isKnown {
		s.seenAt = wrong.Node
	}
	switch answering := checkers.NodesOf(v.Suspects()); {
	case len(v.Lacking) > 0 && (c.Node == "" || c.Node == s.seenAt):
		// The node of the first stale read may have caught up.
		s.node = onlyOne(answering)
		s.seenAt = answering[0]
	case c.Node != "":
		s.node = c.Node
	case c.suspect != "":
	case evidence.IsLoss(v) || s.write != nil && s.write.IsLost():
		s.node = r.loserOf(s.write)
	case len(answering) == 1 && !differsOnlyInRevisions(v):
		s.node = answering[0]
	}
	return s
}

// differsOnlyInRevisions reports whether two nodes have returned the same value, so that the revision of either may be
// the wrong one.
func differsOnlyInRevisions(v checkers.Violation) bool {
	if len(v.Core) != 2 {
		return false
	}
	first, second := v.Core[0], v.Core[1]
	areReads := first.F == "read" && second.F == "read"
	return areReads && first.Node != second.Node && first.Output.Equal(second.Output) && first.Revision != second.Revision
}

// loserOf returns the node that has lost a write, which may be nil, if no pattern has explained the loss; "" if several
// nodes may have.
func (r *Run) loserOf(w *timeline.Write) string {
	if w == nil {
		return ""
	}
	t := r.Timeline
	from, until := w.Op.Call, w.Missed.Return
	events := len(t.ElectionsIn(from, until+timeline.PollDelay)) + len(t.Crashes(from, until))
	isCalm := len(t.Elections) > 0 && events == 0 && t.OriginOf(w.Missed.Node, from, until) == nil
	switch {
	case t.IsMajorityAt(w.ReturnedLater(), until): // so the cluster still has it
		return w.Missed.Node
	case isCalm && w.Op.Node == w.Leader && len(w.ReturnedLater()) == 0:
		return w.Leader // nothing can have removed it, so it was never committed
	}
	return ""
}
