package checkers

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// violationList is evidence that lists its violations, so that a checker which returns it need not list them again.
type violationList interface {
	// findings returns one finding for each violation, in their order.
	findings(run *Run) []Finding
	// only returns a copy with the violations at some indexes.
	only(indexes []int) Evidence
}

// findingsOf returns a copy of the findings of an invalid result, at least one: see [Result.WithFindings].
func findingsOf(run *Run, r Result) []Finding {
	if r.Found != nil {
		return slices.Clone(*r.Found)
	}
	var findings []Finding
	if all, isList := r.Evidence.(violationList); isList {
		findings = listedIn(r.Evidence, all.findings(run))
	}
	if len(findings) == 0 {
		findings = []Finding{{To: run.end(), Title: r.Title, Text: r.Summary, mayHideOthers: true}}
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

// listedIn links each finding to the violation with the same index in the evidence.
func listedIn(evidence Evidence, findings []Finding) []Finding {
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

// finding leaves the class of a conflict between operations to its checker, which may only have waited too briefly for
// replicas to converge. No delay makes a single operation wrong.
func (v Violation) finding() Finding {
	f := Finding{From: v.At, To: v.At, Text: v.Explanation, operations: v.Core, mayHideOthers: true}
	if len(v.Core) == 1 {
		f.Class = ClassSafety
	}
	var groups []string
	for _, op := range v.Core {
		f.From = min(f.From, op.Call)
		groups = append(groups, op.Group)
		if op.Node != "" && !f.isOn(op.Node) {
			f.Nodes = append(f.Nodes, op.Node)
		}
	}
	if len(slices.Compact(groups)) == 1 {
		f.Group = groups[0]
	}
	return f
}

func (e *LeadersEvidence) findings(run *Run) []Finding {
	return lists.Map(e.Conflicts, func(c LeaderConflict) Finding {
		nodes := lists.Map(c.Claims, func(claim Leadership) string { return claim.Node })
		return Finding{Class: ClassSafety, Nodes: nodes, Group: c.Group, To: c.polledAt(run), Text: describeConflict(c)}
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
	return run.end() // a claim is from a trace or a log
}

func (e *AgreementEvidence) findings(run *Run) []Finding {
	return lists.Map(e.Differences, func(d Difference) Finding {
		f := Finding{Class: ClassSafety, To: run.end(), Text: d.String()}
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

// findings end when the limit was exceeded, because a fault during the rest of a silence has not caused it.
func (e *ServingEvidence) findings(run *Run) []Finding {
	return lists.Map(e.Silent, func(s Silence) Finding {
		alone := ServingEvidence{Bound: e.Bound, Silent: []Silence{s}}
		return Finding{
			Class: ClassLiveness, Nodes: s.Quorum, From: s.From, To: min(s.To, s.From+e.Bound),
			Text: alone.judge(len(run.Nodes)).Summary, demand: demandScope{duringFaults: true},
		}
	})
}

func (e *ServingEvidence) only(indexes []int) Evidence {
	part := *e
	part.Silent = atIndexes(e.Silent, indexes)
	return &part
}

func (e *LivenessEvidence) findings(*Run) []Finding {
	return lists.Map(e.Silent, func(node string) Finding {
		return Finding{
			Class: ClassLiveness, Nodes: []string{node}, From: e.HealedAt, To: e.HealedAt + e.Bound,
			Text: node + " did not recover",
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
	clocks := clocksOf(run)
	return lists.Map(e.Report.Violations, func(v invariants.Violation) Finding {
		f := Finding{
			Class: ClassSafety, Group: v.Group, To: run.end(),
			Text:   fmt.Sprintf("%s, %s: %s", v.Invariant, v.Name, v.Explanation),
			damage: damageScopes[v.Invariant], mayHideOthers: e.Report.More+len(e.Report.Undecided) > 0,
		}
		switch {
		case len(v.Events) > 0:
			first := &v.Events[0]
			f.Nodes = []string{first.Owner}
			if first.Time != 0 && !run.Started.IsZero() && len(clocks.Nodes[first.Owner]) > 0 {
				at := clocks.Moment(first.Owner, time.Unix(0, first.Time), run.Started)
				f.From, f.To = max(0, at-clockMargin), at+clockMargin
			}
		case v.Node != "": // it is from a status
			f.Nodes = []string{v.Node}
			f.From, f.To = v.At, v.At
		default:
			f.damage = anyDamage
		}
		return f
	})
}

func (e *InvariantsEvidence) only(indexes []int) Evidence {
	part := *e
	part.Report.Violations = atIndexes(e.Report.Violations, indexes)
	return &part
}
