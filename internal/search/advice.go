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
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// advice returns what the user could add to search deeper.
func (c *conclusion) advice() (advice []string) {
	add := func(applies bool, text string) {
		if applies {
			advice = append(advice, text)
		}
	}
	result := &c.ledger.result
	hasSystemFile := c.subject.Plan.SystemFile != ""
	system := &c.subject.System
	isDurable := c.subject.Described.Durable
	lacksNamedFault := slices.Contains(slices.Collect(maps.Values(result.Named)), false)
	wasTooShort := c.ledger.tally.Count(tally.Passed) == 0 || lacksNamedFault || result.StillGrows()
	add(wasTooShort, "a longer --budget, because the last tests still reached new states")

	judgesIndexes := !c.ignoresIndexes && !c.subject.Plan.IgnoreIndexes
	isMostlyWithoutIndexes := 2*c.ledger.coverage.needs[checkers.NeedIndexes] > result.Tests
	lacksIndexes := judgesIndexes && isMostlyWithoutIndexes
	add(hasSystemFile && lacksIndexes, "`last` and `commit` in `status`, which reveal "+
		"a wrong commit or a dropped entry before Raft repairs it; checker conform proposes them")

	missing := missingAbility(c.subject.Described.Works, c.performs)
	add(hasSystemFile && missing != "", missing)
	for _, text := range c.lifecycleAdvice() {
		add(hasSystemFile, text)
	}
	unpromised := c.missingPromises()
	add(hasSystemFile && unpromised != "", unpromised)

	hasLeftOutSizes := system.MinNodes+system.MaxNodes > 0 && c.subject.Plan.Cluster != "ssh"
	add(hasSystemFile && len(system.Sizes) == 0 && hasLeftOutSizes,
		"`cluster-sizes` in the system file, so that the search fails if one of these sizes does not start")
	add(!isDurable && hasSystemFile, "`data` in the system file, if the nodes keep their data: without it no "+
		"process is killed and no disk fails")
	add(!isDurable && !hasSystemFile, "--nemesis with kill, if the nodes keep their data: no process was killed")
	add(len(system.Settings) == 0 && hasSystemFile,
		"settings to `vary` in the system file, such as a low snapshot threshold or a short election timeout")
	add(len(system.Settings) > 0 && result.Coverage.Snapshots == 0 && hasSystemFile,
		"a lower snapshot threshold in `vary`, because no node logged a snapshot")
	hasOnlyRegisters := !slices.ContainsFunc(system.Workloads, needsOperations)
	add(hasSystemFile && !c.subject.Set[plankey.Workload] && hasOnlyRegisters,
		"`operations`, or `workloads` for a client program, to test lists, queues and transactions")

	for _, need := range slices.Sorted(maps.Keys(c.ledger.coverage.needs)) {
		// A search itself lets a fault last for as long as the system does not serve.
		isUseful := need != "" && need != checkers.NeedAssertions && need != checkers.NeedLongerFaults &&
			need != checkers.NeedIndexes
		isAlwaysMissing := c.ledger.coverage.needs[need] == result.Tests
		add(hasSystemFile && isUseful && isAlwaysMissing, "for further checks, "+need.Advice())
	}

	// The other faults work on every cluster, or depend on the system.
	for _, group := range []string{"clock", "disk"} {
		fault, _ := schedule.Named(group)
		support := c.subject.Described.Survey.Support(fault.About(), fault.About().WithDefaults(nil))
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
func (c *conclusion) missingPromises() string {
	dns, _ := schedule.Named(faultspec.DNS)
	hasNames := c.subject.Support(dns, nil).Lack != faultspec.SystemLacks
	missing := lists.Filter(traits.Survivable, func(value string) bool {
		needsData := value == traits.EarlyCrash || value == traits.EmptyNode
		isPossible := (c.subject.Described.Durable || !needsData) && (hasNames || value != traits.UnresolvedNames)
		return isPossible && !slices.Contains(c.subject.System.Survives, value)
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
	hasFault := func(name string) bool { return works(subject.WithDefaults(name)) }
	for _, a := range abilities {
		if !slices.ContainsFunc(a.faults, hasFault) && (a.workload == "" || !performs(a.workload)) {
			return a.advice
		}
	}
	return ""
}

// performs reports whether the system has a workload, or the search cannot tell because it is restricted to one.
func (c *conclusion) performs(workload string) bool {
	isRestricted := c.subject.Set[plankey.Workload] || c.subject.Plan.Consistency != ""
	return isRestricted || slices.Contains(c.subject.System.Workloads, workload)
}

// lifecycleAdvice returns what a system file lacks for changes of its Raft groups, and for a large state.
func (c *conclusion) lifecycleAdvice() (advice []string) {
	lacks := func(name string) bool { return c.hasGroups() && !c.subject.Described.Works(subject.WithDefaults(name)) }
	if lacks("move-group") {
		advice = append(advice, "`members` with `.Group` in the system file, so that groups shrink, grow and move")
	}
	if lacks("recreate-group") {
		advice = append(advice, "`recreate` in the system file, if a group can be deleted and created again")
	}
	if c.hasPreloaded && c.subject.System.MaxValueSize == 0 && slices.Contains(c.subject.System.Workloads, "register") {
		advice = append(advice, "`max-value-size` in the system file, so that a test can begin with a large state")
	}
	return advice
}

// hasGroups reports whether tests can have several Raft groups.
func (c *conclusion) hasGroups() bool {
	if c.subject.System.Groups == nil {
		return false
	}
	plan := &c.subject.Plan
	return c.subject.System.MaxGroups > 1 || len(c.subject.System.Groups(plan.Groups, plan.Workload).Names) > 1
}
