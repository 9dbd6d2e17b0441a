package search

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/sizes"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/checks/statuses"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// This file keeps a search from hiding a bug by avoiding it. The cluster sizes and the settings that a system promises
// must work. Any other value that does not work is left out of later tests, and the verdict names it.

// reach says with which values the system has worked.
type reach struct {
	// sizes has numbers of nodes as its keys.
	sizes map[int]*attempts
	// settings has keys of the form NAME=VALUE.
	settings map[string]*attempts
	// valueSize and groups are the largest values with which a test was decided.
	valueSize sizes.Bytes
	groups    int
	// starts says whether a cluster with some values has started without faults.
	starts map[startValues]bool
}

// attempts counts the tests with a value.
type attempts struct{ tests, decided int }

func newReach() reach {
	return reach{
		sizes:    make(map[int]*attempts),
		settings: make(map[string]*attempts),
		starts:   make(map[startValues]bool),
	}
}

// countAttempt adds a test to the attempts with a value.
func countAttempt[K comparable](all map[K]*attempts, value K, decided bool) {
	if all[value] == nil {
		all[value] = new(attempts)
	}
	all[value].tests++
	if decided {
		all[value].decided++
	}
}

// add counts a test without a violation. It ignores a start test, which shows only that the system starts.
func (r *reach) add(o *trial.Outcome) {
	if o.Role == trial.StartTest {
		return
	}
	countAttempt(r.sizes, o.Plan.Nodes, o.Decided())
	for _, setting := range o.Plan.Settings {
		countAttempt(r.settings, setting, o.Decided())
	}
	if o.Decided() {
		r.valueSize = max(r.valueSize, o.Plan.ValueSize)
		r.groups = max(r.groups, o.Plan.Groups)
	}
}

// worksWith reports whether a test with that many nodes was decided.
func (r *reach) worksWith(nodes int) bool { return r.sizes[nodes] != nil && r.sizes[nodes].decided > 0 }

// narrow keeps later tests from using a value that the system does not promise, and with which this undecided test did
// not work. It reports whether it has found such a value. Many systems cannot run as a single node, for example.
func (l *ledger) narrow(o *trial.Outcome) bool {
	if o.LacksPreload() {
		return l.leaveOutPreload(o.Plan.Preload)
	}
	// A cluster of real processes that does not start can look like a failure of the harness, although its size or its
	// groups are the cause. Any other failure of the harness says nothing about the values of the test.
	failedToStartInRealTime := !o.Began() && l.subject.Timing.WallClock
	blamesHarness := o.HarnessFailed() && !failedToStartInRealTime
	if o.WasOverloaded || o.Role != trial.Drawn || blamesHarness || o.Lost() {
		return false
	}
	if o.Violation(nil) != nil {
		// The violation does not count in this search, but it explains why the test is undecided.
		return false
	}
	if o.Began() {
		// If the disk faults have missed the data, that explains the test, and the size of the values does not.
		return !o.MissesData() && l.narrowValueSize(o.Plan.ValueSize)
	}
	return l.narrowCluster(o)
}

// narrowCluster keeps later tests from using the number of groups or nodes that has kept the cluster of a test from
// starting. It reports whether it has left out such a number.
func (l *ledger) narrowCluster(o *trial.Outcome) bool {
	plan := &o.Plan
	// A size may be left out only if nobody has asked for it, and no test has worked with it.
	mayAvoidSize := !l.subject.Set[plankey.Nodes] && len(l.subject.System.Sizes) == 0 && !l.reach.worksWith(plan.Nodes)
	switch {
	case o.Culprit == trial.GroupsCulprit && plan.Groups > max(1, l.reach.groups):
		l.subject.System.MaxGroups = min(l.subject.System.MaxGroups, plan.Groups-1)
		l.tally.LeaveOut(fmt.Sprintf("%d or more Raft groups, which did not start", plan.Groups))
	case o.Culprit != trial.SizeCulprit:
		// The cases below rely on this one, because they blame the size.
		return false
	case mayAvoidSize && plan.Nodes < subject.CalibrationNodes:
		// The size is below that of the calibration, so it is taken as too small.
		l.subject.System.MinNodes = max(l.subject.System.MinNodes, plan.Nodes+1)
		sizes := trial.ClustersOf(plan.Nodes)
		if plan.Nodes > 1 {
			sizes += " or fewer"
		}
		l.tally.LeaveOut(sizes + ", which did not start")
	case mayAvoidSize && !slices.ContainsFunc(l.sizesAbove(plan.Nodes), l.reach.worksWith):
		// No larger cluster has worked, so the size is taken as too large.
		l.subject.System.MaxNodes = min(cmp.Or(l.subject.System.MaxNodes, plan.Nodes), plan.Nodes-1)
		l.tally.LeaveOut(trial.ClustersOf(plan.Nodes) + " or more, which did not start")
	default:
		return false
	}
	if mayAvoidSize {
		// The verdict names the cause already, so the attempts are reset, or it would also name the size as undecided.
		l.reach.sizes[plan.Nodes] = new(attempts)
	}
	return true
}

