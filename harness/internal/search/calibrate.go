package search

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

const (
	calibrationNodes   = 3
	calibrationClients = 9
	minMeasured        = 20 // successful operations, from which latency and throughput follow

	minElection     = 100 * time.Millisecond // the status of a node is polled no more often
	assumedElection = time.Second            // if none can be measured

	// Tests share the throughput that was measured, but each gets modestRate if the system can do that, because the
	// throughput of a slow system is limited by its timers and not by the processors. Above maxRate judging takes too
	// long.
	modestRate, maxRate = 200, 5000
)

// minLimit is the least time that a node has to start or to recover.
const minLimit = 10 * time.Second

// Bounds of the time that the calibration waits for an election.
const minPause, maxPause = 1500 * time.Millisecond, 30 * time.Second

// calibrate measures the system, and derives the limits of the tests from that. If the system cannot be tested, or
// fails already, it stops the search.
func (s *search) calibrate(ctx context.Context) error {
	s.system.Works, s.system.AwaitsRecovery = s.works, !s.isVirtual()
	if !s.isVirtual() {
		s.system.Settings = lists.Map(s.system.Settings, explore.Setting.ByTime)
	}
	s.system.Checksums = s.described.Checksums && s.described.Durable
	plan := s.calibrationPlan()
	calm, err := s.test(ctx, plan, schedule.Schedule{})
	if err == nil && calm.began() && calm.operations().OK < minMeasured && len(calm.judgement.Failures) == 0 &&
		calm.violation(nil) == nil && ctx.Err() == nil { // client programs can take most of the time to start
		discard(calm.run.Dir)
		plan.TimeLimit *= 4
		calm, err = s.test(ctx, plan, schedule.Schedule{})
	}
	if err != nil {
		return err
	}
	if !s.record(calm, false) && (calm.operations().OK == 0 || len(calm.judgement.Failures) > 0) && ctx.Err() == nil {
		s.status, s.result.Headline = max(calm.judgement.Status, harness.StatusUnknown), calm.judgement.Headline
		s.stop()
	}
	if ctx.Err() != nil {
		return nil
	}
	defer time.AfterFunc(s.left(), s.stop).Stop()
	s.worked.Nodes = plan.Nodes
	operations := calm.operations()
	measured := reports.Calibration{
		Start: max(0, calm.took-lengthOf(calm.run.History)), Latency: operations.P50, LatencyP99: operations.P99,
		Throughput: float64(operations.OK) / plan.TimeLimit.Seconds(), Durable: s.described.Durable,
	}
	plan.OpTimeout = min(max(5*operations.P99, 200*time.Millisecond), plan.OpTimeout)
	if !s.IsSet("rate") {
		plan.Rate = max(1, min(measured.Throughput/2, modestRate))
	}
	if measured.Election, err = s.measureElection(ctx, plan, measured.Start); err != nil || ctx.Err() != nil {
		return err
	}
	s.apply(measured)
	return nil
}

