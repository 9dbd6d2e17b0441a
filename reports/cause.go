package reports

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/causes"
)

// Cause is the likely cause of a run, with its ground and its place in words.
type Cause struct {
	causes.Cause
	// Certainty begins with "proven", "likely" or "possible", and gives the reason.
	Certainty string
	// LookAt names a part of the implementation. It is empty if the evidence points to none.
	LookAt string
}

// Advice says in a sentence where to look. It returns "" if that is unknown.
func (c Cause) Advice() string {
	layers := c.Place.Layers
	switch {
	case c.LookAt == "":
		return ""
	case layers[0] == "":
		return "Look at " + c.LookAt + "."
	}
	return "Look at " + c.LookAt + " (layer: " + strings.TrimSuffix(strings.Join(layers[:], " or "), " or ") + ")."
}

// Cause returns the likely cause of an invalid run; none for another verdict.
func (r *Run) Cause() Cause {
	if r.Verdict != string(checkers.Invalid) {
		return Cause{}
	}
	likely := r.inGroup(r.shownGroup(r.deciding())).Likely()
	c := Cause{Cause: likely, Certainty: describeGround(likely), LookAt: describePlace(likely.Place)}
	at := slices.IndexFunc(r.Results, func(result checkers.Result) bool { return result.Checker == c.Checker })
	if at < 0 {
		return c
	}
	crash := r.crashOf(&r.Results[at])
	if crash != nil && crash.Place() != "" && !strings.Contains(c.LookAt, "("+filepath.Base(crash.Frame.File)+")") {
		c.LookAt = andAt(crash.Place(), c.LookAt)
	}
	return c
}

const findingAbove = "the finding above"

// causeBelowHeadline returns the likely cause with a text that is on one line, and does not repeat the headline.
func (r *Run) causeBelowHeadline() Cause {
	c := r.Cause()
	if c.Text != "" && strings.Contains(oneLine(r.Headline), oneLine(cmp.Or(c.Finding, c.Text))) {
		c.Text = findingAbove
	}
	c.Text = strings.TrimSuffix(oneLine(c.Text), ".") // the certainty may follow
	return c
}

// furtherCause returns the likely cause on one line, with what to look at.
func (r *Run) furtherCause() string {
	c := r.causeBelowHeadline()
	if c.Text == "" {
		return ""
	}
	return strings.TrimSpace(short(c.Text, 500) + " (" + c.Certainty + "). " + c.Advice())
}

// causeView is the likely cause on the page.
type causeView struct {
	Cause
	Section string // anchor of its evidence; empty: none
	Loss    string // of data, before the crash that is the cause
}

// explain adds the likely cause, and unfolds its evidence.
func (d *pageData) explain(files *nodeFiles) {
	d.Crash = d.linked(d.decidingCrash(), files)
	d.Broken = slices.DeleteFunc(d.Broken, d.onlyRepeatsCrash)
	d.Notes = lists.Map(d.Run.Notes, d.Crash.withoutQuote)
	d.Rest = d.Crash.withoutQuote(d.Rest)
	if c := d.Run.Cause(); c.Text != "" {
		d.Cause = &causeView{Cause: c}
		broken := slices.IndexFunc(d.Broken, func(s sectionView) bool { return s.Heading == c.Checker })
		switch {
		case d.isAboutCrash(c):
			d.Cause.Section = "crash"
			d.Cause.Text = d.Crash.withoutQuote(c.Text)
			d.Cause.Loss = d.Crash.Loss
		case d.endsWithCrash() && broken >= 0 && !d.Broken[broken].First, d.endsWithCrash() && broken < 0:
			// The crash stays first, and the earlier finding is among the further violations.
			d.Cause.Section = "further"
		case broken >= 0:
			d.Cause.Section, d.Broken[broken].First = fmt.Sprintf("broken-%d", broken), true
		case c.Checker != "" && len(d.Invariants) > 0:
			first := &d.Invariants[0]
			d.Cause.Section, first.First, first.Told = "invariant-1", true, c.Finding == first.Explanation
		}
	}
	d.Code = d.momentViews()
	d.Quotes = d.logQuotes()
	d.Conditions = d.conditions()
	d.Story = viewStory(d.failureStory())
	d.Traffic = files.peerTraffic()
	d.Setup = d.setupProblems()
	for i := range d.Broken {
		if d.isDeciding(d.Broken[i].result) {
			d.Broken[i].BelowCrash = d.Crash != nil
		} else {
			d.Broken[i].Crash = d.linked(d.crashOf(&d.Broken[i].result), files)
		}
		if d.Broken[i].First {
			d.illustrate(&d.Broken[i], files)
		}
	}
}

// isAboutCrash reports whether a cause is the crash with which the page begins.
func (d *pageData) isAboutCrash(c Cause) bool {
	at := slices.IndexFunc(d.Results, func(result checkers.Result) bool { return result.Checker == c.Checker })
	return at >= 0 && d.Crash.isSameAs(d.crashOf(&d.Results[at]))
}

// onlyRepeatsCrash reports whether a further section has nothing but the crash with which the page begins. The checkers
// of exits and of logs both find a panic.
func (d *pageData) onlyRepeatsCrash(s sectionView) bool {
	return !d.isDeciding(s.result) && len(s.result.Findings()) <= 1 && d.Crash.isSameAs(d.crashOf(&s.result))
}

// linked adds the link to its log to a crash, which may be nil.
func (d *pageData) linked(c *crash, files *nodeFiles) *crash {
	if c != nil && d.Logs[c.Node] != "" {
		c.Log = files.link(d.Logs[c.Node])
	}
	return c
}

// Reason returns how certain the cause is and why, without repeating the "likely" of the heading on the page.
func (c *causeView) Reason() string { return strings.TrimPrefix(c.Certainty, "likely: ") }
