package causes

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// symptom is the failure that gives a run its title, with the nodes and the period in which its origin can be.
type symptom struct {
	kind    symptomKind
	checker string // empty for a conflict between operations
	// One of nodes has gone wrong. If isGuess is true, that is known only of one whose state has changed in the period.
	nodes       []string
	isGuess     bool
	from, until time.Duration
	write       *timeline.Write // that an answer has missed; may be nil
	output      string          // the reason that a node has given for its exit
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
	if c.Mechanism == evidence.ForgottenVote && c.Checker == result.Checker && c.Node != "" {
		s = r.recently(otherSymptom, c.At, c.At, c.Node)
		s.isGuess = true // the title has the two leaders
	}
	s.checker = result.Checker
	return s
}

// recently returns a symptom of some nodes that began at a time, and whose origin can be until another.
func (r *Run) recently(kind symptomKind, began, until time.Duration, nodes ...string) symptom {
	from, _ := r.Timeline.Beginning(began)
	return symptom{kind: kind, nodes: nodes, from: from, until: min(until, r.Timeline.End())}
}

func (r *Run) symptomOfNodes(result *checkers.Result) (s symptom) {
	switch e := result.Evidence.(type) {
	case *checkers.ExitsEvidence:
		if at := slices.IndexFunc(e.Ends, func(end checkers.ProcessEnd) bool { return end.Excused == "" }); at >= 0 {
			return r.crash(e.Ends[at])
		}
	case *checkers.InvariantsEvidence:
		for _, v := range e.Report.Violations {
			node := v.Node
			if len(v.Events) > 0 {
				node = evidence.TracedNode(&v.Events[0])
			}
			if at := r.TimeOf(v); at != Untimed && (s.nodes == nil || at < s.until) {
				s = r.recently(otherSymptom, at, at, node)
				s.until = at
			}
		}
	case *checkers.AgreementEvidence:
		if len(e.Differences) > 0 {
			return r.divergence(e.Differences[0])
		}
	case *checkers.LivenessEvidence:
		s = r.recently(stall, r.lastSuccess(e.Silent, e.HealedAt), e.HealedAt+e.Bound, e.Silent...)
		s.isGuess = true
	case *checkers.ServingEvidence:
		if len(e.Silent) > 0 {
			silence := e.Silent[0]
			s = r.recently(stall, silence.From, silence.To-(silence.To-silence.From)/4, silence.Quorum...)
			s.isGuess = true
		}
	case *checkers.Table:
		if move, isViolated := r.Timeline.ScriptViolation(); isViolated && result.Checker == scriptChecker {
			return symptom{nodes: []string{move.Node}, from: move.At, until: move.At}
		}
		return r.unmetDemand(result)
	}
	return s
}

// lastSuccess returns when one of some nodes last served before a time; that time if none has.
func (r *Run) lastSuccess(nodes []string, until time.Duration) time.Duration {
	for i := range slices.Backward(r.History) {
		if e := &r.History[i]; e.Process >= 0 && e.Type == histories.OK && e.Time <= until && slices.Contains(nodes, e.Node) {
			return e.Time
		}
	}
	return until
}

func (r *Run) crash(end checkers.ProcessEnd) symptom {
	s := r.recently(crash, end.Time, end.Time, end.Node)
	s.until = end.Time
	s.output = r.exit(end).Text
	if stop := r.Timeline.StoppedBy(end.Node, end.Time); stop != nil {
		s.from = min(s.from, stop.Inject-nearCrash)
	} else {
		s.from = max(s.from, r.Timeline.LastProbe(end.Time))
	}
	return s
}

