package nightly

import (
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mask"
	text "github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/results"
)

// searchedSystem is the only system of a matrix that [Searches] has made.
type searchedSystem struct {
	plan harness.Plan
}

// Searches returns a matrix whose whole budget goes to searches of one system: with real processes, and in virtual time
// if the system can run there. They vary all keys of the plan, which must be valid, except those that the user has set.
func Searches(plan harness.Plan) *Matrix {
	m := newMatrix("--search")
	m.searched = &searchedSystem{plan}
	return m
}

// minSupervisedBudget is the least budget of which the supervisor gets a share. Half of a shorter one might not suffice
// for a verdict with real processes.
const minSupervisedBudget = 10 * time.Minute

// tests returns the searches, which share a budget.
func (s *searchedSystem) tests(budget time.Duration) []Test {
	set := s.plan.Given()
	tests := []Test{searchOf(s.plan, set)}

	if simulated, err := s.virtualPlan(); err == nil && s.plan.Cluster != plans.Virtual {
		for _, key := range plankey.Lacking(plankey.InProgram) {
			set[key] = false
		}
		test := searchOf(simulated, set)
		test.isOptional = harness.NeedsSupervisor(&simulated)
		if !test.isOptional || budget >= minSupervisedBudget {
			tests = append(tests, test)
		}
	}
	for i := range tests {
		tests[i].Plan.TimeLimit = budget / time.Duration(len(tests))
	}
	return tests
}

// notes says why the night has no search in virtual time, if the system cannot run there on this machine.
func (s *searchedSystem) notes() []string {
	if _, err := s.virtualPlan(); err != nil {
		return []string{fallbackNote(systemName(s.plan), err.Error())}
	}
	return nil
}

// fallbackNote tells the user that a system was tested only with real processes.
func fallbackNote(system, why string) string {
	return fmt.Sprintf("%s could not be tested in virtual time, so the night relies on real processes: %s",
		system, text.Short(mask.Lines(why), maxReason))
}

// virtualPlan returns the plan of the search in virtual time. Its error says why the system cannot run there.
func (s *searchedSystem) virtualPlan() (harness.Plan, error) {
	simulated := s.plan
	simulated.Cluster = plans.Virtual
	simulated.Hosts = nil
	simulated.BasePort = 0
	if simulated.SystemFile == "" && !harness.HasGoSource(&simulated) {
		return simulated, errors.New("it has neither a system file nor Go source")
	}
	isElsewhere := s.plan.Cluster != plans.Virtual && s.plan.Cluster != "local"
	if isElsewhere && harness.NeedsSupervisor(&simulated) {
		return simulated, errors.New("it is no Go program with the key package, and its nodes run on other machines")
	}
	err := harness.Validate(&simulated)
	return simulated, err
}

// withFallback turns the result of an optional search that has decided nothing into a note. The search with real
// processes comes after it, and gets the time that is left.
func (j *job) withFallback(t Test, r result) result {
	if !t.isOptional || r.outcome != results.Failed && r.outcome != results.Unknown {
		return r
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.record.Notes = append(j.record.Notes, fallbackNote(t.System, r.why))
	return result{why: text.Short(mask.Lines(r.why), maxReason)}
}

// systemName names the system of a plan. It does not have the directory of a working copy, because that may differ from
// night to night.
func systemName(plan harness.Plan) string {
	system := plan.System
	if plan.SystemFile != "" {
		system = files.SafeName(stem(plan.SystemFile), "._-", '_')
	}
	if plan.SystemVersion != "" && !workcopy.Is(plan.SystemVersion) {
		system += "-" + files.SafeName(plan.SystemVersion, "._-", '_')
	}
	return system
}

// searchOf returns the search of a plan.
func searchOf(plan harness.Plan, set plankey.Set) Test {
	system := systemName(plan)
	plan.Name = system + "-explore"
	if plan.Cluster != "local" {
		plan.Name += "-" + plan.Cluster
	}
	plan.Seed = 0 // each night has its own
	return Test{
		Name: plan.Name, System: system, Faults: "explore", Plan: plan, Expect: results.ExpectValid,
		fixed: keysOfSearch(set), fillsNight: true,
	}
}
