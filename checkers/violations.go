package checkers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/findings/demands"
)

// findingSource is evidence that describes its violations, so that a checker which returns it need not list them again.
type findingSource interface {
	// findings returns one finding for each violation, in their order.
	findings(run *Run) []Finding
}

// violationList is such evidence that can be narrowed down to the violations which have no excuse.
type violationList interface {
	findingSource
	// only returns a copy with the violations at some indexes.
	only(indexes []int) Evidence
}

// WithoutViolations returns a copy of some evidence that lists no violation. It does not change other types of
// evidence.
func WithoutViolations(evidence Evidence) Evidence {
	if all, isList := evidence.(violationList); isList {
		return all.only(nil)
	}
	return evidence
}

// FindingsOf returns a copy of the findings of an invalid result, at least one: see [Result.WithFindings].
func FindingsOf(run *Run, r Result) []Finding {
	if len(r.Findings()) > 0 {
		return slices.Clone(*r.Found)
	}
	var findings []Finding
	if _, isList := r.Evidence.(violationList); isList {
		findings = r.findingsInEvidence(run)
	}
	if len(findings) == 0 {
		findings = []Finding{{To: run.End(), Title: r.Title, Text: r.Summary, MayHideOthers: true}}
	}
	class := ClassSafety
	if r.Timed {
		class = ClassLiveness
	}
	for i := range findings {
		f := &findings[i]
		f.Class = cmp.Or(f.Class, class)
		f.Group = cmp.Or(f.Group, r.Group)
	}
	return findings
}

// findingsInEvidence returns the findings that the evidence of a result describes, if it is of a built-in type.
func (r Result) findingsInEvidence(run *Run) []Finding {
	if source, isSource := r.Evidence.(findingSource); isSource {
		return ListedIn(r.Evidence, source.findings(run))
	}
	return nil
}

// ListedIn links each finding to the violation with the same index in the evidence.
func ListedIn(evidence Evidence, findings []Finding) []Finding {
	for i := range findings {
		findings[i].evidence = evidence
		findings[i].index = i
	}
	return findings
}

func atIndexes[V any](all []V, indexes []int) []V {
	return lists.Map(indexes, func(i int) V { return all[i] })
}

func (e *LinearizabilityEvidence) findings(*Run) []Finding {
	return lists.Map(e.Violations, Violation.finding)
}

func (e *LinearizabilityEvidence) only(indexes []int) Evidence {
	part := *e
	part.Violations = atIndexes(e.Violations, indexes)
	return &part
}

func (e *FindingsEvidence) findings(*Run) []Finding {
	return lists.Map(e.Violations, Violation.finding)
}

func (e *FindingsEvidence) only(indexes []int) Evidence {
	part := *e
	part.Violations = atIndexes(e.Violations, indexes)
	return &part
}

func (e *LeadersEvidence) findings(run *Run) []Finding {
	return lists.Map(e.Conflicts, func(c LeaderConflict) Finding {
		nodes := lists.Map(c.Claims, func(claim Leadership) string { return claim.Node })
		part := partsByInvariant[invariants.ElectionSafety]
		return Finding{
			Class: ClassSafety, Nodes: nodes, Group: c.Group, To: c.polledAt(run), Text: DescribeConflict(c),
			LookAt: part.lookAt, Layers: part.layers,
			Name: fmt.Sprintf("Two leaders in term %d", c.Term), Place: ": " + lists.And(nodes),
			RunKind: invariants.ElectionSafety.Kind(), Certainty: "proven by the nodes' own reports", Leaders: &c,
		}
	})
}

func (e *LeadersEvidence) only(indexes []int) Evidence {
	part := *e
	part.Conflicts = atIndexes(e.Conflicts, indexes)
	return &part
}

// polledAt returns when the second leader of a conflict was first polled.
func (c LeaderConflict) polledAt(run *Run) time.Duration {
	events := run.History
	if c.Group != "" {
		events = histories.SplitGroups(events).Events(c.Group)
	}
	leads := make(map[string]bool)
	for i := range events {
		e := &events[i]
		if c.IsClaim(e.Status) && !e.Status.Loose {
			leads[e.Node] = true
		}
		if len(leads) > 1 {
			return e.Time
		}
	}
	return run.End() // A claim is from a trace or a log.
}

func (e *AgreementEvidence) findings(run *Run) []Finding {
	return lists.Map(e.Differences, func(d Difference) Finding {
		f := Finding{Class: ClassSafety, To: run.End(), Text: d.String(),
			Symptom: Symptom{Name: "Diverged state", RunKind: "diverged-state", Difference: &d}.on(d.Node)}
		if len(e.States) > 0 {
			f.Seen = e.States[0].Time
		}
		for _, nodes := range d.Held {
			f.Nodes = append(f.Nodes, nodes...)
		}
		slices.Sort(f.Nodes)
		if d.Node != "" {
			f.Nodes = []string{d.Node}
		}
		for i := range run.History {
			if state := run.History[i].State; state != nil && state.At == d.At {
				f.To = run.History[i].Time
			}
		}
		return f
	})
}

func (e *AgreementEvidence) only(indexes []int) Evidence {
	part := *e
	part.Differences = atIndexes(e.Differences, indexes)
	return &part
}