// unmetDemand is the symptom of a probe that has failed. The node that it names may be one that Capsize had stopped.
func (r *Run) unmetDemand(result *checkers.Result) symptom {
	at := slices.IndexFunc(result.Findings(), func(f checkers.Finding) bool { return f.Excuse == nil && f.To > 0 })
	if at < 0 {
		return symptom{}
	}
	f := result.Findings()[at]
	nodes := f.Nodes
	if demand, isWithout := r.unmetWithoutNode(); isWithout || len(nodes) == 0 {
		nodes = lists.Filter(r.Nodes, func(node string) bool { return node != demand.Node })
	}
	s := r.recently(wrongState, f.From, f.To, nodes...)
	if f.Class == checkers.ClassLiveness {
		s.kind = stall
	}
	s.isGuess = true
	return s
}

// divergence says which nodes have the wrong one of several final states. A node that has only ever applied entries is
// taken to be right, even if it is the only one, because two followers can install the same faulty snapshot.
func (r *Run) divergence(d checkers.Difference) symptom {
	s := symptom{kind: wrongState, until: r.Timeline.End()}
	groups := slices.SortedFunc(maps.Values(d.Held), func(a, b []string) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), slices.Compare(a, b))
	})
	isUnchanged := func(node string) bool { return r.Timeline.OriginOf(node, 0, s.until) == nil }
	changed := lists.Filter(groups, func(nodes []string) bool { return !slices.ContainsFunc(nodes, isUnchanged) })
	switch {
	case d.Node != "":
		s.nodes = []string{d.Node}
	case len(changed) == 1:
		s.nodes = changed[0][:1]
	case len(groups) > 1 && len(groups[0]) < len(groups[1]):
		s.nodes = groups[0][:1]
	}
	return s
}

// wrongAnswer is the symptom of the first violation. An answer that lacks a write need not be that of the wrong node.
func (r *Run) wrongAnswer(c Cause) symptom {
	v := r.Violations[0]
	s := r.recently(wrongAnswer, v.At, v.At, evidence.NodesOf(evidence.Suspects(v))...)
	s.until = v.At
	for _, op := range v.Core {
		if !op.IsInitial() {
			s.from = min(s.from, op.Call)
		}
	}
	s.write, _ = r.Timeline.DecisiveWrite(v)
	if s.write != nil {
		s.from = s.write.Op.Call
	}
	switch {
	case c.Node != "" && c.Checker == "":
		s.nodes = []string{c.Node}
		if c.Mechanism == evidence.ForgottenVote {
			s.from, _ = r.Timeline.Beginning(c.At)
		}
		if slices.Contains(earlyMistakes, c.Mechanism) {
			s.until = c.At
		}
	case evidence.IsLoss(v) || s.write != nil && s.write.IsLost():
		s.nodes, s.isGuess = r.loserOf(s.write)
	}
	return s
}

// earlyMistakes are the mechanisms in which a node goes wrong before the answer that completes the proof.
var earlyMistakes = []evidence.Mechanism{
	evidence.CommitWithoutMajority, evidence.StaleMatchIndex, evidence.OverwrittenRequest, evidence.OldEntryCounted,
	evidence.NotApplied, evidence.OldLeaderAccepted, evidence.OutdatedLeader, evidence.ForgottenVote,
}

// loserOf returns the node that has lost a write, which may be nil, if no pattern has explained the loss.
func (r *Run) loserOf(w *timeline.Write) (nodes []string, isGuess bool) {
	if w == nil {
		return evidence.NodesOf([]histories.Operation{r.lastAnswer()}), true
	}
	t := r.Timeline
	from, until := w.Op.Call, w.Missed.Return
	events := len(t.ElectionsIn(from, until+timeline.PollDelay)) + len(t.Crashes(from, until))
	switch {
	case len(w.ReturnedLater()) > 0: // so the cluster still has it
		return []string{w.Missed.Node}, false
	case len(t.Elections) > 0 && events == 0 && t.OriginOf(w.Missed.Node, from, until) == nil:
		return []string{w.Op.Node}, false // nothing can have removed it, so it was never committed
	}
	return []string{w.Missed.Node}, w.Missed.Node != w.Leader
}
