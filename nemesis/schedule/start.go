package schedule

import (
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Part selects the steps that a nemesis performs. The first start of a cluster has a nemesis of its own, and the steps
// keep their numbers in both. The zero value selects all steps.
type Part int

// The parts of a schedule.
const (
	StartSteps Part = iota + 1 // those with [Step].DuringStart
	LaterSteps                 // the others
)

// Has reports whether a step belongs to the part.
func (p Part) Has(s Step) bool { return p == 0 || s.DuringStart == (p == StartSteps) }

// Only returns the schedule for the nemesis of a part.
func (s Schedule) Only(p Part) Schedule {
	s.Part = p
	if p == StartSteps { // no client waits for a majority
		s.OutageLimit = 0
	}
	return s
}

// DisturbsStart reports whether a step has [Step].DuringStart.
func (s Schedule) DisturbsStart() bool { return slices.ContainsFunc(s.Steps, StartSteps.Has) }

// Started is the state of an [Event] which says that the first process of a node runs. It is no trigger.
const Started = "started"

// The faults that are possible during the first start. The others need a cluster that serves, or its traffic.
var (
	faultsBeforeProcess = []string{faultspec.LateStart, "partition", faultspec.DNS}
	faultsOfProcess     = []string{"kill", "kill-at", "power-failure", "crash-loop", "pause"}
	faultsDuringStart   = slices.Concat(faultsOfProcess, faultsBeforeProcess)
)

// AwaitsProcess reports whether a step during the start begins only when its nodes have been started.
func (s Step) AwaitsProcess() bool { return !slices.Contains(faultsBeforeProcess, s.Fault) }

func (s Step) validateStart(nodes []string) *Error {
	switch {
	case s.Fault == faultspec.LateStart && (!s.DuringStart || s.At != 0):
		return &Error{Key: "fault", Value: s.Fault, Allowed: "at: 0s and during-start: true with this fault"}
	case !s.DuringStart:
		return nil
	case !slices.Contains(faultsDuringStart, s.Fault):
		return &Error{Key: "fault", Value: s.Fault, Allowed: oneOf(faultsDuringStart) + " during the start"}
	case s.When != nil || s.Until != nil || s.AfterRecovery || s.Lane != 0:
		return &Error{Key: "during-start", Value: "true", Allowed: "a step without when, until, after-recovery and lane"}
	}
	if planned, err := s.plan(0, View{Nodes: nodes}, rand.New(rand.NewPCG(0, 0))); err != nil {
		return &Error{Key: "target", Value: planned.Target, Allowed: "nodes without a role, because none has one yet"}
	}
	return nil
}
