package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/reports/excerpt"
)

// invariantView is a violated invariant of Raft: the conflicting events of the nodes' traces, with the events that led
// to each.
type invariantView struct {
	invariants.Violation
	Number    int  // on the page, from 1
	Told      bool // the likely cause has the explanation
	First     bool // the page explains it first
	Derived   bool // as in [Run]
	Events    []happening
	Picture   *sequence
	Situation *checkers.Situation
	Excerpt   *excerptView
	Others    []invariants.Violation
}

// happening is an event of a trace.
type happening struct {
	excerpt.Step
	Node   string
	File   string // link
	Guilty bool   // one of the conflicting events
	First  bool   // the one that revealed the conflict
	dates  bool   // it is one of the two events that give the violation its time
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

// causesOf returns the events of a violation and those that led to them, in order of time. The events of a node at
// one time keep the order of its trace.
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
			h := happening{step, owner, f.link(path), itself, itself && which == 0, itself && which < 2}
			known := slices.IndexFunc(list, h.same)
			if known >= 0 {
				list[known].Guilty = list[known].Guilty || h.Guilty
				list[known].First = list[known].First || h.First
				list[known].dates = list[known].dates || h.dates
				continue
			}
			list = append(list, h)
		}
	}
	for _, h := range f.elsewhere(v, list) {
		if !slices.ContainsFunc(list, h.same) {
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

// elsewhere returns what other nodes contributed to the event that revealed a violation.
func (f *nodeFiles) elsewhere(v invariants.Violation, known []happening) (list []happening) {
	at := slices.IndexFunc(known, func(h happening) bool { return h.First && h.Timed() })
	if at < 0 {
		return nil
	}
	since, _ := spanOf(known)
	for _, node := range f.run.Nodes {
		path := f.run.Traces[node]
		if file, _ := f.file(path); file != nil && node != known[at].Node {
			for _, step := range file.Contributed(v.Invariant, known[at].Step, since) {
				list = append(list, happening{Step: step, Node: node, File: f.link(path)})
			}
		}
	}
	return list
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

// PreVotes reports whether the diagram has pre-votes.
func (v invariantView) PreVotes() bool {
	return slices.ContainsFunc(v.Events, func(h happening) bool { return h.Event.Kind == invariants.PreVoteSend })
}

// situationOf returns the faults and leaders at the time of a violation.
func (f *nodeFiles) situationOf(group string, events []happening) (from, to time.Duration, s *checkers.Situation) {
	if from, to = spanOf(events); from > to || len(f.run.History) == 0 {
		return 0, 0, nil
	}
	if f.changes == nil {
		for i := range f.run.History {
			if e := &f.run.History[i]; e.Fault != nil || e.Status != nil {
				f.changes = append(f.changes, *e)
			}
		}
	}
	_, violated := spanOf(lists.Filter(events, func(h happening) bool { return h.dates }))
	s = checkers.SituationOf(&checkers.Run{History: groupHistory(group, f.changes)}, from, max(from, violated))
	s.Leaders = append(s.Leaders, elected(events, s.Leaders)...)
	return from, to, s
}

// elected returns the leaders among the conflicting events that are not known from the nodes' status: a node may have
// been elected since its last poll.
func elected(events []happening, known []string) []string {
	var list []string
	for _, h := range events {
		claim := fmt.Sprintf("%s in term %d", h.Node, h.Event.Term)
		reported := slices.ContainsFunc(known, func(s string) bool { return s == claim || strings.HasPrefix(s, claim+" ") })
		led := slices.ContainsFunc(events, func(other happening) bool {
			return other.Guilty && other.Node == h.Node && other.Event.Term == h.Event.Term
		})
		if h.Event.Kind == invariants.Leader && h.Timed() && led && !reported {
			list = append(list, claim+" from "+clock(h.At))
		}
	}
	return list
}
