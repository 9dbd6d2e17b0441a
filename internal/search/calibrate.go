package search

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

const (
	calibrationNodes   = 3
	calibrationClients = 9
	// minMeasured is the number of successful operations that suffice to measure latency and throughput.
	minMeasured = 20

	// A shorter election cannot be measured, because the status of a node is polled no more often.
	minElection = 100 * time.Millisecond
	// assumedElection applies if no election can be measured.
	assumedElection = time.Second

	// Tests share the throughput that was measured, but each gets modestRate if the system can do that, because the
	// throughput of a slow system is limited by its timers and not by the processors. Above maxRate judging takes too
	// long.
	modestRate, maxRate = 200, 5000
)

// minLimit is the least time that a node has to start or to recover.
const minLimit = 10 * time.Second

// minBudgetForProbes is the budget from which a search in real time probes for latent damage, which can take a minute.
const minBudgetForProbes = 5 * time.Minute

// The calibration waits between minPause and maxPause for an election.
const minPause, maxPause = 1500 * time.Millisecond, 30 * time.Second

// describeSystem completes the description of the system with everything that needs no measurement.
func (s *search) describeSystem() {
	s.system.Works = s.worksCached
	s.system.AwaitsRecovery = true
	s.system.Probes = !s.timing.wallClock || s.Budget >= minBudgetForProbes
	s.system.HidesRaces = !s.timing.wallClock
	s.system.MinOperations = s.timing.minOperations
	s.system.Checksums = s.described.Checksums && s.described.Durable
	for i, setting := range s.system.Settings {
		if setting.Pace == nil && snapshotSetting.MatchString(setting.Name) {
			s.system.Settings[i].Low = lowThreshold(setting.Values)
		}
	}
	if s.timing.wallClock {
		s.system.Settings = lists.Map(s.system.Settings, explore.Setting.ByTime)
	}
}

