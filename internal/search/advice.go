package search

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// advice returns what the user could add to search deeper. Each entry is a phrase, and the report lists them in this
// order.
func (c *conclusion) advice() (advice []string) {
	if c.wasTooShort() {
		advice = append(advice, "a longer --budget, because the last tests still reached new states")
	}
	if c.subject.Plan.SystemFile != "" {
		advice = slices.Concat(advice, c.abilityAdvice(), c.variationAdvice(), c.checkAdvice())
	} else if !c.subject.Described.Durable {
		advice = append(advice, "--nemesis with kill, if the nodes keep their data: no process was killed")
	}
	return append(advice, c.machineAdvice()...)
}

// wasTooShort reports whether more time would have helped: no test has passed, a fault that the user has named has not
// taken effect, or the last tests still reached new states.
func (c *conclusion) wasTooShort() bool {
	result := &c.ledger.result
	lacksNamedFault := slices.Contains(slices.Collect(maps.Values(result.Named)), false)
	return c.ledger.tally.Count(tally.Passed) == 0 || lacksNamedFault || result.StillGrows()
}

// abilityAdvice returns the keys with which a system file could describe more of what its system can do and promises.
func (c *conclusion) abilityAdvice() (advice []string) {
	judgesIndexes := !c.ledger.ignoresIndexes && !c.subject.Plan.IgnoreIndexes
	isMostlyWithoutIndexes := 2*c.ledger.coverage.needs[checkers.NeedIndexes] > c.ledger.result.Tests
	if judgesIndexes && isMostlyWithoutIndexes {
		advice = append(advice, "`last` and `commit` in `status`, which reveal "+
			"a wrong commit or a dropped entry before Raft repairs it; checker conform proposes them")
	}
	if missing := missingAbility(c.subject.Described.Works, c.performs); missing != "" {
		advice = append(advice, missing)
	}
	advice = append(advice, c.groupAdvice()...)
	if c.hasPreloaded && c.subject.System.MaxValueSize == 0 && slices.Contains(c.subject.System.Workloads, "register") {
		advice = append(advice, "`max-value-size` in the system file, so that a test can begin with a large state")
	}
	if unpromised := c.missingPromises(); unpromised != "" {
		advice = append(advice, unpromised)
	}
	return advice
}

// variationAdvice returns the keys with which a system file could give the tests more sizes, faults, settings and
// workloads.
func (c *conclusion) variationAdvice() (advice []string) {
	system := &c.subject.System
	hasSizeLimit := system.MinNodes > 0 || system.MaxNodes > 0
	hasLeftOutSizes := hasSizeLimit && c.subject.Plan.Cluster != "ssh"
	if hasLeftOutSizes && len(system.Sizes) == 0 {
		advice = append(advice,
			"`cluster-sizes` in the system file, so that the search fails if one of these sizes does not start")
	}
	if !c.subject.Described.Durable {
		advice = append(advice, "`data` in the system file, if the nodes keep their data: without it no "+
			"process is killed and no disk fails")
	}
	if len(system.Settings) == 0 {
		advice = append(advice,
			"settings to `vary` in the system file, such as a low snapshot threshold or a short election timeout")
	} else if c.ledger.result.Coverage.Snapshots == 0 {
		advice = append(advice, "a lower snapshot threshold in `vary`, because no node logged a snapshot")
	}
	hasOnlyRegisters := !slices.ContainsFunc(system.Workloads, needsOperations)
	if hasOnlyRegisters && !c.subject.Set[plankey.Workload] {
		advice = append(advice,
			"`operations`, or `workloads` for a client program, to test lists, queues and transactions")
	}
	return advice
}

// checkAdvice returns the inputs that some check has lacked in every test.
func (c *conclusion) checkAdvice() (advice []string) {
	needs := c.ledger.coverage.needs
	for _, need := range slices.Sorted(maps.Keys(needs)) {
		switch need {
		case "":
			// These checks have lacked nothing.
		case checkers.NeedAssertions:
			// A search does not ask for assertions.
		case checkers.NeedLongerFaults:
			// A search itself lets a fault last for as long as the system does not serve.
		case checkers.NeedIndexes:
			// [conclusion.abilityAdvice] asks for the indexes.
		default:
			if needs[need] == c.ledger.result.Tests {
				advice = append(advice, "for further checks, "+need.Advice())
			}
		}
	}
	return advice
}

// machineAdvice returns the faults that another machine would make possible.
func (c *conclusion) machineAdvice() (advice []string) {
	// Only these two faults depend on the machine. All others work on every cluster, or depend on the system.
	for _, name := range []string{"clock", "disk"} {
		fault, params := subject.WithDefaults(name)
		support := c.subject.Described.Survey.Support(fault.About(), params)
		if support.Lack == faultspec.MachineLacks {
			advice = append(advice, fmt.Sprintf("a cluster with %s faults (checker doctor): %s", name, support.Why))
		}
	}
	return advice
}

// needsOperations reports whether a system file must describe more than registers for a workload.
func needsOperations(workload string) bool {
	return !marks.In(workload, systems.Queues{}).InRegisters()
}

// missingPromises names the promises that a system file could add. It returns "" if there are none.
func (c *conclusion) missingPromises() string {
	// The fault is a built-in one, so the lookup cannot fail.
	dns, _ := schedule.Named(faultspec.DNS)
	hasNames := c.subject.Support(dns, nil).Lack != faultspec.SystemLacks
	missing := lists.Filter(declared.Survivable, func(value string) bool {
		lacksData := declared.NeedsData(value) && !c.subject.Described.Durable
		lacksNames := value == declared.UnresolvedNames && !hasNames
		// This promise adds no fault, and a run that could use it says so itself.
		addsFault := value != declared.InterruptedChange
		return addsFault && !lacksData && !lacksNames && !slices.Contains(c.subject.System.Survives, value)
	})
	if len(missing) == 0 {
		return ""
	}
	return "`survives: [" + strings.Join(missing, ", ") + "]` in the system file, if the system should survive " +
		"these faults; no test had them"
}

// abilities lists the optional parts of a system file. The part that gives access to the most public bugs comes first.
var abilities = []struct {
	// The system has the ability if one of these faults works, or if it performs the workload, which may be "".
	faults   []string
	workload string
	// advice is given to a system that lacks the ability.
	advice string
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
		hasWorkload := a.workload != "" && performs(a.workload)
		if !hasWorkload && !slices.ContainsFunc(a.faults, hasFault) {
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

// groupAdvice returns what a system file lacks for changes of its Raft groups.
func (c *conclusion) groupAdvice() (advice []string) {
	lacks := func(fault string) bool {
		return c.allowsGroups() && !c.subject.Described.Works(subject.WithDefaults(fault))
	}
	if lacks("move-group") {
		advice = append(advice, "`members` with `.Group` in the system file, so that groups shrink, grow and move")
	}
	if lacks("recreate-group") {
		advice = append(advice, "`recreate` in the system file, if a group can be deleted and created again")
	}
	return advice
}

// allowsGroups reports whether tests can have several Raft groups.
func (c *conclusion) allowsGroups() bool {
	if c.subject.System.Groups == nil {
		return false
	}
	plan := &c.subject.Plan
	return c.subject.System.MaxGroups > 1 || len(c.subject.System.Groups(plan.Groups, plan.Workload).Names) > 1
}
