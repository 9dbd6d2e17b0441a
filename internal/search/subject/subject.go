// Package subject describes the system under test as far as a search knows it, and builds the plans that several
// sources need: the plan of the calibration, the basic test, and the test of a script.
//
// It knows nothing about the sources or the result of the search, and runs no test.
package subject

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

const (
	// minElection is the shortest election time that a search assumes. A shorter one cannot be measured, because the
	// status of a node is polled no more often.
	minElection = 100 * time.Millisecond
	// assumedElection applies if no election can be measured.
	assumedElection = time.Second

	// ModestRate is the number of operations per second below which the throughput is not divided among concurrent
	// tests. A system that is so slow is limited by its timers and not by the processors, so its tests do not compete.
	ModestRate = 200
	// maxRate is the highest number of operations per second, because a longer history takes too long to check.
	maxRate = 5000
	// throughputHeadroom is the ratio of the measured throughput to the rate of all concurrent tests together. With less
	// headroom the tests would saturate the machine, and with more they would have fewer operations.
	throughputHeadroom = 2
)

// The time limit for a start or a recovery is at least each of these multiples of a measurement. The exact factors are
// not critical: lower ones risk accusing a system that is merely slow, and higher ones delay the report of a failure.
const (
	limitInElections      = 20
	limitInSlowOperations = 50 // A slow operation is one at the 99th percentile of the latency.
	limitInStarts         = 3
)

// MinLimit is the least time that a node has to start or to recover.
const MinLimit = 10 * time.Second

// MinBudgetForProbes is the budget from which a search in real time probes for latent damage, which can take a minute.
const MinBudgetForProbes = 5 * time.Minute

// Subject is what a search knows about its system, and what the user has asked of it. The calibration completes it,
// and tests that do not start narrow System. Only the goroutine that owns the search may change it.
type Subject struct {
	// Runner validates and runs the tests.
	Runner trial.Runner
	// Plan has the values that all tests share.
	Plan plans.Plan
	// Set has the keys whose values the user has fixed for every test.
	Set plankey.Set
	// Described says what the system promises, and which faults its cluster supports.
	Described trial.Description
	// System is the space from which tests are drawn.
	System explore.System
	// Timing has the parameters for the kind of time in which the tests run.
	Timing Timing
	// Calibration is nil until the system has been measured.
	Calibration *results.Calibration
	// HasMachines is true if the hooks of a library can compare the state machines.
	HasMachines atomic.Bool

	// Budget is the time from Started for the calibration and the tests.
	Budget  time.Duration
	Started time.Time
	// TriesAllRules is true if Budget does not limit the rules of a search with drawn tests.
	TriesAllRules bool
	// overtime is the [time.Duration] by which the search outlasts Budget for the sake of its calibration.
	overtime atomic.Int64
	// Tests is the number of tests that the user has asked for, or 0 for as many as the budget allows.
	Tests int
	// Shard, from 1, selects one of Shards disjoint sequences of tests.
	Shard, Shards int
	// OnlyRules has the rules of a search that tests nothing else. It is nil in a search with drawn tests.
	OnlyRules []rules.Rule
	// Script names the script of all tests after the calibration. It is empty if the search chooses its tests.
	Script string
	// Rotation says what this search and the earlier ones of its series have tried. It may be nil.
	Rotation *results.Rotation

	// DrawnTests counts the seeds that [Subject.NextSeed] has returned.
	DrawnTests uint64
	// scriptSeeds counts the seeds that [Subject.NextScriptSeed] has returned for each script.
	scriptSeeds map[string]int
	// supportCache has the results of [Subject.worksCached].
	supportCache sync.Map
}

// UseDeclaredSizes applies the key "cluster-sizes" of a system file. It returns an error if one of the sizes cannot be
// run, and changes s.Plan.Nodes to the largest size unless it is among them. If the user has set the number of nodes or
// given a schedule, it discards the declared sizes instead.
func (s *Subject) UseDeclaredSizes() error {
	if s.Set[plankey.Nodes] || s.Plan.Schedule != "" {
		s.System.Sizes = nil
	}
	for _, size := range s.System.Sizes {
		if err := s.ValidateSize(size); err != nil {
			return fmt.Errorf("cluster-sizes has %d: %w", size, err)
		}
	}
	if len(s.System.Sizes) > 0 && !slices.Contains(s.System.Sizes, s.Plan.Nodes) {
		s.Plan.Nodes = slices.Max(s.System.Sizes)
	}
	return nil
}

