package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/reports/causes"
)

// Cause returns the likely cause of an invalid run; none for another verdict.
func (r *Run) Cause() causes.Cause {
	if r.Verdict != string(checkers.Invalid) {
		return causes.Cause{}
	}
	r = r.inGroup(r.shownGroup(r.deciding()))
	return (&causes.Run{
		Results: r.Results, Violations: evidence.Violations(r.Results), History: r.History, Faults: r.Faults,
		Nodes: r.Nodes, TimeOf: newWallClock(r).OfViolation,
	}).Likely()
}

// furtherCause returns the likely cause on one line, with what to look at. It does not repeat the headline.
func (r *Run) furtherCause() string {
	c := r.Cause()
	if c.Text == "" {
		return ""
	}
	if strings.Contains(oneLine(r.Headline), oneLine(cmp.Or(c.Finding, c.Text))) {
		c.Text = "the finding above"
	}
	return strings.TrimSpace(short(oneLine(c.Text), 500) + " (" + c.Certainty + "). " + c.Advice())
}

// causeView is the likely cause on the page.
type causeView struct {
	causes.Cause
	Section string // anchor of its evidence; empty: none
}

// explain adds the likely cause, and unfolds its evidence.
func (d *pageData) explain(files *nodeFiles) {
	if d.Verdict == string(checkers.Invalid) {
		c := d.Run.Cause()
		d.Cause = &causeView{Cause: c}
		broken := slices.IndexFunc(d.Broken, func(s sectionView) bool { return s.Heading == c.Checker })
		switch {
		case broken >= 0:
			d.Cause.Section, d.Broken[broken].First = fmt.Sprintf("broken-%d", broken), true
		case c.Checker != "" && len(d.Invariants) > 0:
			first := &d.Invariants[0]
			d.Cause.Section, first.First, first.Told = "invariant-1", true, c.Finding == first.Explanation
		}
	}
	for i := range d.Broken {
		if d.Broken[i].First {
			d.illustrate(&d.Broken[i], files)
		}
	}
}