// sizesAbove returns the cluster sizes above nodes with which tests have run.
func (l *ledger) sizesAbove(nodes int) []int {
	return lists.Filter(slices.Collect(maps.Keys(l.reach.sizes)), func(size int) bool { return size > nodes })
}

// valueSizeDivisor is the factor by which the limit of values falls after an undecided test. With a lower one, more
// tests are lost before a size works. With a higher one, more sizes that would work are left out.
const valueSizeDivisor = 4

// narrowValueSize lowers the size of values for later tests, after an undecided test that had larger ones than any
// decided test. The limit is not lowered below the largest size that has worked. It reports whether size was to blame.
func (l *ledger) narrowValueSize(size sizes.Bytes) bool {
	if size <= l.reach.valueSize || l.subject.Set[plankey.ValueSize] {
		return false
	}
	limit := max(size/valueSizeDivisor, l.reach.valueSize)
	l.subject.System.MaxValueSize = min(l.subject.System.MaxValueSize, int64(limit))
	l.tally.LeaveOut(fmt.Sprintf("values above %s, after a test with %s was not decided",
		sizes.Bytes(l.subject.System.MaxValueSize), size))
	return true
}

// maxUndecided is the number of tests with a promised value after which the search is unknown if none was decided.
// It is more than one, because a single test can be undecided for reasons that have nothing to do with the value.
const maxUndecided = 3

// nameUndecidedValues adds the sizes and settings to the tally with which tests ran, but none was decided. If the
// system has promised such a value, maxUndecided tests with it make the search unknown.
func (l *ledger) nameUndecidedValues() {
	var undecided []string
	judge := func(value string, a *attempts, promised bool) {
		switch {
		case a.decided > 0 || a.tests == 0:
			// The value has worked, or no test counts against it.
		case promised && a.tests >= maxUndecided:
			l.tally.Obstruct(rundir.StatusUnknown, fmt.Sprintf("None of the %d tests with %s was decided", a.tests, value))
		default:
			undecided = append(undecided, value)
		}
	}
	for _, size := range slices.Sorted(maps.Keys(l.reach.sizes)) {
		judge(trial.ClustersOf(size), l.reach.sizes[size], slices.Contains(l.subject.System.Sizes, size))
	}
	for _, setting := range slices.Sorted(maps.Keys(l.reach.settings)) {
		if !slices.Contains(l.subject.Plan.Settings, setting) {
			// A setting of the plan explains nothing, because all tests have it.
			judge(setting, l.reach.settings[setting], true)
		}
	}
	if len(undecided) > 0 {
		l.tally.LeaveOut(strings.Join(undecided, ", ") + ", with which no test was decided")
	}
}

// leaveOutPreload names a preload that the system has not accepted as left out, unless the user has asked for it. It
// reports whether it has done so. It lowers no limit, because package drawn chooses the amounts of later tests.
func (l *ledger) leaveOutPreload(amount sizes.Bytes) bool {
	if l.subject.Set[plankey.Preload] {
		return false
	}
	l.tally.LeaveOut(fmt.Sprintf("a preload of %s, which the system did not accept in time", amount))
	return true
}

// learnIndexes checks whether a test has shown that the log indexes in the statuses of the nodes are unreliable. If so,
// it makes all later tests ignore the indexes, because one of them could trust them by chance. A bug or an overloaded
// machine can delay the indexes too, so a test with either one proves nothing.
func (l *ledger) learnIndexes(o *trial.Outcome) {
	why, isRefuted := statuses.Misread(o.Run.History)
	switch {
	case why == "" || o.Violation(nil) != nil:
		// The indexes were fine, or the violation explains them.
	case !isRefuted || o.WasOverloaded || l.subject.Set[plankey.IgnoreIndexes]:
		// The doubt does not suffice to ignore the indexes, or the user has decided that, so there is only a warning.
		if !l.tally.HasWarning("indexes") {
			l.warn("indexes", "`last` and `commit` in `status` count only in the tests that show what they "+
				"mean, and one did not: "+why)
		}
	case !l.ignoresIndexes:
		l.ignoresIndexes = true
		l.warn("indexes", "`last` and `commit` in `status` are not judged from now on, because they lag or "+
			"may mean something else: "+why)
	}
}
