package subject

import (
	"math"
	"time"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// CalibrationNodes is the size of the smallest cluster that can lose a node.
	CalibrationNodes = 3
	// calibrationClients gives each of the CalibrationNodes three clients.
	calibrationClients = 3 * CalibrationNodes
	// calibrationLength is how long the clients of the calibration run. A longer time would delay the drawn tests of
	// every search, and a shorter one would measure fewer operations.
	calibrationLength = 1500 * time.Millisecond
)

// MinQuietRate is the lowest rate, in operations per second, to which a search slows a test down so that its requests
// leave processor time to the concurrent tests.
const MinQuietRate = 40

// BasicEvery says that one in this many drawn tests is a basic one, beginning with the first. See [Subject.Basic].
const BasicEvery = 8

// These constants scale the times of the basic test to the system.
const (
	// basicElectionsPerFault is the number of election times between faults. It leaves the cluster time to replace its
	// leader and to serve clients again.
	basicElectionsPerFault = 3
	// basicTimeoutsPerElection makes the timeout of an operation a fraction of an election, so that a client turns to
	// another node before a deposed leader has noticed that it is deposed.
	basicTimeoutsPerElection = 4
	// basicLatenciesPerTimeout keeps that timeout well above the median latency, so that ordinary operations succeed.
	basicLatenciesPerTimeout = 10
)

// CalibrationPlan returns the plan of a short run without faults, with which a search measures the system. Unless the
// user has set a rate, the clients of a run in real time send as many requests as the system can serve.
func (s *Subject) CalibrationPlan() plans.Plan {
	plan := s.Plan
	plan.Nemesis = []string{"none"}
	plan.Schedule = ""
	plan.UpgradeTo = ""
	plan.TimeLimit = calibrationLength
	plan.Load = plans.Default().Load
	plan.Idle = 0
	plan.Preload = 0
	plan.MinOK = 1
	if !s.Set[plankey.Rate] {
		plan.Rate = s.Timing.calibrationRate
	}
	if !s.Set[plankey.Concurrency] {
		plan.Concurrency = calibrationClients
	}
	if s.Set[plankey.Nodes] || plan.Cluster == "ssh" {
		// The user has chosen the nodes, by their number or by their hosts.
		return plan
	}
	resized := plan
	resized.Nodes = s.calibrationSize()
	if s.Runner.Validate(trial.Test{Plan: resized}) != nil {
		// Another value of the plan rules out this size, so the calibration keeps the nodes of the plan.
		return plan
	}
	return resized
}

// StartTest returns the test of a plan with which the system must start. The cluster gets twice its usual time, because
// a failure accuses the system.
func (s *Subject) StartTest(plan plans.Plan) trial.Test {
	if !s.Set[plankey.ReadyLimit] {
		plan.ReadyLimit *= 2
	}
	return trial.Test{Plan: plan, Role: trial.StartTest}
}

// WithNodes returns the plan of the calibration for a number of nodes.
func (s *Subject) WithNodes(nodes int) *plans.Plan {
	plan := s.CalibrationPlan()
	plan.Nodes = nodes
	return &plan
}

// ValidateSize returns an error if no test can have a number of nodes.
func (s *Subject) ValidateSize(nodes int) error {
	return s.Runner.Validate(trial.Test{Plan: *s.WithNodes(nodes)})
}

// calibrationSize returns the smallest size of the system that can lose a node. If the system declares only smaller
// sizes, it returns the largest of them. It relies on the sizes being in increasing order.
func (s *Subject) calibrationSize() int {
	nodes := CalibrationNodes
	for _, size := range s.System.Sizes {
		nodes = size
		if size >= CalibrationNodes {
			break
		}
	}
	return nodes
}

// Basic returns the test that the command "checker run" performs without flags, with its times scaled to the elections
// of the system. rate is in operations per second, and length is how long the clients run. Values that the user has set
// take precedence. Most bugs need no more than this test, and a short search has too few tests to leave it to chance
// whether one of them isolates a leader that has clients.
func (s *Subject) Basic(seed uint64, rate float64, length time.Duration) (plans.Plan, schedule.Schedule) {
	election := s.System.ElectionOf(seed).Round(time.Millisecond)
	plan := s.Plan
	plan.NemesisInterval = basicElectionsPerFault * election
	plan.NemesisOverlap = 1
	if !s.Set[plankey.Nodes] {
		plan.Nodes = s.CalibrationPlan().Nodes
	}
	if !s.Set[plankey.TimeLimit] {
		plan.TimeLimit = length.Round(time.Millisecond)
	}
	if !s.Set[plankey.Rate] {
		plan.Rate = max(1, math.Round(rate))
	}
	if !s.Set[plankey.ExtraClients] {
		plan.ExtraClients = !s.Set[plankey.Concurrency]
	}
	if !s.Set[plankey.OpTimeout] {
		timeout := max(election/basicTimeoutsPerElection, basicLatenciesPerTimeout*s.System.Latency)
		plan.OpTimeout = min(timeout, plan.OpTimeout).Round(time.Millisecond)
	}
	// Marking every key as set makes Draw keep the values above. MinOK is exempt unless the user has set it, so that
	// Draw lowers the required number of successful operations, as it does for every other drawn test.
	fixed := s.Set.With(plankey.All...)
	fixed[plankey.MinOK] = s.Set[plankey.MinOK]
	return s.Draw(plan, seed, s.System, fixed)
}

// LowerSnapshots sets --library-snapshots in plan to the given number of log entries, if the system is a user's program
// whose Raft library has hooks for that, and the user has not set the flag. The built-in nodes have settings of their
// own instead.
func (s *Subject) LowerSnapshots(plan *plans.Plan, entries int) {
	if s.HasMachines.Load() && s.Plan.SystemFile != "" && !s.Set[plankey.LibrarySnapshots] {
		plan.LibrarySnapshots = entries
	}
}