// calibrate measures the system, and derives the limits of the tests from that. If the system cannot be tested, or
// fails already, it stops the search. Otherwise it calls serves after its first test, with the time of that start.
func (s *search) calibrate(ctx context.Context, serves func(start time.Duration)) error {
	calm, err := s.runCalm(ctx)
	if err != nil {
		return err
	}
	s.record(calm)
	decided := calm.decided() || s.hasFailed(calm)
	cannotWork := calm.operations().OK == 0 || len(calm.judgement.Failures) > 0 || calm.judgement.Mistake != ""
	if !decided && cannotWork && ctx.Err() == nil {
		s.tally.Obstruct(max(calm.judgement.Status, harness.StatusUnknown), calm.judgement.Headline)
		s.stop()
	}
	if ctx.Err() != nil {
		return nil
	}
	defer time.AfterFunc(s.left(), s.stop).Stop()
	s.hasMachines.Store(calm.facts.Program != nil && calm.facts.Program.HasMachines)
	plan := calm.plan
	// This size works, even if the run was too short for a verdict.
	count(s.reach.sizes, plan.Nodes, true)
	operations := calm.operations()
	measured := reports.Calibration{
		Latency: operations.P50, LatencyP99: operations.P99,
		Throughput: float64(operations.OK) / plan.TimeLimit.Seconds(), Durable: s.described.Durable,
	}
	if s.timing.wallClock {
		// The real time of a simulation says nothing about its timers.
		measured.Start = max(0, calm.took-lengthOf(calm.run.History))
	}
	if err := s.findPairs(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	serves(measured.Start)
	plan.OpTimeout = min(max(5*operations.P99, 200*time.Millisecond), plan.OpTimeout)
	if !s.set[plankey.Rate] {
		plan.Rate = max(1, min(measured.Throughput/2, modestRate))
	}
	if measured.Election, err = s.measureElection(ctx, plan, measured.Start); err != nil || ctx.Err() != nil {
		return err
	}
	if text := slowElection(measured, s.system.Settings); text != "" {
		s.warn("election", text)
	}
	s.apply(measured)
	return nil
}

// runCalm runs the plan of the calibration, and a longer one if too few operations have succeeded. Client programs can
// take most of the time to start.
func (s *search) runCalm(ctx context.Context) (*outcome, error) {
	t := test{plan: s.calibrationPlan(), role: calibration}
	calm, err := s.runWithRetry(ctx, t)
	if err != nil {
		return nil, err
	}
	healthy := calm.began() && len(calm.judgement.Failures) == 0 && calm.violation(nil) == nil
	if !healthy || calm.operations().OK >= minMeasured || calm.interrupted {
		return calm, nil
	}
	discard(calm.run.Dir)
	t.plan.TimeLimit *= 4
	return s.runWithRetry(ctx, t)
}

// calibrationPlan returns a short run without faults, as fast as the system can unless the user has set a rate.
func (s *search) calibrationPlan() harness.Plan {
	plan := s.Plan
	plan.Nemesis = []string{"none"}
	plan.Schedule = ""
	plan.UpgradeTo = ""
	plan.TimeLimit = 1500 * time.Millisecond
	plan.Load = harness.DefaultPlan().Load
	plan.Idle = 0
	plan.Preload = 0
	plan.MinOK = 1
	if !s.set[plankey.Rate] {
		plan.Rate = s.timing.calibrationRate
	}
	if !s.set[plankey.Concurrency] {
		plan.Concurrency = calibrationClients
	}
	small := plan
	small.Nodes = calibrationNodes
	// Take the smallest size that can lose a node, or else the largest.
	for _, size := range s.system.Sizes {
		small.Nodes = size
		if size >= calibrationNodes {
			break
		}
	}
	if !s.set[plankey.Nodes] && plan.Cluster != "ssh" && small.Validate() == nil {
		return small
	}
	return plan
}

// measureElection pauses the leader, or each node in turn if the leader is not known, and returns the longest time
// until the others served again. It returns 0 if they did not, or if the cluster is too small to lose a node. The first
// pause follows from the time of a start, which includes an election, and each further one is three times as long.
func (s *search) measureElection(ctx context.Context, plan harness.Plan, start time.Duration) (time.Duration, error) {
	if plan.Nodes < calibrationNodes || s.Plan.Faultless() {
		return 0, nil
	}
	targets := []string{schedule.Leader}
	if !s.described.ReportsLeader && s.coverage.Elections == 0 {
		// Neither the statuses nor the logs name the leader.
		targets = explore.NodeNames(plan.Nodes)
	}
	first := min(max(minPause, 3*start/2), 3*minPause).Round(time.Millisecond)
	var waited time.Duration
	for pause := first; pause <= maxPause; pause *= 3 {
		var faults schedule.Schedule
		plan.Seed++
		plan.TimeLimit = 500 * time.Millisecond
		for _, target := range targets {
			step := schedule.Step{At: plan.TimeLimit, Duration: pause, Fault: "pause", Target: target}
			faults.Steps = append(faults.Steps, step)
			plan.TimeLimit += pause + 300*time.Millisecond
		}
		if pause > first && plan.TimeLimit > s.left()/2 && s.timing.wallClock {
			s.note("no other node served within %s of a pause, and the budget was too short to wait longer", pause/3)
			return 0, nil
		}
		paused, err := s.runWithRetry(ctx, test{plan: plan, faults: faults, role: calibration})
		if err != nil {
			return 0, err
		}
		s.record(paused)
		if election, recovered := longestOutage(coverage.AimedAt(paused.run.History)); recovered || ctx.Err() != nil {
			return election, nil
		}
		waited = pause
	}
	s.warn("election", "no other node served within "+words.Duration(waited)+" of a pause of the leader")
	return 0, nil
}

// slowElection says why a measured election is suspicious. It returns "" if it is not. The timeouts of a system are
// known from its settings, or else from its start, which includes an election and is measured only in real time.
func slowElection(measured reports.Calibration, settings []explore.Setting) string {
	const factor, least = 5, 3 * time.Second
	usual, what := measured.Start, "a whole start of the cluster, with its election, took"
	for _, setting := range settings {
		timeout, err := time.ParseDuration(setting.Values[0])
		if err == nil && timeout > 0 && strings.HasPrefix(setting.Name, "election-timeout") {
			usual, what = 2*timeout, "twice its "+setting.Name+" is"
		}
	}
	if usual == 0 || measured.Election < max(factor*usual, least) {
		return ""
	}
	return fmt.Sprintf("the system took %s to replace a paused leader, although %s %s. A candidate may wait for the "+
		"answer of the paused node. The times of all tests follow from this one", words.Duration(measured.Election), what,
		words.Duration(usual))
}

func (s *search) warn(kind, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.say("warning: %s", text)
	s.tally.Warn(rundir.Warning{Kind: kind, Text: text})
}

// longestOutage returns the longest time from the beginning of a fault until another node led or a later write
// succeeded, and whether one of the two happened during every fault.
func longestOutage(history []histories.Event) (longest time.Duration, recovered bool) {
	// fault is the active fault, as long as the cluster has not recovered from it.
	var fault *histories.Event
	var pairs histories.Pairing
	for i := range history {
		e := &history[i]
		invoke := pairs.Add(e)
		served := false
		switch {
		case e.Fault != nil && e.Fault.Phase == histories.TookEffect:
			fault = e
		case fault == nil:
		case e.Fault != nil && e.Fault.Phase == histories.Heal:
			return 0, false
		case e.Status != nil:
			served = e.Status.Role == "leader" && e.Node != fault.Fault.Leader && fault.Fault.Leader != ""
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

// apply derives the description of the system and the limits of the tests from the measurements. The limits are
// generous, because they only cost time when a system fails.
func (s *search) apply(measured reports.Calibration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Calibration = &measured
	election := max(cmp.Or(measured.Election, max(assumedElection, measured.Start)), minElection).Round(time.Millisecond)
	s.system.Election = election
	s.system.Latency = measured.Latency
	share := measured.Throughput / float64(2*s.Parallel)
	s.system.Throughput = min(max(share, min(measured.Throughput, modestRate)), maxRate)
	limit := max(minLimit, 20*election, 50*measured.LatencyP99, 3*measured.Start).Round(time.Second)
	limit *= s.timing.patience
	if !s.set[plankey.RecoveryLimit] {
		s.Plan.RecoveryLimit = limit
	}
	if !s.set[plankey.ReadyLimit] {
		s.Plan.ReadyLimit = limit
	}
	s.say("calibrated: %s", measured)
}

// scaleLimits adapts the limits of a test to the time of an election with its settings. The longer a stuck cluster is
// given, the likelier a chance election repairs it. But not all timers of a system become shorter with its elections.
func (s *search) scaleLimits(plan *harness.Plan, seed uint64) {
	const leastFactor = 0.4
	factor := max(float64(s.system.ElectionOf(seed))/float64(s.system.Election), leastFactor)
	limits := map[*plankey.Key]*time.Duration{
		plankey.RecoveryLimit: &plan.RecoveryLimit, plankey.ReadyLimit: &plan.ReadyLimit,
	}
	for key, limit := range limits {
		if !s.set[key] && s.timing.wallClock {
			*limit = max(minLimit, time.Duration(factor*float64(*limit))).Round(time.Second)
		}
	}
}
