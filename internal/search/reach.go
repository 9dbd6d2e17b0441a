package search

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/reports"
)

// This file keeps a search from walking around a bug. What a system promises, its cluster sizes and the values of its
// settings, must work. Anything else that does not work is left out of later tests, and the verdict names it.

// reach says with which values the system has worked.
type reach struct {
	sizes map[int]*attempts
	// settings has keys of the form NAME=VALUE.
	settings map[string]*attempts
	// valueSize and groups are the largest values with which a test was decided.
	valueSize harness.Bytes
	groups    int
	// starts says whether a cluster with some values has started without faults.
	starts map[startValues]bool
}

// attempts counts the tests with a value.
type attempts struct{ tests, decided int }

func newReach() reach {
	return reach{
		sizes: make(map[int]*attempts), settings: make(map[string]*attempts), starts: make(map[startValues]bool),
	}
}

func count[K comparable](all map[K]*attempts, value K, decided bool) {
	if all[value] == nil {
		all[value] = new(attempts)
	}
	all[value].tests++
	if decided {
		all[value].decided++
	}
}

// add counts a test without a violation. A start test shows only that the system starts.
func (r *reach) add(o *outcome) {
	if o.role == startTest {
		return
	}
	count(r.sizes, o.plan.Nodes, o.decided())
	for _, setting := range o.plan.Settings {
		count(r.settings, setting, o.decided())
	}
	if o.decided() {
		r.valueSize = max(r.valueSize, o.plan.ValueSize)
		r.groups = max(r.groups, o.plan.Groups)
	}
}

func (r *reach) worksWith(nodes int) bool { return r.sizes[nodes] != nil && r.sizes[nodes].decided > 0 }

func clustersOf(nodes int) string { return "clusters of " + reports.Plural(nodes, "node") }

// valuesOf describes the size and the settings of a plan.
func valuesOf(plan *harness.Plan) string {
	return strings.Join(append([]string{reports.Plural(plan.Nodes, "node")}, plan.Settings...), ", ")
}

// withNodes returns the plan of the calibration for a number of nodes.
func (s *search) withNodes(nodes int) *harness.Plan {
	plan := s.calibrationPlan()
	plan.Nodes = nodes
	return &plan
}

// useDeclaredSizes rejects a declared size that cannot be run. A number of nodes that the user has set, or for which
// the user has chosen the faults, replaces the declared ones.
func (s *search) useDeclaredSizes() error {
	if s.set[plankey.Nodes] || s.Plan.Schedule != "" {
		s.system.Sizes = nil
	}
	for _, size := range s.system.Sizes {
		if err := s.withNodes(size).Validate(); err != nil {
			return fmt.Errorf("cluster-sizes has %d: %w", size, err)
		}
	}
	if len(s.system.Sizes) > 0 && !slices.Contains(s.system.Sizes, s.Plan.Nodes) {
		s.Plan.Nodes = slices.Max(s.system.Sizes)
	}
	return nil
}

// testSizes starts a cluster of each declared size, so that even a short search misses none.
func (s *search) testSizes(ctx context.Context) error {
	for _, size := range s.system.Sizes {
		if s.result.Calibration == nil || ctx.Err() != nil || s.hasFoundEnough() {
			break
		}
		if s.reach.worksWith(size) {
			continue
		}
		if err := s.testStart(ctx, *s.withNodes(size)); err != nil {
			return err
		}
	}
	return nil
}

// narrow keeps later tests from using a value that the system does not promise, and with which this undecided test did
// not work. It reports whether it has found such a value. Many systems cannot run as a single node, for example.
func (s *search) narrow(o *outcome) bool {
	if o.lacksPreload() {
		return s.narrowPreload(o.plan.Preload)
	}
	if o.wasOverloaded || o.role != drawn || o.harnessFailed() && (o.began() || !s.timing.wallClock) || o.lost() {
		return false
	}
	if o.violation(nil) != nil {
		// The violation does not count in this search, but it explains why the test is undecided.
		return false
	}
	plan := &o.plan
	open := !s.set[plankey.Nodes] && len(s.system.Sizes) == 0 && !s.reach.worksWith(plan.Nodes)
	switch {
	case o.began():
		return !o.missesData() && s.narrowValueSize(plan.ValueSize)
	case o.culprit == groupsCulprit && plan.Groups > max(1, s.reach.groups):
		s.system.MaxGroups = min(s.system.MaxGroups, plan.Groups-1)
		s.tally.LeaveOut(fmt.Sprintf("%d or more Raft groups, which did not start", plan.Groups))
	case o.culprit != sizeCulprit:
		return false
	case open && plan.Nodes < calibrationNodes:
		s.system.MinNodes = max(s.system.MinNodes, plan.Nodes+1)
		s.tally.LeaveOut(clustersOf(plan.Nodes) + strings.Repeat(" or fewer", plan.Nodes-1) + ", which did not start")
	case open && !slices.ContainsFunc(s.sizesAbove(plan.Nodes), s.reach.worksWith):
		s.system.MaxNodes = min(cmp.Or(s.system.MaxNodes, plan.Nodes), plan.Nodes-1)
		s.tally.LeaveOut(clustersOf(plan.Nodes) + " or more, which did not start")
	default:
		return false
	}
	if open {
		// The verdict names the cause already.
		s.reach.sizes[plan.Nodes] = new(attempts)
	}
	return true
}

func (s *search) sizesAbove(nodes int) []int {
	return lists.Filter(slices.Collect(maps.Keys(s.reach.sizes)), func(size int) bool { return size > nodes })
}

// narrowValueSize lowers the size of values after an undecided test that had larger ones than any decided test.
func (s *search) narrowValueSize(size harness.Bytes) bool {
	if size <= s.reach.valueSize || s.set[plankey.ValueSize] {
		return false
	}
	s.system.MaxValueSize = min(s.system.MaxValueSize, int64(max(size/4, s.reach.valueSize)))
	s.tally.LeaveOut(fmt.Sprintf("values above %s, after a test with %s was not decided",
		harness.Bytes(s.system.MaxValueSize), size))
	return true
}

// maxUndecided is the number of tests with a promised value of which one must be decided.
const maxUndecided = 3

// nameUndecidedValues adds the sizes and settings to the tally with which tests ran, but none was decided.
func (s *search) nameUndecidedValues() {
	var undecided []string
	name := func(value string, a *attempts, promised bool) {
		switch {
		case a.decided > 0 || a.tests == 0:
		case promised && a.tests >= maxUndecided:
			s.tally.Obstruct(harness.StatusUnknown, fmt.Sprintf("None of the %d tests with %s was decided", a.tests, value))
		default:
			undecided = append(undecided, value)
		}
	}
	for _, size := range slices.Sorted(maps.Keys(s.reach.sizes)) {
		name(clustersOf(size), s.reach.sizes[size], slices.Contains(s.system.Sizes, size))
	}
	for _, setting := range slices.Sorted(maps.Keys(s.reach.settings)) {
		if !slices.Contains(s.Plan.Settings, setting) {
			// A setting of the plan explains nothing, because all tests have it.
			name(setting, s.reach.settings[setting], true)
		}
	}
	if len(undecided) > 0 {
		s.tally.LeaveOut(strings.Join(undecided, ", ") + ", with which no test was decided")
	}
}
