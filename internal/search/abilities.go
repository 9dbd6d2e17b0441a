package search

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// abilities are what a system file can describe, in the order of the number of public bugs that need nothing else.
var abilities = []struct {
	faults   []string // of which one must work
	workload string   // instead
	advice   string
}{
	{
		faults: []string{"remove", "replace", "demote", "move-group"},
		advice: "`members` in the system file: changes of the members reach more known bugs than any other ability",
	},
	{workload: "watch", advice: "`client.watch` in the system file, if the system has watches"},
	{
		faults: []string{"restore", "rebuild"},
		advice: "`restore` or `rebuild` in the system file, to test backups and the recovery from a lost quorum",
	},
	{faults: []string{"maintain"}, advice: "`maintenance` in the system file, for actions such as snapshots"},
	{faults: []string{"transfer"}, advice: "`transfer` in the system file, if the leadership can be transferred"},
}

// missingAbility returns the advice for the first ability that a system lacks; "" if it has all.
func missingAbility(works func(schedule.Fault, schedule.Params) bool, performs func(workload string) bool) string {
	hasFault := func(name string) bool {
		fault, _ := schedule.Named(name)
		return works(fault, fault.About().WithDefaults(nil))
	}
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
	lacks := func(name string) bool {
		fault, _ := schedule.Named(name)
		return s.hasGroups() && !s.described.Works(fault, fault.About().WithDefaults(nil))
	}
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
