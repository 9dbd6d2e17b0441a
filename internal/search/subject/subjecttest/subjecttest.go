// Package subjecttest lets the parts of a search be tested without a cluster.
package subjecttest

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Runner accepts every test, and panics if it is asked to run one. Unlike the runner of package harness, it does not
// link all systems and clusters into the program of a test.
type Runner struct{ trial.Runner }

// Validate returns nil.
func (Runner) Validate(trial.Test) error { return nil }

// Calibrated returns a system with an hour of budget, on a cluster that has every fault. The values of plan that differ
// from the defaults count as set by the user. The system elects a leader in 300ms, answers in 1ms, and serves 1000
// operations per second. isDurable says whether it claims to keep its data across a restart.
func Calibrated(runner trial.Runner, plan plans.Plan, isDurable bool) *subject.Subject {
	var abilities []faultspec.Ability
	for _, fault := range schedule.Faults() {
		for _, name := range fault.About().Abilities() {
			abilities = append(abilities, faultspec.Ability{Name: name, How: "somehow"})
		}
	}
	set := plan.Given()
	// The seed is fixed, because callers expect certain faults among a few dozen drawn tests, which not every seed gives.
	// This follows the call of Given, so that the seed does not count as set by the user.
	plan.Seed = cmp.Or(plan.Seed, 1)
	s := &subject.Subject{
		Runner: runner,
		Plan:   plan,
		Set:    set,
		Timing: subject.TimingOf(plan.Cluster),
		Described: trial.Description{
			Survey: schedule.Survey{"n1": abilities}, Durable: isDurable, Registers: []string{"register"},
		},
		Budget:  time.Hour,
		Started: time.Now(),
		Shard:   1,
		Shards:  1,
	}
	s.System.Works = s.Works
	measured := results.Calibration{Election: 300 * time.Millisecond, Latency: time.Millisecond, Throughput: 1000}
	s.ApplyCalibration(measured, 1)
	return s
}

// Ran returns the outcome of a test in which a kill took effect and 100 operations succeeded. Its judgement has the
// given kind and findings, and its run has a temporary directory. kind names the failure, such as "stale-read", and is
// empty for a test without one.
func Ran(t *testing.T, kind string, findings ...checkers.Result) *trial.Outcome {
	t.Helper()
	// The verdict is unknown, which a search waives because it checks the faults of all its tests together.
	faults := checkers.Result{
		Checker:  "faults",
		Verdict:  checkers.Unknown,
		Evidence: &checkers.FaultsEvidence{ByName: map[string]int{"kill": 1}},
	}
	statistics := checkers.Result{
		Verdict:  checkers.Valid,
		Evidence: &checkers.Statistics{Operations: map[string]checkers.Counts{"": {OK: 100}}},
	}
	judged := slices.Concat(findings, []checkers.Result{faults, statistics})
	return &trial.Outcome{
		Plan:      plans.Default(),
		Run:       &results.Run{Dir: t.TempDir()},
		Judgement: &rundir.Judgement{Kind: kind, Title: kind, Results: judged},
	}
}
