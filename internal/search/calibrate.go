package search

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"errors"
	"os"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/followup"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A calibrator measures the system before the sources begin.
type calibrator struct {
	subject *subject.Subject
	ledger  *ledger
	// run runs one test, and waits for it.
	run func(context.Context, trial.Test) (*trial.Outcome, error)
	// release is nil unless the system is built from a working copy.
	release *followup.Release
	// parallel is the number of tests that will share the throughput of the system.
	parallel int
}

// minMeasured is the number of successful operations that suffice to measure latency and throughput.
const minMeasured = 20

// These constants shape the tests that measure an election by pausing a node.
const (
	// A pause lasts from minPause to maxPause. If no other node has served during it, the next one is pauseGrowth times
	// as long.
	minPause    = 1500 * time.Millisecond
	maxPause    = 30 * time.Second
	pauseGrowth = 3
	// maxFirstPause keeps a slow start, which may have other causes than the election, from wasting the budget.
	maxFirstPause = 3 * minPause
	// The clients run without a fault for timeBeforePause at first, and for timeAfterPause after each pause.
	timeBeforePause = 500 * time.Millisecond
	timeAfterPause  = 300 * time.Millisecond
)

// calibrate measures the system, and derives the timeouts of the tests from the measurements. It stops the search if
// the system cannot be tested, or already fails. Otherwise it calls onServing before it measures an election, with the
// time that the cluster took to start.
func (c *calibrator) calibrate(ctx context.Context, onServing func(start time.Duration)) error {
	calm, err := c.runCalm(ctx)
	if err != nil {
		return err
	}
	// A wrong setup can also keep the nodes from electing a leader, but it would do that to the release too.
	if calm.HasNoFirstLeader() && c.release != nil && c.release.Starts(ctx, calm.Test) {
		trial.Discard(calm.Run.Dir)
		if calm, err = c.run(ctx, c.subject.StartTest(calm.Plan)); err != nil {
			return err
		}
	}
	c.ledger.record(calm)
	if isUntestable(calm) && ctx.Err() == nil {
		c.ledger.tally.Obstruct(max(calm.Judgement.Status, rundir.StatusUnknown), calm.Judgement.Headline)
		c.ledger.stop()
	}
	if ctx.Err() != nil {
		return nil
	}

	// The first test may outlast the budget, but the rest of the calibration ends with it.
	budgetTimer := time.AfterFunc(c.subject.Left(), c.ledger.stop)
	defer budgetTimer.Stop()
	c.subject.HasMachines.Store(calm.Facts.Program != nil && calm.Facts.Program.HasMachines)
	// The cluster has served at this size, so the size counts as decided even if the run was too short for a verdict.
	countAttempt(c.ledger.reach.sizes, calm.Plan.Nodes, true)
	measured := c.measurementsOf(calm)
	if err := c.findPairs(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	onServing(measured.Start)

	measured.Election, err = c.measureElection(ctx, c.electionPlan(calm.Plan, measured), measured.Start)
	if err != nil || ctx.Err() != nil {
		return err
	}
	if text := slowElection(measured, c.subject.System.Settings); text != "" {
		c.ledger.warn("election", text)
	}
	c.apply(measured)
	return nil
}

// electionPlan adapts the plan of the test without faults for the tests that measure an election.
func (c *calibrator) electionPlan(plan plans.Plan, measured results.Calibration) plans.Plan {
	// With a longer timeout, the clients would wait for a paused node after the others have recovered. With a shorter
	// one, they would give up on operations that are merely slow.
	const latenciesPerTimeout, minTimeout = 5, 200 * time.Millisecond
	plan.OpTimeout = min(max(latenciesPerTimeout*measured.LatencyP99, minTimeout), plan.OpTimeout)
	if !c.subject.Set[plankey.Rate] {
		// The clients use only a share of the throughput, so that a backlog is not mistaken for a slow election.
		const throughputShare = 0.5
		plan.Rate = max(1, min(throughputShare*measured.Throughput, subject.ModestRate))
	}
	return plan
}

// isUntestable reports whether the test without faults has no verdict for a reason that every other test would meet
// too: no operation has succeeded, the harness has failed, or the setup has a mistake.
func isUntestable(calm *trial.Outcome) bool {
	if calm.Decided() || calm.HasFailed() {
		return false
	}
	return calm.Operations().OK == 0 || len(calm.Judgement.Failures) > 0 || calm.Judgement.Mistake != ""
}

// runCalm runs the test without faults. If too few operations have succeeded, it runs a longer one, because client
// programs can spend most of a short test on their own start.
func (c *calibrator) runCalm(ctx context.Context) (*trial.Outcome, error) {
	t := trial.Test{Plan: c.subject.CalibrationPlan(), Role: trial.Calibration}
	calm, err := c.run(ctx, t)
	if err != nil {
		return nil, err
	}
	isHealthy := calm.Began() && len(calm.Judgement.Failures) == 0 && calm.Violation(nil) == nil
	if !isHealthy || calm.Operations().OK >= minMeasured || calm.Interrupted {
		return calm, nil
	}
	trial.Discard(calm.Run.Dir)
	const timeLimitGrowth = 4
	t.Plan.TimeLimit *= timeLimitGrowth
	return c.run(ctx, t)
}

// measurementsOf returns what a test without faults shows about the system, which is everything but its election time.
func (c *calibrator) measurementsOf(calm *trial.Outcome) results.Calibration {
	operations := calm.Operations()
	measured := results.Calibration{
		Latency:    operations.P50,
		LatencyP99: operations.P99,
		Throughput: float64(operations.OK) / calm.Plan.TimeLimit.Seconds(),
		Durable:    c.subject.Described.Durable,
	}
	// The start is measured only in real time, because the real time of a simulation says nothing about its timers.
	if c.subject.Timing.WallClock {
		measured.Start = max(0, calm.Took-lengthOf(calm.Run.History))
	}
	return measured
}

// findPairs runs a short test without faults, which shows whether an application has a pair: a request that changes
// something, and a read that shows the change. If it has none, the search leaves out the workload and the scripts that
// need one.
func (c *calibrator) findPairs(ctx context.Context) error {
	if !slices.Contains(c.subject.System.Workloads, declared.Pairs) || c.subject.Set[plankey.Workload] {
		return nil
	}
	plan := c.subject.CalibrationPlan()
	plan.Workload = declared.Pairs
	// This test measures nothing and delays all others, so it is shorter than the one that measures the throughput.
	const timeLimitDivisor = 5
	plan.TimeLimit /= timeLimitDivisor
	t := trial.Test{
		Plan: plan,
		Role: trial.Calibration,
		// A test is normally named after its seed, but the first test has this seed too. The number just below the
		// seeds of the rules tells the two apart.
		Number: plan.Seed + subject.FirstRuleSeed - 1,
		// A failover quickly reveals a system that answers before it commits. A search of rules leaves that to the rule
		// which forbids it.
		HasFailovers: c.subject.OnlyRules == nil,
	}
	o, err := c.run(ctx, t)
	if err != nil {
		return err
	}
	// The field Error has the text of these events, even of those that report a success.
	for _, e := range pairs.Events(o.Run.History, pairs.NoneFound) {
		if c.subject.Plan.Workload != declared.Model { // A model notices a lost change by itself.
			c.ledger.warn(declared.Pairs, e.Error)
		}
		c.subject.System.Workloads = schedule.Without(c.subject.System.Workloads, []string{declared.Pairs})
	}
	for _, e := range pairs.Events(o.Run.History, pairs.Found) {
		c.ledger.console.Sayf("%s", e.Error)
	}
	c.ledger.use(o, sources.CountIfTested(o))
	return nil
}

// apply passes the measurements to the subject and the result.
func (c *calibrator) apply(measured results.Calibration) {
	c.subject.ApplyCalibration(measured, c.parallel)
	c.ledger.result.Calibration = c.subject.Calibration
}

// measureElection pauses the leader, or each node in turn if the leader is not known, and returns the longest time
// until the others served again. It returns 0 if they did not, if the cluster is too small to lose a node, or if the
// plan allows no faults. The length of the first pause is derived from start, which includes an election, and each
// further pause is pauseGrowth times as long.
func (c *calibrator) measureElection(
	ctx context.Context, plan plans.Plan, start time.Duration,
) (time.Duration, error) {
	if plan.Nodes < subject.CalibrationNodes || c.subject.Plan.Faultless() {
		return 0, nil
	}
	targets := []string{schedule.Leader}
	if !c.subject.Described.ReportsLeader && c.ledger.coverage.Elections == 0 {
		// Neither the statuses nor the logs name the leader.
		targets = plans.NodeNames(plan.Nodes)
	}
	// An election can take longer than the one during the start, and a pause that is too short costs another test.
	startWithMargin := start + start/2
	firstPause := min(max(minPause, startWithMargin), maxFirstPause).Round(time.Millisecond)
	var waited time.Duration
	for pause := firstPause; pause <= maxPause; pause *= pauseGrowth {
		var faults schedule.Schedule
		plan.Seed++
		faults, plan.TimeLimit = pausesInTurn(targets, pause)
		// A further attempt must leave at least half of the remaining budget to the tests that look for bugs.
		takesTooLong := c.subject.Timing.WallClock && plan.TimeLimit > c.subject.Left()/2
		if pause > firstPause && takesTooLong {
			c.ledger.note("no other node served within %s of a pause, and the budget was too short to wait longer", waited)
			return 0, nil
		}
		paused, err := c.run(ctx, trial.Test{Plan: plan, Faults: faults, Role: trial.Calibration})
		if err != nil {
			return 0, err
		}
		c.ledger.record(paused)
		election, recovered := longestOutage(coverage.AimedAt(paused.Run.History))
		if recovered || ctx.Err() != nil {
			return election, nil
		}
		waited = pause
	}
	c.ledger.warn("election", "no other node served within "+words.Duration(waited)+" of a pause of the leader")
	return 0, nil
}

// pausesInTurn returns a schedule that pauses one target after the other, and the time limit of a test with it.
func pausesInTurn(targets []string, pause time.Duration) (faults schedule.Schedule, timeLimit time.Duration) {
	at := timeBeforePause
	for _, target := range targets {
		faults.Steps = append(faults.Steps, schedule.Step{At: at, Duration: pause, Fault: "pause", Target: target})
		at += pause + timeAfterPause
	}
	return faults, at
}

// slowElection says why a measured election is suspicious. It returns "" if it is not. The timeouts of a system are
// known from its settings, or else from its start, which includes an election and is measured only in real time. If
// several settings are election timeouts, the last one counts, with the first of its values.
func slowElection(measured results.Calibration, settings []explore.Setting) string {
	// An election is slow if it takes slowFactor times as long as usual, and at least minSlowElection.
	const (
		slowFactor      = 5
		minSlowElection = 3 * time.Second
	)
	usual := measured.Start
	source := "a whole start of the cluster, with its election, took"
	for _, setting := range settings {
		// A value that is not a duration says nothing about the time of an election, so it is skipped.
		timeout, err := time.ParseDuration(setting.Values[0])
		if err == nil && timeout > 0 && strings.HasPrefix(setting.Name, "election-timeout") {
			// Raft nodes commonly wait for a random time between the timeout and twice the timeout.
			usual = 2 * timeout
			source = "twice its " + setting.Name + " is"
		}
	}
	if usual == 0 || measured.Election < max(slowFactor*usual, minSlowElection) {
		return ""
	}
	return fmt.Sprintf("the system took %s to replace a paused leader, although %s %s. A candidate may wait for the "+
		"answer of the paused node. The times of all tests follow from this one",
		words.Duration(measured.Election), source, words.Duration(usual))
}

// longestOutage returns the longest time from the beginning of a fault until another node led or a later write
// succeeded, and whether one of the two happened during every fault. If a fault has healed before that, the time is 0.
func longestOutage(history []histories.Event) (longest time.Duration, recovered bool) {
	// fault is the active fault, as long as the cluster has not recovered from it.
	var fault *histories.Event
	var pairing histories.Pairing
	for i := range history {
		e := &history[i]
		invoke := pairing.Add(e)
		served := false
		switch {
		case e.Fault != nil && e.Fault.Phase == histories.TookEffect:
			fault = e
		case fault == nil:
			// There is no outage that this event could end.
		case e.Fault != nil && e.Fault.Phase == histories.Heal:
			return 0, false
		case e.Status != nil:
			oldLeader := fault.Fault.Leader
			served = e.Status.Role == "leader" && oldLeader != "" && e.Node != oldLeader
		case invoke != nil:
			// Some systems answer reads without a leader.
			served = e.Type == histories.OK && e.F != "read" && invoke.Time > fault.Time
		}
		if served {
			longest = max(longest, e.Time-fault.Time)
			fault = nil
		}
	}
	return longest, fault == nil
}

// Calibrate measures a system as [Rules] does before its scripts, and runs no other test. It keeps no files, because a
// search without tests has no verdict that is worth listing.
func Calibrate(ctx context.Context, runner trial.Runner, o Options) (results.Calibration, error) {
	scratch, err := os.MkdirTemp(o.Plan.Runs, ".calibration-")
	if err != nil {
		return results.Calibration{}, err
	}
	defer func() { _ = os.RemoveAll(scratch) }() // The measurements are valid even if files remain.
	o.Plan.Runs = scratch
	result, err := RunRules(ctx, runner, o, []rules.Rule{})
	if err != nil {
		return results.Calibration{}, err
	}
	if result.Calibration == nil {
		return results.Calibration{}, errors.New(result.Headline)
	}
	return *result.Calibration, nil
}
