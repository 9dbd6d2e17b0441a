package reports

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/reports/causes"
)

// cause returns the likely cause of an invalid run; none for another verdict.
func (r *Run) cause() causes.Cause {
	if r.Verdict != string(checkers.Invalid) {
		return causes.Cause{}
	}
	return (&causes.Run{
		Results: r.Results, Violations: violationsOf(r.Results), History: r.History, Faults: r.Faults,
		TimeOf: newWallClock(r).ofViolation,
	}).Likely()
}

// announces reports whether the headline already has a cause.
func (r *Run) announces(c causes.Cause) bool { return r.inHeadline(cmp.Or(c.Finding, c.Text)) }

// furtherCause returns the likely cause on one line, if it adds to the headline.
func (r *Run) furtherCause() string {
	c := r.cause()
	if c.Text == "" || r.announces(c) {
		return ""
	}
	return short(oneLine(c.Text), 500) + " (" + c.Certainty + ")"
}

// causeView is the likely cause on the page.
type causeView struct {
	causes.Cause
	InHeadline bool
	Section    string // anchor of its evidence; empty: none
}

// explain adds the likely cause. A cause without a proof, such as an exit, gets the faults and logs of its time.
func (d *pageData) explain(files *nodeFiles) {
	if d.Verdict != string(checkers.Invalid) {
		return
	}
	c := d.cause()
	d.Cause = &causeView{Cause: c, InHeadline: d.announces(c)}
	broken := slices.IndexFunc(d.Broken, func(s sectionView) bool { return s.Heading == c.Checker })
	switch {
	case broken >= 0:
		d.Cause.Section = fmt.Sprintf("broken-%d", broken)
		s := &d.Broken[broken]
		s.First = true
		if c.At != causes.Untimed {
			const earlier = 2 * time.Second // a fault that was just healed matters too
			s.Situation = checkers.SituationOf(&checkers.Run{History: d.History}, max(0, c.At-earlier), c.At)
			s.Excerpt = files.around(c.At-maxExcerpt, c.At, nil, d.Faults)
		}
	case c.Checker != "" && len(d.Invariants) > 0:
		d.Cause.Section, d.Invariants[0].First = "invariant-1", true
	}
}