// findings lets each finding end when the limit was exceeded, because a later fault has not caused the silence.
func (e *ServingEvidence) findings(run *Run) []Finding {
	return lists.Map(e.Silent, func(s Silence) Finding {
		alone := ServingEvidence{Bound: e.Bound, Silent: []Silence{s}}
		stall := &Stall{Nodes: s.Quorum, From: s.From, To: s.To, SteadyFrom: s.From, IsDuringFaults: true}
		stall.SteadyTo = s.To - (s.To-s.From)/4 // The first answer may come some time after the recovery.
		missing := "operation"
		if s.Updates {
			missing = "write"
		}
		step := fmt.Sprintf("No %s succeeds at %s from %s to %s", missing, lists.And(s.Quorum), Clock(s.From), Clock(s.To))
		scope := demands.DuringFaults
		if s.Leaderless != nil {
			scope |= demands.OfElections
		}
		return Finding{
			Class: ClassLiveness, Nodes: s.Quorum, From: s.From, To: min(s.To, s.From+e.Bound),
			Text: JudgeServing(&alone, len(run.Nodes)).Summary, Demand: scope,
			Name: "No service from a quorum", Place: " (" + strings.Join(s.Quorum, " ") + ")", RunKind: "no-service",
			Seen: s.To, LastStep: step, Stall: stall,
		}
	})
}

func (e *ServingEvidence) only(indexes []int) Evidence {
	part := *e
	part.Silent = atIndexes(e.Silent, indexes)
	return &part
}

// findings returns a finding for each silent node, because each can have another excuse. They share one symptom.
func (e *LivenessEvidence) findings(run *Run) []Finding {
	stall := &Stall{Nodes: e.Silent, From: e.HealedAt, To: e.HealedAt + e.Bound}
	stall.SteadyFrom, stall.SteadyTo = max(e.HealedAt, run.End()-e.Bound), run.End()
	if slices.ContainsFunc(e.Silent, func(node string) bool { return e.Answered[node] > e.Bound }) {
		stall.SteadyFrom, stall.SteadyTo = stall.From, stall.To // A node has recovered, but too late.
	}
	symptom := Symptom{Name: "No recovery", Place: " on " + lists.And(e.Silent), RunKind: "no-recovery", Stall: stall}
	unserved := lists.Filter(e.Silent, func(node string) bool {
		after, hasServed := e.Answered[node]
		return !hasServed || after > e.Bound
	})
	symptom.LastStep = fmt.Sprintf("No new operation succeeds at %s from %s to %s", lists.And(unserved), Clock(stall.From),
		Clock(stall.To))
	if len(unserved) == 0 {
		symptom.LastStep = "The final reads at " + lists.And(e.Silent) + " do not succeed"
	}
	return lists.Map(e.Silent, func(node string) Finding {
		return Finding{
			Class: ClassLiveness, Nodes: []string{node}, From: stall.From, To: stall.To,
			Text: node + " did not recover", Symptom: symptom,
		}
	})
}

func (e *LivenessEvidence) only(indexes []int) Evidence {
	part := *e
	part.Silent = atIndexes(e.Silent, indexes)
	return &part
}

// clockMargin is the error of a time by a node's clock.
const clockMargin = time.Second

func (e *InvariantsEvidence) findings(run *Run) []Finding {
	wall := run.WallClock()
	return lists.Map(e.Report.Violations, func(v invariants.Violation) Finding {
		part := partsByInvariant[v.Invariant]
		f := Finding{
			Class: ClassSafety, Group: v.Group, To: run.End(), LookAt: part.lookAt, Layers: part.layers,
			Symptom: e.symptom(v, wall),
			Text:    fmt.Sprintf("%s, %s: %s", v.Invariant, v.Name, v.Explanation),
			Damage:  damageScopes[v.Invariant], MayHideOthers: e.Report.More+len(e.Report.Undecided) > 0,
		}
		switch {
		case len(v.Events) > 0:
			first := &v.Events[0]
			f.Nodes = []string{first.Owner}
			if first.Time != 0 && !run.Started.IsZero() && len(wall.clocks.Nodes[first.Owner]) > 0 {
				at := wall.clocks.Moment(first.Owner, time.Unix(0, first.Time), run.Started)
				f.From, f.To = max(0, at-clockMargin), at+clockMargin
			}
		case v.Node != "": // It is from a status.
			f.Nodes = []string{v.Node}
			f.From, f.To = v.At, v.At
		default:
			f.Damage = AnyDamage
		}
		return f
	})
}

func (e *InvariantsEvidence) symptom(v invariants.Violation, wall *WallClock) Symptom {
	s := Symptom{
		Name: titleOf(v), RunKind: v.Invariant.Kind(),
		Certainty: "proven by the nodes' traces", IsTraced: len(e.Nodes) > 0, Invariant: &v,
	}
	if len(e.Untraced) > 0 && !s.IsTraced {
		s.Certainty = "proven by the nodes' status"
	}
	if at := wall.OfViolation(v); at != histories.Forever {
		s.Seen = at
	}
	if len(v.Events) > 0 {
		return s.on(v.Events[0].NodeName())
	}
	return s.on(v.Node)
}

func (e *InvariantsEvidence) only(indexes []int) Evidence {
	part := *e
	part.Report.Violations = atIndexes(e.Report.Violations, indexes)
	return &part
}

// Txn is the name of operations that are transactions.
const Txn = "txn"
