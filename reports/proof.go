package reports

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/judge/causes"
)

// violationView is a violation with its diagrams.
type violationView struct {
	checkers.Violation
	Number  int  // on the page, from 1
	First   bool // the page explains it first
	Diagram *diagram
	Cycle   *cycle
	Order   []precedence
	Picture string // a file name that is safe to link to, or empty
	Rows    []rowView
	Excerpt *excerptView
}

// rowView is an operation near a violation. Its Label is empty unless it is part of the proof.
type rowView struct {
	histories.Operation
	Label string
}

// HasReasons reports whether the steps of the proof replace its explanation.
func (v violationView) HasReasons() bool { return len(reasons(v.Violation)) > 0 }

// LaterEvidence returns what proves the anomaly besides the steps.
func (v violationView) LaterEvidence() string { return capitalized(laterEvidenceOf(v.Violation)) }

// precedence is a step of a proof, with its letter in the diagram and the indices of its operations in order of their
// calls.
type precedence struct {
	checkers.Precedence
	Label     string
	from, to  int
	revisions [2]int64 // of these operations; 0: not reported
}

// Before and After return the labels of the two operations.
func (p precedence) Before() string { return operationLabel(p.from) }
func (p precedence) After() string  { return operationLabel(p.to) }

// operationLabel names an operation of a proof by a capital letter, because a number could be taken for a value.
func operationLabel(i int) string { return strings.ToUpper(letter(i)) }

func viewViolation(v checkers.Violation) violationView {
	core := shownCore(v)
	view := violationView{Violation: v, Picture: safePicture(v.Picture), Order: orderOf(v, core)}
	if isCycle(v) {
		view.Cycle = drawCycle(v.Core, v.Order)
	} else {
		view.Diagram = drawDiagram(core, view.Order, v.At)
	}
	labels := make(map[int]string)
	for i, op := range core {
		labels[op.Invoked] = operationLabel(i)
	}
	rows := slices.Clone(v.Around)
	for _, op := range core {
		if !slices.ContainsFunc(rows, func(row histories.Operation) bool { return row.Invoked == op.Invoked }) {
			rows = append(rows, op) // a proof may begin before the table
		}
	}
	slices.SortStableFunc(rows, byCall)
	for _, op := range rows {
		view.Rows = append(view.Rows, rowView{op, labels[op.Invoked]})
	}
	return view
}

// shownCore returns the operations of a proof in order of their calls. They keep their revisions only if the proof may
// rest on them.
func shownCore(v checkers.Violation) []histories.Operation {
	core := slices.SortedStableFunc(slices.Values(v.Core), byCall)
	byRevision := func(step checkers.Precedence) bool { return step.Kind == checkers.ByRevision }
	if v.Kind != "" || v.Anomaly == checkers.WrongRevision || v.Anomaly == checkers.AppliedTwice ||
		slices.ContainsFunc(v.Order, byRevision) {
		return core
	}
	for i := range core {
		core[i].Revision = 0
	}
	return core
}

// withHiddenWrite adds to a proof the write that definitely failed, although an operation observed its value.
func withHiddenWrite(v checkers.Violation, history []histories.Event) checkers.Violation {
	if len(v.Order) > 0 {
		return v
	}
	if write, reader := causes.HiddenWrite(v, history); reader >= 0 {
		v.Order = []checkers.Precedence{{
			From: len(v.Core), To: reader, Kind: checkers.WriteRead, Contradicts: true,
			Why: "only this write has the observed value, but its answer was a definite failure (" +
				cmp.Or(short(oneLine(write.Error), 200), "refused") + ")",
		}}
		v.Core = append(slices.Clone(v.Core), write)
	}
	return v
}

// stepLabel returns the number of a step of a proof. Letters are only for its operations.
func stepLabel(i int) string { return strconv.Itoa(i + 1) }

// orderOf assigns the labels of the steps, and the indices of their operations in order of call.
func orderOf(v checkers.Violation, core []histories.Operation) []precedence {
	at := func(position int) int {
		return slices.IndexFunc(core, func(op histories.Operation) bool {
			return position >= 0 && position < len(v.Core) && op.Invoked == v.Core[position].Invoked
		})
	}
	var order []precedence
	for i, step := range v.Order {
		p := precedence{Precedence: step, Label: stepLabel(i), from: at(step.From), to: at(step.To)}
		if p.from < 0 || p.to < 0 {
			return nil // the steps belong to another core
		}
		p.revisions = [2]int64{core[p.from].Revision, core[p.to].Revision}
		order = append(order, p)
	}
	return order
}

// letter names a step: a to z, then aa, ab.
func letter(i int) string {
	const letters = 26
	name := string(rune('a' + i%letters))
	if i >= letters {
		return letter(i/letters-1) + name
	}
	return name
}

func byCall(a, b histories.Operation) int {
	return cmp.Or(cmp.Compare(a.Call, b.Call), cmp.Compare(a.Invoked, b.Invoked))
}

var pictureName = lazy.Compile(`^[A-Za-z0-9_-][A-Za-z0-9._-]*\.html$`)

// safePicture returns the name if it is that of a page in the report's directory, else "".
func safePicture(name string) string {
	if path.Base(name) != name || !pictureName.MatchString(name) {
		return ""
	}
	return name
}
