package search

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// namedFaults returns the faults, groups and scenarios that the user has asked for.
func (s *search) namedFaults() []string {
	if !s.set[plankey.Nemesis] || s.Plan.Schedule != "" {
		return nil
	}
	return schedule.Without(s.Plan.Nemesis, []string{schedule.AllGroups, "none"})
}

// checkFaults refuses a search in which a fault that the user has named could never happen.
func (s *search) checkFaults() error {
	plan := s.Plan
	if s.set[plankey.Nemesis] {
		plan.RequireFaults()
	}
	if plan.Schedule != "" {
		// The user has asked for the faults of a schedule, whatever the system claims.
		return plan.CheckFaults(s.described.Works, s.described.Survey)
	}
	return plan.CheckFaults(s.works, s.survey())
}

// withDefaults returns a built-in fault and its default parameters.
func withDefaults(name string) (schedule.Fault, schedule.Params) {
	fault, _ := schedule.Named(name)
	return fault, fault.About().WithDefaults(nil)
}

// survey returns what the cluster supports in drawn tests.
func (s *search) survey() schedule.Survey {
	survey := s.described.Survey
	if survey.Works(withDefaults("disk")) && s.timing.wallClock {
		return survey.Without(agent.LimitIO, "a search slows the disk with the fault disk instead")
	}
	return survey
}

// works reports whether drawn tests can have a fault, and the system claims to survive it.
func (s *search) works(fault schedule.Fault, params schedule.Params) bool {
	return s.support(fault, params).Works
}

// support is like [search.works], with the reason.
func (s *search) support(fault schedule.Fault, params schedule.Params) schedule.Support {
	about := fault.About()
	support := s.survey().Support(about, params)
	if support.Lack != faultspec.SystemLacks && !s.claims(&about, params) {
		why := "the system " + phases.LacksData
		if s.Plan.System == "maelstrom" {
			why = "the program is not known to keep its state in its working directory (--settings durable=true)"
		}
		return schedule.Support{Lack: faultspec.SystemLacks, Why: why}
	}
	return support
}

// scope returns what the tests could have tested.
func (s *search) scope() coverage.Scope {
	scope := coverage.Scope{Workloads: s.system.Workloads, Scheduled: s.Plan.Schedule != "", Survives: s.system.Survives}
	scope.Obstacle = func(fault schedule.Fault, params schedule.Params) string { return s.support(fault, params).Why }
	if s.set[plankey.Workload] {
		scope.Workload = s.Plan.Workload
	}
	if s.set[plankey.Nemesis] {
		scope.Nemesis = s.Plan.Nemesis
	}
	return scope
}

// worksCached caches the results of [search.works], because each draw asks about hundreds of steps.
func (s *search) worksCached(fault schedule.Fault, params schedule.Params) bool {
	question := fmt.Sprint(fault.About().Name, params)
	answer, known := s.supportCache.Load(question)
	if !known {
		answer = s.works(fault, params)
		s.supportCache.Store(question, answer)
	}
	return answer.(bool)
}

// claims reports whether the system claims to survive a fault. A system without durable data makes no claim about the
// end of a process, unless the user asks for such a fault by its name or its group.
func (s *search) claims(about *schedule.About, params schedule.Params) bool {
	mayEnd := about.MayEnd != nil && about.MayEnd(params)
	hitsDisk := slices.Contains(about.Abilities(), agent.Disks) || slices.Contains(about.Abilities(), agent.LimitIO)
	ends := about.Effect.Process == histories.ProcessEnded || mayEnd || hitsDisk
	asked := s.set[plankey.Nemesis] && slices.ContainsFunc(s.Plan.Nemesis, func(entry string) bool {
		return entry != schedule.AllGroups && slices.Contains(schedule.FaultsIn(entry), about.Name)
	})
	return s.described.Durable || !ends || asked
}

// survivable returns the entries of --nemesis without those that have a random step of which the system makes no claim,
// and without those that the cluster lacks, because a run demands each entry that it gets.
func (s *search) survivable(entries []string) []string {
	if slices.Contains(entries, schedule.AllGroups) {
		entries = slices.Concat(schedule.Without(entries, []string{schedule.AllGroups}),
			schedule.Without(schedule.Groups(), slices.Concat(entries, []string{schedule.AllGroups})))
	}
	unclaimed := func(name string) bool {
		fault, _ := schedule.Named(name)
		about := fault.About()
		return slices.ContainsFunc(about.Cards, func(c schedule.StepTemplate) bool {
			return !s.claims(&about, about.WithDefaults(c.Params))
		})
	}
	return lists.Filter(entries, func(entry string) bool {
		alone := schedule.Schedule{Random: []schedule.RandomSteps{{From: []string{entry}}}}
		lacking := alone.CheckNamed(schedule.Circumstances{Nodes: explore.NodeNames(s.Plan.Nodes), Works: s.described.Works})
		needsRelease := slices.Contains(schedule.FaultsIn(entry), "upgrade") && s.Plan.UpgradeTo == ""
		return lacking == nil && !needsRelease && !slices.ContainsFunc(schedule.FaultsIn(entry), unclaimed)
	})
}
