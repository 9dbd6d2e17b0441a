package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// faultView is a fault with the texts that reports show.
type faultView struct{ evidence.Fault }

// faultViews returns the faults in order of injection.
func faultViews(events []histories.Event) []faultView {
	return lists.Map(evidence.Faults(events), func(f evidence.Fault) faultView { return faultView{f} })
}

// shownFaults omits the steps that the end of the run has canceled, as when it stops at a violation. If such a step
// keeps the run from being valid, the checker of the faults reports it.
func (r *Run) shownFaults() []faultView {
	return slices.DeleteFunc(faultViews(r.History), func(f faultView) bool { return f.Canceled })
}

// Whom returns the target of the fault as planned, and its nodes.
func (f *faultView) Whom() string {
	nodes := strings.Join(f.Nodes, " ")
	switch {
	case nodes == "" || nodes == f.Target:
		return f.Target
	case f.Target == "":
		return nodes
	case f.Target == "leader" || f.Target == "follower":
		return f.Target + " " + nodes + ofGroup(f.Group)
	default:
		return f.Target + " " + nodes
	}
}

// Label names the fault on the time axis.
func (f *faultView) Label() string {
	whom := f.Whom()
	if len(f.Cut) > 0 && f.Target == "all" && f.Detail != "" { // the list of all nodes would not say what is cut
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
		text += ", took effect at " + clock(f.TookEffect)
	}
	if f.HasEnded {
		text += ", healed at " + clock(f.Healed)
	}
	if f.Trouble != "" {
		text += "; " + f.Trouble
	}
	return text
}
