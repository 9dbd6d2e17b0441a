package reports

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
)

// faultView is a fault with the texts that reports show.
type faultView struct{ timeline.Fault }

// faultViews returns the faults in order of injection.
func (r *Run) faultViews() []faultView {
	return lists.Map(r.timeline().Faults, func(f timeline.Fault) faultView {
		f.HasEffect = f.HasEffect && !f.Course.WasInVain()
		return faultView{f}
	})
}

// shownFaults omits the steps that the end of the run has canceled, as when it stops at a violation. If such a step
// keeps the run from being valid, the checker of the faults reports it.
func (r *Run) shownFaults() []faultView {
	return slices.DeleteFunc(r.faultViews(), func(f faultView) bool { return f.Canceled })
}

// Whom returns the target of the fault as planned, and its nodes.
func (f *faultView) Whom() string {
	nodes := strings.Join(f.Nodes, " ")
	switch {
	case nodes == "":
		return f.Target
	case f.Target == "" || f.Target == "one" || f.namesItsNodes():
		return nodes
	case f.Target == "leader" || f.Target == "follower":
		return f.Target + " " + nodes + ofGroup(f.Group)
	default:
		return f.Target + " " + nodes
	}
}

// namesItsNodes reports whether the target is a list of the nodes, in any order.
func (f *faultView) namesItsNodes() bool {
	return maps.Equal(lists.Set(strings.Split(f.Target, ",")), lists.Set(f.Nodes))
}

// needsItsLinks reports whether the target of a partition does not say what is cut. That holds for the list of all
// nodes, and for the node in the middle of a bridge.
func (f *faultView) needsItsLinks() bool {
	return len(f.Cut) > 0 && (f.Target == "all" || f.Params["kind"] == "bridge")
}

// inWords names the fault in a sentence.
func (f *faultView) inWords() string {
	if !f.needsItsLinks() {
		return f.Name + " " + f.Whom()
	}
	sides := f.sides()
	if len(sides) < 2 {
		return f.withDetail()
	}
	return f.Name + " of " + lists.Join(sides, " from ", lists.And)
}

// withDetail names the fault with its detail, or else with its target.
func (f *faultView) withDetail() string {
	if f.Params["kind"] == "links" && f.Detail != "" { // This detail is a clause.
		return f.Name + " (" + f.Detail + ")"
	}
	return strings.TrimSpace(f.Name + " " + cmp.Or(f.Detail, f.Whom()))
}

// sides returns the groups of nodes that a partition separates, the smallest first; nil if any of them overlap.
func (f *faultView) sides() (sides [][]string) {
	count := 0
	for _, from := range f.Nodes {
		reached := lists.Filter(f.Nodes, func(to string) bool { return !slices.Contains(f.Cut, from+">"+to) })
		if !slices.ContainsFunc(sides, func(side []string) bool { return slices.Equal(side, reached) }) {
			sides = append(sides, reached)
			count += len(reached)
		}
	}
	if count != len(f.Nodes) {
		return nil
	}
	slices.SortStableFunc(sides, func(a, b []string) int { return len(a) - len(b) })
	return sides
}

// Label names the fault on the time axis.
func (f *faultView) Label() string {
	whom := f.Whom()
	if f.needsItsLinks() && f.Detail != "" {
		whom = f.Detail
	}
	label := fmt.Sprintf("%d: %s %s", f.ID, f.Name, whom)
	if f.Trouble != "" {
		label += " ⚠"
	}
	return short(label, 40)
}

// title returns everything that is known of the fault, on one line.
func (f *faultView) title() string {
	text := fmt.Sprintf("fault %d: %s of %s", f.ID, f.Name, f.Whom())
	if f.Detail != "" && f.Detail != strings.Join(f.Nodes, " ") {
		text += " (" + short(f.Detail, 120) + ")"
	}
	text += ", injected at " + clock(f.Inject)
	if f.HasEffect {
		text += ", took effect by " + clock(f.TookEffect)
	}
	if f.HasEnded {
		text += ", healed by " + clock(f.Healed)
	}
	if f.Trouble != "" {
		text += "; " + f.Trouble
	}
	return text
}
