package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// faultView is the life of one fault.
type faultView struct {
	ID                           int
	Kind                         string // its name in schedules
	Name, Target, Detail         string
	Group                        string // the Raft group of the target, if there are several
	Nodes, Cut                   []string
	Inject, Landed, Heal, Healed time.Duration
	HasLanded, HasHeal, HasEnded bool // HasEnded: Healed is known
	LandTook, HealTook           time.Duration
	Canceled                     bool // the clients ended before it could take effect
	Proof                        []string
	Trouble                      string // why it did not take effect, or was not healed
}

// faultViews follows each fault through its phases, in order of injection.
func faultViews(events []histories.Event) []faultView {
	at := make(map[int]int)
	var views []faultView
	for i := range events {
		fault := events[i].Fault
		if fault == nil {
			continue
		}
		index, known := at[fault.ID]
		if !known {
			index = len(views)
			at[fault.ID] = index
			views = append(views, faultView{
				ID: fault.ID, Kind: fault.Name, Name: histories.FaultTitle(fault.Name), Target: fault.Target,
				Inject: events[i].Time,
			})
		}
		views[index].note(&events[i])
	}
	return views
}

// shownFaults omits the steps that the end of the run has canceled, as when it stops at a violation. If such a step
// keeps the run from being valid, the checker of the faults reports it.
func (r *Run) shownFaults() []faultView {
	return slices.DeleteFunc(faultViews(r.History), func(f faultView) bool { return f.Canceled })
}

func (f *faultView) note(e *histories.Event) {
	fault := e.Fault
	if len(fault.Nodes) > 0 {
		f.Nodes = fault.Nodes
	}
	if len(fault.Cut) > 0 {
		f.Cut = fault.Cut
	}
	f.Group = cmp.Or(fault.Group, f.Group)
	f.Detail = cmp.Or(fault.Detail, f.Detail)
	for _, line := range fault.Proof {
		f.Proof = append(f.Proof, string(fault.Phase)+": "+short(line, 500))
	}
	switch fault.Phase {
	case histories.Landed:
		f.Landed, f.HasLanded, f.LandTook = e.Time, true, fault.Took
	case histories.Heal:
		f.Heal, f.HasHeal = e.Time, true
	case histories.Healed:
		f.Healed, f.HasEnded, f.HealTook = e.Time, true, fault.Took
	case histories.Missed:
		f.Trouble, f.Canceled = histories.MissedText(short(e.Error, 500)), fault.Late && !f.HasLanded
	case histories.Stuck:
		f.Trouble = "not healed: " + short(e.Error, 500)
	}
}

// end returns when the fault was healed, or limit.
func (f *faultView) end(limit time.Duration) time.Duration {
	if f.HasEnded {
		return f.Healed
	}
	return limit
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
	label := fmt.Sprintf("%d %s %s", f.ID, f.Name, f.Whom())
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
	if f.HasLanded {
		text += ", took effect at " + clock(f.Landed)
	}
	if f.HasEnded {
		text += ", healed at " + clock(f.Healed)
	}
	if f.Trouble != "" {
		text += "; " + f.Trouble
	}
	return text
}
