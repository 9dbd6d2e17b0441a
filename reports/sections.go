package reports

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// prove adds the explanations of the violations: the first ones with diagrams and logs, the others as a list.
func (d *pageData) prove(files *nodeFiles) {
	all := checkers.Conflicts(d.Results...)
	for i, v := range all[:min(len(all), violationsDrawn)] {
		if i == 0 {
			v = withHiddenWrite(v, d.History)
		}
		view := viewViolation(v)
		view.Number, view.First = i+1, i == 0 && !d.endsWithCrash()
		if i < excerptsDrawn && len(v.Core) > 0 {
			core := slices.SortedStableFunc(slices.Values(v.Core), byCall)
			view.Excerpt = files.around(excerptScope{
				from: core[0].Call, to: max(v.At, core[0].Call), group: core[0].Group, core: core, faults: d.Faults,
			})
		}
		if view.First {
			view.Messages = files.exchanged(v.Core)
		}
		d.Violations = append(d.Violations, view)
	}
	rest := all[len(d.Violations):]
	d.Further = rest[:min(len(rest), violationsListed)]
	d.LeftOut = len(rest) - len(d.Further)
	for _, result := range d.Results {
		e, is := result.Evidence.(*checkers.InvariantsEvidence)
		if !is || result.Verdict != checkers.Invalid {
			continue
		}
		for _, view := range files.invariantsOf(e.Report) {
			var from, to time.Duration
			from, to, view.Situation = files.situationOf(view.Group, view.Events)
			first := len(d.Invariants) == 0
			if (first || len(d.Invariants)+len(d.Violations) < excerptsDrawn) && view.Situation != nil {
				view.Excerpt = files.around(excerptScope{
					from: from, to: to, group: view.Group, events: view.Events, faults: d.Faults,
				})
			}
			view.Number, view.First = len(d.Invariants)+1, len(d.Violations)+len(d.Invariants) == 0 && !d.endsWithCrash()
			d.Invariants = append(d.Invariants, view)
		}
	}
}

// When returns when the run began, and its ID.
func (d *pageData) When() string {
	if d.zero().IsZero() {
		return d.ID
	}
	return strings.TrimSpace(d.Started.UTC().Format("2006-01-02 15:04:05 UTC") + "  " + d.ID)
}

// Decided reports whether the verdict is valid or invalid. For the others the page explains first what was not checked.
func (d *pageData) Decided() bool { return rundir.Digest{Verdict: d.Verdict}.Decided() }

// Proves reports whether the page has a violation, which then precedes the details of the run.
func (d *pageData) Proves() bool { return len(d.Violations)+len(d.Invariants)+len(d.Broken) > 0 }

// ResultsThat returns the results that are valid, or the others.
func (d *pageData) ResultsThat(passed bool) []checkers.Result {
	results := lists.Filter(d.Results, func(r checkers.Result) bool { return (r.Verdict == checkers.Valid) == passed })
	for i := range results {
		results[i].Summary = d.Crash.withoutQuote(withoutOutput(results[i]).Summary)
	}
	return results
}

// planned summarizes the plan on one line, without the keys that the run has not used.
func planned(r *Run) string {
	isUnused := map[string]bool{
		"nemesis":     slices.ContainsFunc(r.Plan, func(f Field) bool { return f.Key == "schedule" && f.Value != "" }),
		"concurrency": len(evidence.Attempts(r.History)) > 0, // A script has its own clients.
		"cluster":     r.Virtual,
	}
	plan := lists.Filter(r.Plan, func(f Field) bool { return !isUnused[f.Key] })
	var parts []string
	for _, part := range []struct{ key, before, after string }{
		{"workload", "", ""}, {"concurrency", "", " clients"}, {"time-limit", "", ""}, {"nemesis", "random faults ", ""},
		{"schedule", "schedule ", ""}, {"cluster", "", " cluster"},
	} {
		at := slices.IndexFunc(plan, func(f Field) bool { return f.Key == part.key })
		if at >= 0 && plan[at].Value != "" {
			if plan[at].Value == "1" {
				part.after = strings.TrimSuffix(part.after, "s")
			}
			parts = append(parts, part.before+short(plan[at].Value, 80)+part.after)
		}
	}
	return strings.Join(parts, ", ")
}

// fact is a value below the headline, with a link or without.
type fact struct{ Key, Value, Link string }

// factsOf returns the facts below the headline.
func factsOf(r *Run, operations int, d *pageData) []fact {
	facts := lists.Map(fieldsOf(r, operations, d), func(f Field) fact { return fact{Key: f.Key, Value: f.Value} })
	if r.Job.Commit != "" {
		facts = append(facts, fact{Key: "commit", Value: r.Job.Commit})
	}
	if r.Job.Link != "" {
		facts = append(facts, fact{"CI job", r.Job.Link, r.Job.Link})
	}
	return append(facts, pastFacts(r.Past)...)
}

