// Package trial has what the parts of a search exchange: a [Test] that is to run, the [Runner] that runs it, and
// its [Outcome]. It chooses nothing itself.
package trial

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Test is a run that a search has chosen. If Faults is not empty, it replaces the faults of Plan.
type Test struct {
	Plan   plans.Plan
	Faults schedule.Schedule
	Role   Role
	// Number replaces the seed in the name of the test, if other tests have the same seed. If it is 0, the seed
	// is used.
	Number uint64

	// HasFailovers keeps the failovers that a test with the role [Calibration] would otherwise omit. Tests with other
	// roles ignore it.
	HasFailovers bool
	// HasDrawnValues is true if the size, the settings or the groups were drawn, and so may explain a failed start.
	HasDrawnValues bool
	// OutlastsBudget is true if the test must not be interrupted when the budget ends.
	OutlastsBudget bool
	// IsOfSeed is true if the seed alone determines the test, given what the user has asked for.
	IsOfSeed bool
	// NeedsNewProcess is true if a simulator that has run other tests must not run this one.
	NeedsNewProcess bool
}

// A Role says why a test runs.
type Role int

// These are the roles of a test.
const (
	// Drawn is the role of every test that looks for a bug, whether its faults are drawn or come from a script.
	Drawn Role = iota
	// Calibration measures the system.
	Calibration
	// StartTest checks that the system starts with values that it promises to support.
	StartTest
	// Control finds out which value has kept the cluster of another test from starting.
	Control
)

// LoadTest returns the test that is saved in a run directory. Its plan refers to the copies of the system file and the
// schedule in that directory.
func LoadTest(dir rundir.Directory) (t Test, err error) {
	t.Plan, err = rundir.PlanOf(dir)
	if err != nil {
		return t, err
	}
	t.Plan.Schedule = dir.Schedule()
	t.Faults, err = schedule.Load(t.Plan.Schedule)
	return t, err
}

// RunAndDiscard runs a test that is not part of any result, and removes its directory as far as it can.
func (t Test) RunAndDiscard(ctx context.Context, runner Runner) (*Outcome, error) {
	t.Plan.Hold = 0
	o, err := runner.Run(ctx, t)
	if err != nil {
		return nil, err
	}
	_ = os.RemoveAll(o.Run.Dir)
	o.Interrupted = ctx.Err() != nil
	return o, nil
}

// SnapshotSetting matches the names of the settings that decide how often a system takes snapshots.
var SnapshotSetting = lazy.Compile(`(?i)snap|compact|keep|retain|trail`)

// LowersSnapshots reports whether the test has a setting that [SnapshotSetting] matches. It does not look at the
// value, but assumes that such a setting is there to make snapshots frequent.
func (t *Test) LowersSnapshots() bool {
	return slices.ContainsFunc(t.Plan.Settings, SnapshotSetting.MatchString)
}

// Rule returns the rule of the test's script, or "" if it has none.
func (t *Test) Rule() string {
	if t.Faults.Script == nil {
		return ""
	}
	return t.Faults.Script.Rule
}

// ClustersOf returns a phrase such as "clusters of 3 nodes".
func ClustersOf(nodes int) string { return "clusters of " + words.Plural(nodes, "node") }

// ValuesOf lists the size and the settings of a plan, as in "3 nodes, batch=1".
func ValuesOf(plan *plans.Plan) string {
	return strings.Join(append([]string{words.Plural(plan.Nodes, "node")}, plan.Settings...), ", ")
}

// Discard removes a run directory, and the directory of its test if it was the only run. Errors are ignored, because
// what remains only takes space.
func Discard(dir string) {
	_ = os.RemoveAll(dir)
	_ = os.Remove(filepath.Dir(dir))
}
