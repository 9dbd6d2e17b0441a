package sources

// This file has the source of the tests for the promises in the key "survives" of a system file, such as a
// node that starts late or without its data.

import (
	"fmt"

	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// seedOffset keeps the seeds of these tests apart from those of the rules, because a run is named after its seed.
const seedOffset = 1 << 24

// lifecycleElections estimates the duration of these tests, whose faults outlast several elections.
const lifecycleElections = 20

// Lifecycles proposes a test for each kind of promised fault in turn, and then begins another pass through the kinds.
type Lifecycles struct {
	subject *subject.Subject
	// shardTurns counts the turns of this shard, including those whose test the plan or the budget did not allow.
	shardTurns int
}

// NewLifecycles returns the source of a calibrated search.
func NewLifecycles(s *subject.Subject) *Lifecycles { return &Lifecycles{subject: s} }

// Offers returns the test of the next kind, unless the system promises nothing, or the user has chosen the tests.
func (s *Lifecycles) Offers() []Offer {
	kinds := s.subject.System.LifecycleKinds()
	if kinds == 0 || s.subject.Tests > 0 || s.subject.Set.HasAny(plankey.ChoosesFaults) {
		return nil
	}
	offer := Offer{
		Situation: fmt.Sprintf("survives.%d", s.nextTurn()%kinds), Worth: LikelyWorth, Variety: 2,
		Elections: lifecycleElections, IgnoresBudget: true, Make: s.next,
	}
	if s.subject.Plan.SystemFile != "" {
		// The author of a system file has asked for these tests, so they come as early as the rules.
		offer.Worth = LikelyWorth * lifecycleElections / (startElections + roundElections)
	}
	return []Offer{offer}
}

// nextTurn numbers the turns across all shards, from 0, so that no two shards run the same test.
func (s *Lifecycles) nextTurn() int { return s.shardTurns*s.subject.Shards + s.subject.Shard - 1 }

// next returns the test of the next kind, unless the plan or the rest of the budget does not allow it.
func (s *Lifecycles) next() (*trial.Test, error) {
	turn := s.nextTurn()
	s.shardTurns++
	t, fits := s.lifecycleTest(turn)
	if !fits {
		return nil, nil
	}
	return &t, nil
}

// Observe counts every test, because no outcome changes the order of the kinds.
func (s *Lifecycles) Observe(*trial.Outcome) Use { return Count }

// lifecycleTest returns the test of a turn, and whether the plan and the budget allow it.
func (s *Lifecycles) lifecycleTest(turn int) (t trial.Test, fits bool) {
	nodes := s.subject.CalibrationPlan().Nodes
	if nodes < subject.CalibrationNodes {
		// A smaller cluster cannot lose a node.
		return t, false
	}
	seed := s.subject.Plan.Seed + seedOffset + uint64(turn)
	faults, clientTime := s.subject.System.DrawLifecycle(seed, turn, nodes)
	// A low rate leaves processor time to the concurrent tests.
	rate := min(s.subject.System.Throughput, subject.MinQuietRate)
	// The faults of the basic test are dropped, because this test must have no others than its own.
	plan, _ := s.subject.Basic(seed, rate, clientTime)
	timeNeeded := clientTime
	// Every kind has at least one step, and a step during the start is the only one of its schedule.
	first := faults.Steps[0]
	if first.DuringStart {
		// The fault delays the start, so the test takes that much longer than its clients run.
		timeNeeded += first.At + first.Duration
	} else if !s.subject.Set[plankey.RecoveryLimit] {
		// A node that doubles the pauses between its retries may stay silent for as long again as the fault has lasted.
		plan.RecoveryLimit += first.Duration
	}
	if s.subject.System.LifecycleOutlastsServeWithin(turn) && plan.ServeWithin == "" {
		// The default of this limit rises with the recovery limit, and the fault would then be too short to be judged.
		plan.ServeWithin = s.subject.System.ServeWithin.String()
	}
	t = trial.Test{Plan: plan, Faults: faults, Role: trial.Drawn}
	// The budget is in real time, so it cannot be compared with the length of a test in virtual time.
	hasTime := !s.subject.Timing.WallClock || s.subject.Left() > timeNeeded
	return t, hasTime && s.subject.Runner.Validate(t) == nil
}
