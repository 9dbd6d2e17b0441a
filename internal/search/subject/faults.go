package subject

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// NamedFaults returns the faults, groups and scenarios that the user has asked for, and has not made optional.
func (s *Subject) NamedFaults() []string {
	if !s.Set[plankey.Nemesis] || s.Plan.Schedule != "" {
		return nil
	}
	return schedule.Without(s.Plan.Nemesis, append([]string{schedule.AllGroups, "none"}, s.Plan.OptionalFaults...))
}

// CheckFaults refuses a search in which a fault that the user has named could never happen.
func (s *Subject) CheckFaults() error {
	plan := s.Plan
	if s.Set[plankey.Nemesis] {
		plan.RequireFaults()
	}
	circumstances := plan.Circumstances(s.Works)
	circumstances.Survey = s.survey()
	if plan.Schedule != "" {
		// The user has asked for the faults of a schedule, whatever the system claims.
		circumstances.Works = s.Described.Works
		circumstances.Survey = s.Described.Survey
	}
	return s.Described.Faults.CheckNamed(circumstances)
}

// survey returns what the cluster supports in drawn tests. In real time it omits the limit on I/O if the fault "disk"
// works, because that fault can slow a disk too.
func (s *Subject) survey() schedule.Survey {
	survey := s.Described.Survey
	if survey.Works(WithDefaults("disk")) && s.Timing.WallClock {
		return survey.Without(faultspec.LimitIO, "a search slows the disk with the fault disk instead")
	}
	return survey
}

// Works reports whether drawn tests can have a fault, and the system claims to survive it.
func (s *Subject) Works(fault schedule.Fault, params schedule.Params) bool {
	return s.Support(fault, params).Works
}

// Support is like [Subject.Works], but also says why a fault does not work.
func (s *Subject) Support(fault schedule.Fault, params schedule.Params) schedule.Support {
	about := fault.About()
	support := s.survey().Support(about, params)
	// If the system does not claim to survive the fault, that reason replaces a lack of the machine or the cluster,
	// because a different machine or cluster would not help.
	if support.Lack != faultspec.SystemLacks && !s.claims(&about, params) {
		why := "the system " + phases.LacksData
		if s.Plan.System == "maelstrom" {
			why = "the program is not known to keep its state in its working directory (--settings durable=true)"
		}
		return schedule.Support{Lack: faultspec.SystemLacks, Why: why}
	}
	return support
}

// Scope returns the workloads and faults that the search was able to use, so that its report can name the untested
// ones.
func (s *Subject) Scope() coverage.Scope {
	scope := coverage.Scope{Workloads: s.System.Workloads, Scheduled: s.Plan.Schedule != "", Survives: s.System.Survives}
	scope.Obstacle = func(fault schedule.Fault, params schedule.Params) string { return s.Support(fault, params).Why }
	if s.Set[plankey.Workload] {
		scope.Workload = s.Plan.Workload
	}
	if s.Set[plankey.Nemesis] {
		scope.Nemesis = s.Plan.Nemesis
	}
	return scope
}

// worksCached caches the results of [Subject.Works], because each draw asks about hundreds of steps.
func (s *Subject) worksCached(fault schedule.Fault, params schedule.Params) bool {
	key := fmt.Sprint(fault.About().Name, params)
	answer, known := s.supportCache.Load(key)
	if !known {
		answer = s.Works(fault, params)
		s.supportCache.Store(key, answer)
	}
	return answer.(bool)
}

// claims reports whether the system claims to survive a fault. A system without durable data makes no claim about the
// end of a process or about its disk, unless the user asks for such a fault by its name or its group.
func (s *Subject) claims(about *schedule.About, params schedule.Params) bool {
	mayEnd := about.MayEnd != nil && about.MayEnd(params)
	needs := about.Abilities()
	hitsDisk := slices.Contains(needs, faultspec.Disks) || slices.Contains(needs, faultspec.LimitIO)
	needsData := about.Effect.Process == histories.ProcessEnded || mayEnd || hitsDisk
	asked := s.Set[plankey.Nemesis] && slices.ContainsFunc(s.Plan.Nemesis, func(entry string) bool {
		return entry != schedule.AllGroups && slices.Contains(schedule.FaultsIn(entry), about.Name)
	})
	return s.Described.Durable || !needsData || asked
}

// Survivable returns the entries of --nemesis that a run can be given, because a run demands that each entry takes
// effect. It omits the entries that the cluster lacks, the ones with an upgrade if the plan has no release to upgrade
// to, and the ones with a fault that the system does not claim to survive.
func (s *Subject) Survivable(entries []string) []string {
	if slices.Contains(entries, schedule.AllGroups) {
		// Replace "all" by the groups that are not listed anyway.
		named := schedule.Without(entries, []string{schedule.AllGroups})
		others := schedule.Without(schedule.Groups(), entries)
		entries = slices.Concat(named, others)
	}
	// A fault is unclaimed if any of the variants that a run may draw for it is unclaimed.
	isUnclaimed := func(name string) bool {
		about := builtIn(name).About()
		return slices.ContainsFunc(about.Cards, func(c schedule.StepTemplate) bool {
			return !s.claims(&about, about.WithDefaults(c.Params))
		})
	}
	return lists.Filter(entries, func(entry string) bool {
		alone := schedule.Schedule{Random: []schedule.RandomSteps{{From: []string{entry}}}}
		circumstances := schedule.Circumstances{Nodes: plans.NodeNames(s.Plan.Nodes), Works: s.Described.Works}
		isSupported := alone.CheckNamed(circumstances) == nil
		needsRelease := slices.Contains(schedule.FaultsIn(entry), "upgrade") && s.Plan.UpgradeTo == ""
		return isSupported && !needsRelease && !slices.ContainsFunc(schedule.FaultsIn(entry), isUnclaimed)
	})
}

// WithDefaults returns the fault with the given name, which must be a built-in one, and its default parameters.
func WithDefaults(name string) (schedule.Fault, schedule.Params) {
	fault := builtIn(name)
	return fault, fault.About().WithDefaults(nil)
}

// builtIn returns the fault with the given name. The name must come from Capsize itself and not from the user, so the
// lookup cannot fail.
func builtIn(name string) schedule.Fault {
	fault, _ := schedule.Named(name)
	return fault
}
