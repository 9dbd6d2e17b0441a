package evidence

import (
	"cmp"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Fault is the life of one fault.
type Fault struct {
	ID                               int
	Kind                             string // its name in schedules
	Name, Target, Detail             string
	Group                            string // the Raft group of the target, if there are several
	Nodes, Cut                       []string
	Inject, TookEffect, Heal, Healed time.Duration
	HasEffect, HasHeal, HasEnded     bool // HasEnded: Healed is known
	InjectTook, HealTook             time.Duration
	Canceled                         bool // the clients ended before it could take effect
	LosesPower                       bool // see [IsPowerFailure]
	Proof                            []string
	Trouble                          string // why it did not take effect, or was not healed
}

// Faults follows each fault through its phases, in order of injection.
func Faults(events []histories.Event) []Fault {
	var faults []Fault
	for _, step := range histories.FaultIntervals(events) {
		first := step.Events[0]
		fault := Fault{
			ID: first.Fault.ID, Kind: first.Fault.Name, Name: histories.FaultTitle(first.Fault.Name),
			Target: first.Fault.Target, Inject: first.Time, LosesPower: IsPowerFailure(first.Fault),
		}
		for _, e := range step.Events {
			fault.note(e)
		}
		faults = append(faults, fault)
	}
	return faults
}

func (f *Fault) note(e histories.FaultEvent) {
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
		f.Proof = append(f.Proof, string(fault.Phase)+": "+words.Short(line, 500))
	}
	switch fault.Phase {
	case histories.TookEffect:
		f.TookEffect = e.Time
		f.HasEffect = true
		f.InjectTook = fault.Took
	case histories.Heal:
		f.Heal, f.HasHeal = e.Time, true
	case histories.Healed:
		f.Healed = e.Time
		f.HasEnded = true
		f.HealTook = fault.Took
	case histories.Missed:
		f.Trouble = histories.MissedText(words.Short(e.Error, 500))
		f.Canceled = fault.Late && !f.HasEffect
	case histories.Stuck:
		f.Trouble = "not healed: " + words.Short(e.Error, 500)
	}
}

// End returns when the fault was healed, or limit.
func (f *Fault) End(limit time.Duration) time.Duration {
	if f.HasEnded {
		return f.Healed
	}
	return limit
}
