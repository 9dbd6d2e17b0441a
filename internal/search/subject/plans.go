package subject

import (
	"math"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// CalibrationNodes is the size of the smallest cluster that can lose a node.
	CalibrationNodes = 3
	// calibrationClients gives each of these nodes three clients.
	calibrationClients = 9
	// MinQuietRate is the lowest rate of a test in real time that leaves the processors to the faults of other tests.
	MinQuietRate = 40
)

// BasicEvery says that one in this many drawn tests is a basic one, beginning with the first. See [Subject.Basic].
const BasicEvery = 8

// CalibrationPlan returns a short run without faults, as fast as the system can unless the user has set a rate.
func (s *Subject) CalibrationPlan() harness.Plan {
	plan := s.Plan
	plan.Nemesis = []string{"none"}
	plan.Schedule = ""
	plan.UpgradeTo = ""
	plan.TimeLimit = 1500 * time.Millisecond
	plan.Load = harness.DefaultPlan().Load
	plan.Idle = 0
	plan.Preload = 0
	plan.MinOK = 1
	if !s.Set[plankey.Rate] {
		plan.Rate = s.Timing.calibrationRate
	}
	if !s.Set[plankey.Concurrency] {
		plan.Concurrency = calibrationClients
	}
	small := plan
	small.Nodes = CalibrationNodes
	// Take the smallest size that can lose a node, or else the largest.
	for _, size := range s.System.Sizes {
		small.Nodes = size
		if size >= CalibrationNodes {
			break
		}
	}
	if !s.Set[plankey.Nodes] && plan.Cluster != "ssh" && small.Validate() == nil {
		return small
	}
	return plan
}

// Basic returns the test that checker run performs without flags, at the pace of the system. Most bugs need no more
// than that, and a short search has too few tests to leave it to chance whether one of them isolates a leader that has
// clients.
func (s *Subject) Basic(seed uint64, rate float64, length time.Duration) (harness.Plan, schedule.Schedule) {
	election := s.System.ElectionOf(seed).Round(time.Millisecond)
	plan := s.Plan
	plan.NemesisInterval = 3 * election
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
		// Clients must not wait for a deposed leader until it has noticed.
		plan.OpTimeout = min(max(election/4, 10*s.System.Latency), plan.OpTimeout).Round(time.Millisecond)
	}
	fixed := s.Set.With(plankey.All...)
	fixed[plankey.MinOK] = s.Set[plankey.MinOK]
	return plan.Draw(seed, s.System, fixed.HasNamed)
}

// LowerSnapshots sets --library-snapshots for a user's program whose Raft library has hooks for it. The built-in nodes
// have settings of their own instead.
func (s *Subject) LowerSnapshots(plan *harness.Plan, entries int) {
	if s.HasMachines.Load() && s.Plan.SystemFile != "" && !s.Set[plankey.LibrarySnapshots] {
		plan.LibrarySnapshots = entries
	}
}

// WithNodes returns the plan of the calibration for a number of nodes.
func (s *Subject) WithNodes(nodes int) *harness.Plan {
	plan := s.CalibrationPlan()
	plan.Nodes = nodes
	return &plan
}
