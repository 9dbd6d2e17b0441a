package timeline

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog" // It registers the faults.
	"github.com/capsize-raft/capsize/internal/record/statement"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Fault is the life of one fault.
type Fault struct {
	ID                               int
	Kind                             string // its name in schedules
	Name, Target, Detail             string
	Group                            string // the Raft group of the target, if there are several
	Params                           map[string]string
	Nodes, Cut                       []string
	Inject, TookEffect, Heal, Healed time.Duration
	HasEffect, HasHeal, HasEnded     bool // HasEnded: Healed is known
	Canceled                         bool // the clients ended before it could take effect
	LosesPower                       bool // see [IsPowerFailure]
	MayEnd                           bool // the processes of its nodes may exit
	Proof                            []string
	Trouble                          string                  // why it did not take effect, or was not healed
	Course                           histories.FaultInterval // its events

	injected, effective, healing, ended statement.Record
	missed                              string // why it did not take effect
}

// DetailOf returns the detail of a fault for a reader. If that lists the links between some nodes that the fault has
// cut, it says instead who is cut off.
func DetailOf(detail string, cut, nodes []string) string {
	if inWords := words.Links(nodes, cut); strings.HasPrefix(detail, "links ") && inWords != words.Links(nodes, nil) {
		return inWords
	}
	return detail
}

// faultsIn follows each fault through its phases, in order of injection.
func faultsIn(events []histories.Event) []Fault {
	var faults []Fault
	for _, step := range histories.FaultIntervals(events) {
		first := step.Events[0]
		fault := Fault{
			ID: first.Fault.ID, Kind: first.Fault.Name, Name: first.Fault.Title(),
			Target: first.Fault.Target, Inject: first.Time, LosesPower: IsPowerFailure(first.Fault),
			Params: first.Fault.Params, Course: step, injected: statement.Event(&events[first.Position]),
		}
		for _, e := range step.Events {
			fault.note(e, statement.Event(&events[e.Position]))
		}
		faults = append(faults, fault)
	}
	return faults
}

func (f *Fault) note(e histories.FaultEvent, record statement.Record) {
	fault := e.Fault
	if len(fault.Nodes) > 0 {
		f.Nodes = fault.Nodes
	}
	if len(fault.Cut) > 0 {
		f.Cut = fault.Cut
	}
	f.MayEnd = f.MayEnd || fault.MayEnd
	f.Group = cmp.Or(fault.Group, f.Group)
	f.Detail = cmp.Or(fault.Detail, f.Detail)
	for _, line := range fault.Proof {
		f.Proof = append(f.Proof, string(fault.Phase)+": "+words.Short(line, 500))
	}
	switch fault.Phase {
	case histories.TookEffect:
		f.TookEffect = e.Time
		f.HasEffect = true
		f.effective = record
	case histories.Heal:
		if !f.HasHeal { // the nemesis repeats it for a node that does not start
			f.Heal = e.Time
			f.healing = record
		}
		f.HasHeal = true
	case histories.Healed:
		f.Healed = e.Time
		f.HasEnded = true
		f.healing = cmp.Or(f.healing, record)
		f.ended = record
		f.Trouble = f.missed // An earlier try to heal it may have failed.
	case histories.Missed:
		f.missed = histories.MissedText(words.Short(e.Error, 500))
		f.Trouble = f.missed
		f.Canceled = fault.Late && !f.HasEffect
		f.ended = record
	case histories.Stuck:
		f.Trouble = "not healed: " + words.Short(e.Error, 500)
		if f.HasEnded { // The last change of the members also gets the result of the final check of the voters.
			f.Trouble = "after its healing: " + words.Short(e.Error, 500)
		}
		f.Canceled = false // A part of the fault is left, although it has not taken effect.
	}
}

// about returns the description of the fault. It comes from the registry, because a caller may build a Fault by itself,
// or pass no effects to [New].
func (f *Fault) about() schedule.About { return schedule.Step{Fault: f.Kind}.About() }

// End returns when the fault was healed, or limit.
func (f *Fault) End(limit time.Duration) time.Duration {
	if f.HasEnded {
		return f.Healed
	}
	return limit
}

// activeUntil returns when the nemesis began to heal the fault.
func (f *Fault) activeUntil() time.Duration {
	if f.HasHeal {
		return f.Heal
	}
	return f.End(histories.Forever)
}

// IsActive reports whether the fault had taken effect at a time, and its healing had not begun.
func (f *Fault) IsActive(at time.Duration) bool {
	return f.HasEffect && f.TookEffect <= at && at < f.activeUntil()
}

// Records returns the events with which the fault began, as in [BeginningOf], and with which its healing began.
func (f *Fault) Records() (began, healing statement.Record) {
	if f.about().BeginsWithRequest {
		return f.injected, f.healing
	}
	return f.effective, f.healing
}

// Verified returns the events that have verified the effect and the healing of the fault.
func (f *Fault) Verified() (effective, healed statement.Record) { return f.effective, f.ended }

// IsActiveWhen is like [Fault.IsActive] at a record, so it follows the order of events that have the same time.
func (f *Fault) IsActiveWhen(r statement.Record) bool {
	return f.HasEffect && f.effective.Compare(r) <= 0 && (!f.healing.Exists() || r.Compare(f.healing) < 0)
}

// IsHealing reports whether the nemesis had begun to heal the fault at a time.
func (f *Fault) IsHealing(at time.Duration) bool { return f.activeUntil() <= at }

// Damages reports whether the fault can leave other files behind than a process that is killed.
func (f *Fault) Damages() bool {
	effect := f.about().Effect
	return f.LosesPower || effect.DisturbsDisk || effect.ChangesFiles
}

// HasClockFault reports whether a fault had changed the clock of a node at a time.
func (t *Timeline) HasClockFault(node string, at time.Duration) bool {
	return slices.ContainsFunc(t.faults, func(f Fault) bool {
		return t.Effects[f.Kind].ChangesProcessClock && f.IsActive(at) && slices.Contains(f.Nodes, node)
	})
}
