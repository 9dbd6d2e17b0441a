package causes

import (
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// symptom is the failure that gives a run its title.
type symptom struct {
	kind    symptomKind
	checker string // empty for a conflict between operations
	node    string // that has gone wrong; empty unless the evidence excludes the others
	seenAt  string // see [Cause].Affected
	began   time.Duration
	lasted  time.Duration   // of a stall
	write   *timeline.Write // that an answer has missed; may be nil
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
	result := evidence.Deciding(string(checkers.Invalid), r.Results)
	if len(r.Violations) > 0 && (result == nil || len(evidence.Violations([]checkers.Result{*result})) > 0) {
		return r.wrongAnswer(c)
	}
	if result == nil {
		return symptom{}
	}
	s := r.symptomOfNodes(result)
	s.checker = result.Checker
	if s.kind == stall && s.seenAt == "" {
		// Several nodes wait for their leader. A stall often begins with the loss of the previous one, and ends with the
		// election of the next.
		if elections := r.Timeline.ElectionsIn(-1, s.began+s.lasted/2); len(elections) > 0 {
			s.seenAt = elections[len(elections)-1].Node
		}
	}
	return s
}

func (r *Run) symptomOfNodes(result *checkers.Result) symptom {
	s := symptom{began: r.Timeline.End()}
	switch e := result.Evidence.(type) {
	case *checkers.ExitsEvidence:
		if at := slices.IndexFunc(e.Ends, func(end checkers.ProcessEnd) bool { return end.Excused == "" }); at >= 0 {
			return symptom{kind: crash, node: e.Ends[at].Node, began: e.Ends[at].Time}
		}
	case *checkers.InvariantsEvidence:
		for _, v := range e.Report.Violations {
			node := v.Node
			if len(v.Events) > 0 {
				node = evidence.TracedNode(&v.Events[0])
			}
			if at := r.TimeOf(v); at != Untimed && (s.node == "" || at < s.began) {
				s = symptom{node: node, began: at}
			}
		}
		return s
	case *checkers.AgreementEvidence:
		s.kind = wrongState
		if len(e.States) > 0 {
			s.began = e.States[0].Time
		}
		if len(e.Differences) > 0 {
			s.node = r.divergedNode(e.Differences[0], s.began)
		}
		return s
	case *checkers.LivenessEvidence:
		return symptom{kind: stall, began: e.HealedAt, lasted: e.Bound, seenAt: onlyOne(e.Silent)}
	case *checkers.ServingEvidence:
		if len(e.Silent) > 0 {
			return symptom{kind: stall, began: e.Silent[0].From, lasted: e.Silent[0].To - e.Silent[0].From}
		}
	}
	if move, isViolated := r.Timeline.ScriptViolation(); isViolated && result.Checker == scriptChecker {
		return symptom{node: move.Node, began: move.At}
	}
	for _, f := range result.Findings() { // the node that a probe names may be one that Capsize had stopped
		switch {
		case f.Excuse != nil || f.To == 0:
		case f.Class == checkers.ClassLiveness && f.From > 0:
			s = symptom{kind: stall, began: r.beginningOfOutage(f), lasted: f.To - f.From}
			if _, wasAbsent := r.unmetWithoutNode(); !wasAbsent {
				s.seenAt = onlyOne(f.Nodes)
			}
			return s
		default:
			return symptom{began: min(f.To, s.began), seenAt: onlyOne(f.Nodes)}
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
	if wrong, isKnown := evidence.Subject(v); isKnown {
		s.seenAt = wrong.Node
	}
	switch answering := evidence.NodesOf(evidence.Suspects(v)); {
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
