package search

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// advice returns what the user could add to search deeper.
func (s *search) advice() (advice []string) {
	add := func(applies bool, text string) {
		if applies {
			advice = append(advice, text)
		}
	}
	r := &s.result
	described := s.Plan.SystemFile != ""
	add(s.tally.Count(tally.Passed) == 0 || slices.Contains(slices.Collect(maps.Values(r.Named)), false) || r.StillGrows(),
		"a longer --budget, because the last tests still reached new states")
	lacksIndexes := 2*s.coverage.needs[checkers.NeedIndexes] > r.Tests && !s.ignoresIndexes.Load() && !s.Plan.IgnoreIndexes
	add(described && lacksIndexes, "`last` and `commit` in `status`, which reveal "+
		"a wrong commit or a dropped entry before Raft repairs it; checker conform proposes them")
	missing := missingAbility(s.described.Works, s.performs)
	add(described && missing != "", missing)
	for _, text := range s.lifecycleAdvice() {
		add(described, text)
	}
	unpromised := s.missingPromises()
	add(described && unpromised != "", unpromised)
	add(described && len(s.system.Sizes) == 0 && s.system.MinNodes+s.system.MaxNodes > 0 && s.Plan.Cluster != "ssh",
		"`cluster-sizes` in the system file, so that the search fails if one of these sizes does not start")
	add(!s.described.Durable && described, "`data` in the system file, if the nodes keep their data: without it no "+
		"process is killed and no disk fails")
	add(!s.described.Durable && !described, "--nemesis with kill, if the nodes keep their data: no process was killed")
	add(len(s.system.Settings) == 0 && described,
		"settings to `vary` in the system file, such as a low snapshot threshold or a short election timeout")
	add(len(s.system.Settings) > 0 && r.Coverage.Snapshots == 0 && described,
		"a lower snapshot threshold in `vary`, because no node logged a snapshot")
	add(described && !s.set[plankey.Workload] && !slices.ContainsFunc(s.system.Workloads, needsOperations),
		"`operations`, or `workloads` for a client program, to test lists, queues and transactions")
	for _, need := range slices.Sorted(maps.Keys(s.coverage.needs)) {
		// A search itself lets a fault last for as long as the system does not serve.
		useful := need != "" && need != checkers.NeedAssertions && need != checkers.NeedLongerFaults &&
			need != checkers.NeedIndexes
		add(described && useful && s.coverage.needs[need] == r.Tests, "for further checks, "+need.Advice())
	}
	// The other faults work on every cluster, or depend on the system.
	for _, group := range []string{"clock", "disk"} {
		fault, _ := schedule.Named(group)
		support := s.described.Survey.Support(fault.About(), fault.About().WithDefaults(nil))
		add(support.Lack == faultspec.MachineLacks,
			fmt.Sprintf("a cluster with %s faults (checker doctor): %s", group, support.Why))
	}
	return advice
}

// needsOperations reports whether a system file must describe more than registers for a workload.
func needsOperations(workload string) bool {
	return !marks.In(workload, systems.Queues{}).InRegisters()
}

// missingPromises names the promises that a system file could add. It returns "" if there are none.
func (s *search) missingPromises() string {
	dns, _ := schedule.Named(faultspec.DNS)
	hasNames := s.support(dns, nil).Lack != faultspec.SystemLacks
	missing := lists.Filter(traits.Survivable, func(value string) bool {
		needsData := value == traits.EarlyCrash || value == traits.EmptyNode
		isPossible := (s.described.Durable || !needsData) && (hasNames || value != traits.UnresolvedNames)
		return isPossible && !slices.Contains(s.system.Survives, value)
	})
	if len(missing) == 0 {
		return ""
	}
	return "`survives: [" + strings.Join(missing, ", ") + "]` in the system file, if the system should survive " +
		"these faults; no test had them"
}

// abilities lists the optional parts of a system file. The part that gives access to the most public bugs comes first.
var abilities = []struct {
	// The system has the ability if one of these faults works, or if it performs the workload.
	faults   []string
	workload string
	advice   string
}{
	{
		faults: []string{"remove", "replace", "demote", "move-group"},
		advice: "`members` in the system file, because many bugs need a change of the members",
	},
	{workload: "watch", advice: "`client.watch` in the system file, if the system has watches"},
	{
		faults: []string{"restore", "rebuild"},
		advice: "`restore` or `rebuild` in the system file, to test backups and the recovery from a lost quorum",
	},
	{faults: []string{"maintain"}, advice: "`maintenance` in the system file, for actions such as snapshots"},
	{faults: []string{"transfer"}, advice: "`transfer` in the system file, if the leadership can be transferred"},
}

// missingAbility returns the advice for the first ability that a system lacks, or "" if it has all.
func missingAbility(works func(schedule.Fault, schedule.Params) bool, performs func(workload string) bool) string {
	hasFault := func(name string) bool { return works(withDefaults(name)) }
	for _, a := range abilities {
		if !slices.ContainsFunc(a.faults, hasFault) && (a.workload == "" || !performs(a.workload)) {
			return a.advice
		}
	}
	return ""
}

// performs reports whether the system has a workload, or the search cannot tell because it is restricted to one.
func (s *search) performs(workload string) bool {
	return s.set[plankey.Workload] || s.Plan.Consistency != "" || slices.Contains(s.system.Workloads, workload)
}

// lifecycleAdvice returns what a system file lacks for changes of its Raft groups, and for a large state.
func (s *search) lifecycleAdvice() (advice []string) {
	lacks := func(name string) bool { return s.hasGroups() && !s.described.Works(withDefaults(name)) }
	if lacks("move-group") {
		advice = append(advice, "`members` with `.Group` in the system file, so that groups shrink, grow and move")
	}
	if lacks("recreate-group") {
		advice = append(advice, "`recreate` in the system file, if a group can be deleted and created again")
	}
	if s.preloads.drawn > 0 && s.system.MaxValueSize == 0 && slices.Contains(s.system.Workloads, "register") {
		advice = append(advice, "`max-value-size` in the system file, so that a test can begin with a large state")
	}
	return advice
}

// hasGroups reports whether tests can have several Raft groups.
func (s *search) hasGroups() bool {
	if s.system.Groups == nil {
		return false
	}
	return s.system.MaxGroups > 1 || len(s.system.Groups(s.Plan.Groups, s.Plan.Workload).Names) > 1
}