// DescribeSystem completes the description of the system with everything that needs no measurement.
func (s *Subject) DescribeSystem() {
	s.System.Works = s.worksCached
	s.System.AwaitsRecovery = true
	s.System.Probes = !s.Timing.WallClock || s.Budget >= MinBudgetForProbes
	s.System.HidesRaces = !s.Timing.WallClock
	s.System.MinOperations = s.Timing.minOperations
	s.System.Checksums = s.Described.Checksums && s.Described.Durable
	for i, setting := range s.System.Settings {
		if setting.Pace == nil && trial.SnapshotSetting.MatchString(setting.Name) {
			s.System.Settings[i].Low = LowThreshold(setting.Values)
		}
	}
	if s.Timing.WallClock {
		s.System.Settings = lists.Map(s.System.Settings, explore.Setting.ByTime)
	}
}

// ApplyCalibration derives the description of the system and the limits of the tests from the measurements, for a
// number of concurrent tests. A measurement is no promise, so it can only lengthen the default of a limit.
func (s *Subject) ApplyCalibration(measured results.Calibration, parallel int) {
	s.Calibration = &measured
	// If no election was measured, the time of a start stands in for it, because a start includes an election.
	election := cmp.Or(measured.Election, max(assumedElection, measured.Start))
	election = max(election, minElection).Round(time.Millisecond)
	s.System.Election = election
	s.System.Latency = measured.Latency
	share := measured.Throughput / float64(throughputHeadroom*parallel)
	s.System.Throughput = min(max(share, min(measured.Throughput, ModestRate)), maxRate)
	limit := limitFor(measured, election) * time.Duration(s.Timing.limitFactor)
	if !s.Set[plankey.RecoveryLimit] {
		s.Plan.RecoveryLimit = max(limit, plans.Default().RecoveryLimit)
	}
	if !s.Set[plankey.ReadyLimit] {
		s.Plan.ReadyLimit = max(limit, plans.Default().ReadyLimit)
	}
	if !s.System.HasDefaultLimit {
		return
	}
	// A run raises its default to the recovery limit, so a fault must last that long to show that a quorum is stuck.
	s.System.ServeWithin = max(s.System.ServeWithin, s.Plan.RecoveryLimit)
}

// limitFor returns the time that a system has for something that takes an election.
func limitFor(measured results.Calibration, election time.Duration) time.Duration {
	return max(
		MinLimit,
		limitInElections*election,
		limitInSlowOperations*measured.LatencyP99,
		limitInStarts*measured.Start,
	).Round(time.Second)
}

// NextSeed returns the seed of the next test of this shard. The seeds of a search are consecutive, and begin at a
// random number so that searches with similar seeds share no tests.
func (s *Subject) NextSeed() uint64 {
	// The bound keeps the seeds, which name the runs, to at most ten digits.
	const firstSeedBound = 1 << 31
	s.DrawnTests++
	first := rand.New(rand.NewPCG(s.Plan.Seed, 0)).Uint64N(firstSeedBound)
	return first + s.DrawnTests*uint64(s.Shards) + uint64(s.Shard)
}

// HasStatedTimes reports whether the user has said how long an election takes, so that no calibration is needed.
func (s *Subject) HasStatedTimes() bool { return s.Described.Space.Election > 0 }

// RunsAllRules reports whether the search is meant to finish its rules.
func (s *Subject) RunsAllRules() bool { return s.OnlyRules != nil || s.TriesAllRules }

// Limit returns the time from Started at which the tests end. It is Budget unless [Subject.SetLimit] has changed it.
func (s *Subject) Limit() time.Duration { return s.Budget + time.Duration(s.overtime.Load()) }

// SetLimit moves the end of the tests. It may be called while tests
// run.
func (s *Subject) SetLimit(limit time.Duration) { s.overtime.Store(int64(limit - s.Budget)) }

// Left returns the time until the limit, which is negative while the last tests end.
func (s *Subject) Left() time.Duration { return s.Limit() - time.Since(s.Started) }
