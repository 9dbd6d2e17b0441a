package coverage

import (
	"cmp"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Scope is what the tests of a search could have tested.
type Scope struct {
	// Workloads has the workloads that the system supports.
	Workloads []string
	// Workload is the workload that the user has chosen for all tests. It is empty if each test draws its own.
	Workload string
	// Nemesis has the faults, groups and scenarios that the user has chosen. If it is empty, all are allowed.
	Nemesis []string
	// Scheduled is true if all tests take their faults from a schedule of the user.
	Scheduled bool
	// Survives has the promises under the key "survives" of the system file.
	Survives []string
	// Obstacle returns why no test can have a fault with these parameters, or "" if one can.
	Obstacle func(schedule.Fault, schedule.Params) string
}

// Result returns the coverage, with the faults, workloads and checks that no test has had.
func (c *Counter) Result(scope Scope) results.Coverage {
	result := c.Coverage
	result.Code = packagesOf(&c.code)
	result.Marks = c.code.Marks
	add := func(kind, name, why string) {
		result.Untested = append(result.Untested, results.Untested{Kind: kind, Name: name, Why: why})
	}
	for _, fault := range schedule.Faults() {
		if name := fault.About().Name; c.Faults[name] == 0 {
			add("fault", name, scope.whyNot(fault))
		}
	}
	for _, name := range scope.Workloads {
		switch {
		case c.Workloads[name] > 0:
			// Some test has had this workload.
		case scope.Workload != "" && scope.Workload != name:
			add("workload", name, "all tests have the workload that you chose")
		default:
			add("workload", name, "the search ended too early")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.skipped)) {
		if !c.checked[name] {
			add("check", name, "needs "+cmp.Or(c.skipped[name].Advice(), "input that no test had"))
		}
	}
	return result
}

// promiseNeededByFault has the faults that are drawn only if the system makes a certain promise. Its values are entries
// of [Scope].Survives.
var promiseNeededByFault = map[string]string{
	faultspec.LateStart: declared.LateNode,
	faultspec.DNS:       declared.UnresolvedNames,
	"amnesia":           declared.EmptyNode,
}

// whyNot returns why a fault has taken effect in no test.
func (s *Scope) whyNot(fault schedule.Fault) string {
	about := fault.About()
	chosen := len(s.Nemesis) == 0 || slices.ContainsFunc(s.Nemesis, func(entry string) bool {
		return slices.Contains(schedule.FaultsIn(entry), about.Name)
	})
	obstacle := s.Obstacle(fault, about.WithDefaults(nil))
	// A fault that is impossible with its default parameters may be possible with those of one of its templates.
	possible := obstacle == "" || slices.ContainsFunc(about.Cards, func(c schedule.StepTemplate) bool {
		return s.Obstacle(fault, about.WithDefaults(c.Params)) == ""
	})
	neededPromise := promiseNeededByFault[about.Name]
	// Most faults are drawn from their templates. Those that need a promise are drawn without one, and so are changes
	// of the members such as add and promote, which follow other steps.
	isNeverDrawn := len(about.Cards) == 0 && neededPromise == "" && !about.ChangesMembers()
	// Several reasons can apply, and the first is reported. The user's own choices come first, then what the system
	// cannot have, and last the conditions for drawing the fault, which matter only if it is allowed and possible.
	switch {
	case s.Scheduled:
		return "all tests have the faults of your schedule"
	case !chosen:
		return "not among the faults of --nemesis"
	case !possible:
		return obstacle
	case neededPromise != "" && !slices.Contains(s.Survives, neededPromise):
		return "drawn only with `survives: [" + neededPromise + "]` in a system file"
	case isNeverDrawn:
		return "never drawn at random, so it needs a schedule"
	case about.Upgrades():
		return "needs --upgrade-to, and a test that draws it"
	}
	return "supported, but not drawn, or without effect"
}
