// Package catalog describes the built-in faults and scenarios, and plans what each step does. It registers them with
// package schedule. Everything here is a pure function, so simulations can use it without the agent that injects faults
// into real clusters. Package nemesis adds the injection, and documents each fault.
//
// # Adding a fault
//
//  1. Write a type with the methods About and Plan, like [Pause], and add it to the end of the list in init. Flags,
//     checkers and reports take what they need from About. If other code must treat the fault specially, give About or
//     its Effect a property, because ci/lint refuses new comparisons with the name of a fault.
//  2. In package nemesis, embed it in a type with Inject and Heal, and list that in init. Inject must verify its effect
//     and return the evidence. A fault that needs only requests to the system is instead a schedule.Procedure in
//     internal/run/phases/faults.go.
//  3. If the fault can exist in virtual time, set NeedsInVirtualTime, and give it a case in
//     internal/simulation/faults/implementations.go.
//  4. Test it in the packages of steps 2 and 3.
//
// A scenario is a function from a schedule.Round to steps, which scenarios.go lists.
package catalog

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// The vocabulary of descriptions.
type (
	About   = schedule.About
	Params  = schedule.Params
	Scene   = schedule.Scene
	Planned = schedule.Planned
)

const (
	Choice   = schedule.Choice
	Duration = schedule.Duration
	Number   = schedule.Number
	Count    = schedule.Count
	Size     = schedule.Size
	Text     = schedule.Text
	One      = schedule.One
	Leader   = schedule.Leader
	Follower = schedule.Follower
	Spare    = schedule.Spare
	Minority = schedule.Minority
	Majority = schedule.Majority
	All      = schedule.All
	Removed  = schedule.Removed
	Learner  = schedule.Learner
)

func init() {
	for _, fault := range []schedule.Fault{ // in the order of the documentation; random schedules depend on it
		Partition{}, BadNetwork{},
		Pause{}, Kill{}, Term{}, CrashLoop{}, RollingRestart{}, Amnesia{}, Freeze,
		ChangeClock{}, HostClock{},
		LimitCPU, LimitMemory, LimitFiles, LimitProcesses, LimitIO,
		FailDisk{}, FailPower{}, KillAtWrite{}, DamageFiles{},
		removeMember{}, removeRunning{}, addMember{}, demoteMember{}, promoteMember{},
		replaceMember{}, transferLeadership{}, churnMembers{},
		maintainNodes{},
		Upgrade{}, Failpoint{},
		Hold{},
		Readdress{},
		restoreBackup{}, rebuildCluster{},
		customFault{},
		shrinkGroup, growGroup, moveGroup, recreateGroup{},
		lateStart{}, HideNames{},
	} {
		schedule.Register(fault)
	}
	for _, scenario := range scenarios {
		schedule.RegisterScenario(scenario)
	}
}

// template returns a step for random schedules: see [schedule.StepTemplate].
func template(target string, params map[string]string, round, least int) schedule.StepTemplate {
	return schedule.StepTemplate{Target: target, Params: params, Round: round, Least: least}
}

// needs returns the field of a description for abilities that do not depend on the parameters.
func needs(abilities ...string) func(Params) []string { return schedule.Always(abilities) }

// withData adds the data directory to the needs of a fault that replaces its files.
func withData(others func(Params) []string) func(Params) []string {
	return func(p Params) []string { return slices.Concat(others(p), []string{faultspec.DataDirectory}) }
}
