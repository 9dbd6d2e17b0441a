package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// prove adds the explanations of the violations: the first ones with diagrams, and the others as a list.
func (d *pageData) prove(files *nodeFiles) {
	all := checkers.Conflicts(d.Results...)
	for i, v := range all[:min(len(all), violationsDrawn)] {
		if i == 0 {
			v = withHiddenWrite(v, d.History)
		}
		view := viewViolation(v)
		view.Number, view.First = i+1, i == 0 && !d.endsWithCrash()
		if view.First && len(v.Core) > 0 {
			core := slices.SortedStableFunc(slices.Values(v.Core), byCall)
			view.Excerpt = files.around(excerptScope{
				from: core[0].Call, to: max(v.At, core[0].Call), group: core[0].Group, core: core,
			})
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
			if from, to := spanOf(view.Events); len(d.Invariants) == 0 && from <= to {
				view.Excerpt = files.around(excerptScope{from: from, to: to, group: view.Group, events: view.Events})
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

// fact is a value below the headline, with a link or without.
type fact struct{ Key, Value, Link string }

// factsOf returns the facts below the headline.
func factsOf(r *Run) []fact {
	system := strings.TrimSpace(r.System + "  " + r.Release)
	if len(r.Nodes) > 0 {
		system += " on " + strings.Join(r.Nodes, " ")
	}
	if r.Virtual {
		system += ", in virtual time"
	}
	facts := []fact{
		{Key: "system", Value: system}, {Key: "seed", Value: fmt.Sprint(r.Seed)}, {Key: "Capsize", Value: r.Version},
	}
	if r.Job.Commit != "" {
		facts = append(facts, fact{Key: "commit", Value: r.Job.Commit})
	}
	if r.Job.Link != "" {
		facts = append(facts, fact{"CI job", r.Job.Link, r.Job.Link})
	}
	return append(facts, pastFacts(r.Past)...)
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
