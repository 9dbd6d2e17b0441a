package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/reports/excerpt"
)

// invariantView is a violated invariant of Raft: the conflicting events of the nodes' traces, with the events that led
// to each.
type invariantView struct {
	invariants.Violation
	Number  int  // on the page, from 1
	Told    bool // the likely cause has the explanation
	First   bool // the page explains it first
	Derived bool // as in [Run]
	Events  []happening
	Picture *sequence
	Excerpt *excerptView
	Others  []invariants.Violation
}

// happening is an event of a trace.
type happening struct {
	excerpt.Step
	Node   string
	File   string // link
	Guilty bool   // one of the conflicting events
	First  bool   // the one that revealed the conflict
}

// Timed reports whether the time is known. An unknown one is far outside of the run. Times before the clients
// began are negative.
func (h happening) Timed() bool { return h.At.Abs() < 365*24*time.Hour }

// When returns the time.
func (h happening) When() string {
	if !h.Timed() {
		return "no time"
	}
	return fmt.Sprintf("%.4f s", h.At.Seconds())
}

// invariantsOf returns the first violation of each invariant, with the others of the same invariant, in order of time.
func (f *nodeFiles) invariantsOf(report invariants.Report) []invariantView {
	var views []invariantView
	for _, v := range f.run.checked().WallClock().InOrder(report.Violations) {
		at := slices.IndexFunc(views, func(p invariantView) bool { return p.Invariant == v.Invariant })
		if at >= 0 {
			views[at].Others = append(views[at].Others, v)
			continue
		}
		view := invariantView{Violation: v, Events: f.causesOf(v), Derived: f.run.Derived}
		view.Picture = drawSequence(f.run.Nodes, view.Events)
		views = append(views, view)
	}
	return views
}

// causesOf returns the events of a violation, and those of the same nodes that led to them, in order of time. The
// events of a node at one time keep the order of its trace.
func (f *nodeFiles) causesOf(v invariants.Violation) []happening {
	var list []happening
	for which, e := range v.Events {
		owner := cmp.Or(e.Owner, e.Node)
		path := f.run.Traces[owner]
		steps := []excerpt.Step{
			{At: time.Unix(0, e.Time).Sub(f.run.Started), Event: e, Text: excerpt.Describe(e)},
		}
		if file, _ := f.file(path); path != "" && file != nil {
			steps = file.Led(e)
		}
		for i, step := range steps {
			itself := i == len(steps)-1
			h := happening{step, owner, f.link(path), itself, itself && which == 0}
			known := slices.IndexFunc(list, h.same)
			if known >= 0 {
				list[known].Guilty = list[known].Guilty || h.Guilty
				list[known].First = list[known].First || h.First
				continue
			}
			list = append(list, h)
		}
	}
	if f.run.Derived {
		for i := range list {
			list[i].Text = excerpt.DescribeDerived(list[i].Event)
		}
	}
	slices.SortStableFunc(list, func(a, b happening) int {
		byStart := cmp.Compare(a.Event.Incarnation, b.Event.Incarnation)
		return cmp.Or(cmp.Compare(a.At, b.At), byStart, cmp.Compare(a.Event.Seq, b.Event.Seq))
	})
	return list
}

func (h happening) same(other happening) bool {
	return h.Node == other.Node && excerpt.Same(h.Event, other.Event)
}

// spanOf returns the times of the first and the last conflicting event; from is after to if no time is known.
func spanOf(events []happening) (from, to time.Duration) {
	from, to = math.MaxInt64, math.MinInt64
	for _, h := range events {
		if h.Guilty && h.Timed() {
			from, to = min(from, h.At), max(to, h.At)
		}
	}
	return from, to
}
