package nightly

import (
	"errors"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// searchedSystem is the only system of a matrix that [Searches] has made.
type searchedSystem struct {
	plan  harness.Plan
	isSet func(key string) bool
}

// Searches returns a matrix whose whole budget goes to searches of one system: with real processes, and in virtual time
// if the system can run there. They vary all keys of the plan, which must be valid, except those that isSet reports.
func Searches(plan harness.Plan, isSet func(key string) bool) *Matrix {
	m := newMatrix("--search")
	m.searched = &searchedSystem{plan, isSet}
	return m
}

// tests returns the searches, which share a budget.
func (s *searchedSystem) tests(budget time.Duration) []Test {
	set := plankey.SetOf(s.isSet)
	tests := []Test{searchOf(s.plan, set)}

	if simulated, err := s.virtualPlan(); err == nil && s.plan.Cluster != virtual.Cluster {
		for _, key := range plankey.Lacking(plankey.InProgram) {
			set[key] = false
		}
		tests = append(tests, searchOf(simulated, set))
	}
	for i := range tests {
		tests[i].Plan.TimeLimit = budget / time.Duration(len(tests))
	}
	return tests
}

// virtualPlan returns the plan of the search in virtual time. Its error says why the system cannot run there.
func (s *searchedSystem) virtualPlan() (harness.Plan, error) {
	simulated := s.plan
	simulated.Cluster = virtual.Cluster
	simulated.Hosts = nil
	simulated.BasePort = 0
	if simulated.SystemFile == "" && !simulated.HasGoSource() {
		return simulated, errors.New("it has neither a system file nor Go source")
	}
	if s.plan.Cluster != virtual.Cluster && simulated.NeedsSupervisor() { // a machine may forbid ptrace
		return simulated, errors.New("it is no Go program with the key package")
	}
	err := simulated.Validate()
	return simulated, err
}

// searchOf returns the search of a plan. Its name does not have the directory of a working copy, because that may
// differ from night to night.
func searchOf(plan harness.Plan, set plankey.Set) Test {
	system := plan.System
	if plan.SystemFile != "" {
		system = files.SafeName(stem(plan.SystemFile), "._-", '_')
	}
	if plan.SystemVersion != "" && !workcopy.Is(plan.SystemVersion) {
		system += "-" + files.SafeName(plan.SystemVersion, "._-", '_')
	}
	plan.Name = system + "-explore"
	if plan.Cluster != "local" {
		plan.Name += "-" + plan.Cluster
	}
	plan.Seed = 0 // each night has its own
	return Test{
		Name: plan.Name, System: system, Faults: "explore", Plan: plan, Expect: reports.ExpectValid,
		fixed: keysOfSearch(set), fillsNight: true,
	}
}