// fieldsOf returns the facts of the run itself.
func fieldsOf(r *Run, operations int, d *pageData) []Field {
	system := strings.TrimSpace(r.System + "  " + r.Release)
	if len(r.Nodes) > 0 {
		system += " on " + strings.Join(r.Nodes, " ")
	}
	if r.Virtual {
		system += ", in virtual time"
	}
	facts := []Field{{"system", system}, {"seed", fmt.Sprint(r.Seed)}}
	if plan := planned(r); plan != "" {
		facts = append(facts, Field{"plan", plan})
	}
	if s := d.situation(); s != nil && s.To < 0 { // the history has no faults and no leaders of that time
		facts = append(facts, Field{"time", r.moment(s.To) + ", before the clients began"})
	} else if s != nil {
		facts = append(facts, Field{"time", r.moment(s.To)})
	}
	if operations > 0 {
		facts = append(facts, Field{
			"recorded",
			plural(operations, "operation") + " in " + duration(time.Duration(d.Timeline.End-max(0, d.Timeline.Begin))),
		})
	}
	if e := checkers.Find[*checkers.FaultsEvidence](r.Results...); e != nil {
		facts = append(facts, Field{"faults", faultCounts(e)})
	}
	if e := checkers.Find[*checkers.LeadersEvidence](r.Results...); e != nil && r.Verdict == string(checkers.Valid) {
		if len(e.Terms) > 0 && len(e.Conflicts) == 0 {
			facts = append(facts, Field{"leaders", plural(len(e.Terms), "term") + " seen, none with two leaders"})
		}
	}
	return append(facts, Field{"Capsize", r.Version})
}

// situation returns the faults and leaders at the time of the first violation.
func (d *pageData) situation() *checkers.Situation {
	switch {
	case d.endsWithCrash():
	case len(d.Violations) > 0:
		return d.Violations[0].Situation
	case len(d.Invariants) > 0:
		return d.Invariants[0].Situation
	}
	return nil
}

// contents returns the headings of the page's sections, with their anchors.
func (d *pageData) contents() []Field {
	var list []Field
	add := func(is bool, name, place string) {
		if is && !slices.ContainsFunc(list, func(f Field) bool { return f.Key == name }) { // one link for each heading
			list = append(list, Field{name, place})
		}
	}
	add(d.Crash != nil, "Why", "crash")
	add(d.endsWithCrash(), "Why", "broken-0")
	add(len(d.Violations) > 0, "Why", "why-1")
	add(len(d.Invariants) > 0, "Why", "invariant-1")
	add(len(d.Broken) > 0, "Why", "broken-0")
	add(d.Traffic != nil, "Messages", "traffic")
	unchecked := len(d.Unchecked) > 0
	add(unchecked && !d.Decided(), "Not checked", "unchecked")
	add(d.Timeline != nil, "Timeline", "timeline")
	add(len(d.Groups) > 0, "Raft groups", "groups")
	add(d.HasFurther(), "Further violations", "further")
	add(true, "Checkers", "checkers")
	add(unchecked && d.Decided(), "Not checked", "unchecked")
	add(true, "Faults", "faults")
	add(len(d.Environment) > 0, "Environment", "environment")
	add(len(d.Plan) > 0, "Plan", "plan")
	return list
}

// HasFurther reports whether the page has violations that take a line each.
func (d *pageData) HasFurther() bool {
	return slices.ContainsFunc(d.Violations, func(v violationView) bool { return !v.First }) ||
		slices.ContainsFunc(d.Invariants, func(v invariantView) bool { return !v.First }) ||
		slices.ContainsFunc(d.Broken, func(s sectionView) bool { return !s.First })
}

// Budgets describes the limits of the checkers.
func (d *pageData) Budgets() string {
	var parts []string
	if d.Limits.Timeout > 0 {
		parts = append(parts, plainDuration(d.Limits.Timeout))
	}
	if d.Limits.Memory > 0 {
		parts = append(parts, fmt.Sprintf("%d MiB of memory", d.Limits.Memory>>20))
	}
	if len(parts) == 0 {
		return ""
	}
	return "Limits of each checker: " + strings.Join(parts, " and ") + ". A checker that exceeds them returns unknown."
}

// methodsOf lists the methods by which keys were decided.
func methodsOf(result checkers.Result) string {
	var parts []string
	if e, is := result.Evidence.(*checkers.LinearizabilityEvidence); is {
		for _, method := range slices.Sorted(maps.Keys(e.Methods)) {
			parts = append(parts, fmt.Sprintf("%s by %s", plural(e.Methods[method], "key"), method))
		}
	}
	return strings.Join(parts, ", ")
}