// calibrationPlan returns a short run without faults, as fast as the system can unless the user has set a rate.
func (s *search) calibrationPlan() harness.Plan {
	plan := s.Plan
	plan.Nemesis, plan.Schedule, plan.UpgradeTo = []string{"none"}, "", ""
	plan.TimeLimit, plan.Load, plan.Idle, plan.MinOK = 1500*time.Millisecond, harness.DefaultPlan().Load, 0, 1
	if !s.IsSet("rate") {
		plan.Rate = 0
		if s.isVirtual() {
			plan.Rate = virtualRate
		}
	}
	if !s.IsSet("concurrency") {
		plan.Concurrency = calibrationClients
	}
	small := plan
	if small.Nodes = calibrationNodes; !s.IsSet("nodes") && plan.Cluster != "ssh" && small.Validate() == nil {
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
	if !s.described.ReportsLeader && s.coverage.Elections == 0 { // nor do the logs name it
		targets = explore.NodeNames(plan.Nodes)
	}
	first := min(max(minPause, 3*start/2), 3*minPause).Round(time.Millisecond)
	for pause := first; pause <= maxPause; pause *= 3 {
		var faults schedule.Schedule
		plan.Seed++
		plan.TimeLimit = 500 * time.Millisecond
		for _, target := range targets {
			step := schedule.Step{At: plan.TimeLimit, Duration: pause, Fault: "pause", Target: target}
			faults.Steps, plan.TimeLimit = append(faults.Steps, step), plan.TimeLimit+pause+300*time.Millisecond
		}
		if pause > first && plan.TimeLimit > s.left()/2 && !s.isVirtual() {
			s.note("no other node served within %s of a pause, and the budget was too short to wait longer", pause/3)
			return 0, nil
		}
		paused, err := s.test(ctx, plan, faults)
		if err != nil {
			return 0, err
		}
		s.record(paused, false)
		if election, recovered := longestOutage(aimedAt(paused.run.History)); recovered || ctx.Err() != nil {
			return election, nil
		}
	}
	return 0, nil
}

// aimedAt returns the history of the Raft group at whose leader the first fault was aimed, because the other groups may
// serve without an election.
func aimedAt(history []histories.Event) []histories.Event {
	at := slices.IndexFunc(history, func(e histories.Event) bool { return e.Fault != nil && e.Fault.Group != "" })
	if at >= 0 {
		return histories.SplitGroups(history).Events(history[at].Fault.Group)
	}
	return history
}

// longestOutage returns the longest time from the beginning of a fault until another node led or a later write
// succeeded, and whether one of the two happened during every fault.
func longestOutage(history []histories.Event) (longest time.Duration, recovered bool) {
	var fault *histories.Event // active, and the cluster has not recovered from it
	invoked := make(map[int]time.Duration)
	for i := range history {
		e := &history[i]
		served := false
		switch {
		case e.Fault != nil && e.Fault.Phase == histories.Landed:
			fault = e
		case e.Process >= 0 && e.Type == histories.Invoke:
			invoked[e.Process] = e.Time
		case fault == nil:
		case e.Fault != nil && e.Fault.Phase == histories.Heal:
			return 0, false
		case e.Status != nil:
			served = e.Status.Role == "leader" && e.Node != fault.Fault.Leader && fault.Fault.Leader != ""
		case e.Process >= 0: // some systems answer reads without a leader
			served = e.Type == histories.OK && e.F != "read" && invoked[e.Process] > fault.Time
		}
		if served {
			longest, fault = max(longest, e.Time-fault.Time), nil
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
	s.system.Election, s.system.Latency = election, measured.Latency
	share := measured.Throughput / float64(2*s.Parallel)
	s.system.Throughput = min(max(share, min(measured.Throughput, modestRate)), maxRate)
	limit := max(minLimit, 20*election, 50*measured.LatencyP99, 3*measured.Start).Round(time.Second)
	if s.isVirtual() {
		limit, s.system.MinOperations = limit*virtualPatience, virtualOperations
	}
	if !s.IsSet("recovery-limit") {
		s.Plan.RecoveryLimit = limit
	}
	if !s.IsSet("ready-limit") {
		s.Plan.ReadyLimit = limit
	}
	s.progress.say("calibrated: %s", measured)
}

// scaleLimits adapts the limits of a test to the time of an election with its settings. The longer a stuck cluster is
// given, the likelier a chance election repairs it. But not all timers of a system become shorter with its elections.
func (s *search) scaleLimits(plan *harness.Plan, seed uint64) {
	const leastFactor = 0.4
	factor := max(float64(s.system.ElectionOf(seed))/float64(s.system.Election), leastFactor)
	limits := map[string]*time.Duration{"recovery-limit": &plan.RecoveryLimit, "ready-limit": &plan.ReadyLimit}
	for key, limit := range limits {
		if !s.IsSet(key) && !s.isVirtual() {
			*limit = max(minLimit, time.Duration(factor*float64(*limit))).Round(time.Second)
		}
	}
}

// checkFaults refuses a search in which a fault that the user has named could never happen.
func (s *search) checkFaults() error {
	plan := s.Plan
	if s.IsSet("nemesis") {
		plan.RequireFaults()
	}
	if plan.Schedule != "" { // its faults are asked for, whatever the system claims
		return plan.CheckFaults(s.supports, s.described.Survey)
	}
	return plan.CheckFaults(s.works, s.survey())
}

// survey returns what the cluster supports in drawn tests.
func (s *search) survey() schedule.Survey {
	survey := s.described.Survey
	if disk, _ := schedule.Named("disk"); survey.Works(disk, disk.About().WithDefaults(nil)) && !s.isVirtual() {
		return survey.Without(agent.LimitIO, "a search slows the disk with the fault disk instead")
	}
	return survey
}

// supports reports whether the cluster has a fault.
func (s *search) supports(fault schedule.Fault, params schedule.Params) bool {
	return s.described.Survey.Works(fault, params) && (!s.isVirtual() || virtual.Simulates(fault, params))
}

// works reports whether drawn tests can have a fault, and the system claims to survive it.
func (s *search) works(fault schedule.Fault, params schedule.Params) bool {
	about := fault.About()
	return s.survey().Works(fault, params) && s.supports(fault, params) && s.claims(&about, params)
}

// claims reports whether the system claims to survive a fault. A system without durable data makes no claim about the
// end of a process, unless the user asks for such a fault by its name or its group.
func (s *search) claims(about *schedule.About, params schedule.Params) bool {
	ends := about.Effect.Process == histories.ProcessEnded || about.MayEnd != nil && about.MayEnd(params) ||
		slices.Contains(about.Abilities(), agent.Disks) || slices.Contains(about.Abilities(), agent.LimitIO)
	asked := s.IsSet("nemesis") && slices.ContainsFunc(s.Plan.Nemesis, func(entry string) bool {
		return entry != schedule.AllGroups && slices.Contains(schedule.FaultsIn(entry), about.Name)
	})
	return s.described.Durable || !ends || asked
}

// survivable returns the entries of --nemesis without those that have a random step of which the system makes no claim,
// and without those that the cluster lacks, because a run demands each entry that it gets.
func (s *search) survivable(entries []string) []string {
	if slices.Contains(entries, schedule.AllGroups) {
		entries = slices.Concat(schedule.Without(entries, []string{schedule.AllGroups}),
			schedule.Without(schedule.Groups(), slices.Concat(entries, []string{schedule.AllGroups})))
	}
	unclaimed := func(name string) bool {
		fault, _ := schedule.Named(name)
		about := fault.About()
		return slices.ContainsFunc(about.Cards, func(c schedule.Card) bool {
			return !s.claims(&about, about.WithDefaults(c.Params))
		})
	}
	return lists.Filter(entries, func(entry string) bool {
		alone := schedule.Schedule{Random: []schedule.RandomSteps{{From: []string{entry}}}}
		lacking := alone.CheckNamed(schedule.Circumstances{Nodes: explore.NodeNames(s.Plan.Nodes), Works: s.supports})
		needsRelease := slices.Contains(schedule.FaultsIn(entry), "upgrade") && s.Plan.UpgradeTo == ""
		return lacking == nil && !needsRelease && !slices.ContainsFunc(schedule.FaultsIn(entry), unclaimed)
	})
}
