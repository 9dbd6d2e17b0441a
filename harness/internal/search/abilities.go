package search

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/plankey"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// abilities are what a system file can describe, in the order of the number of public bugs that need nothing else.
var abilities = []struct {
	faults   []string // of which one must work
	workload string   // instead
	advice   string
}{
	{
		faults: []string{"remove", "replace", "demote"},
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
