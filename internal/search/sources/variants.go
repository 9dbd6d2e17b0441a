package sources

// This file has the source of the tests that differ from a given one only in their seeds and in the times of
// their faults. It needs no calibration, because that test has all its values.

import (
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// SimilarOneIn says that one in this many variants keeps the seed of the plan, and changes the times only slightly.
// Such a variant suits a rare bug that needs the choices of that seed. A smaller value leaves fewer tests for other
// seeds, and a larger one makes such a bug slower to find again.
const SimilarOneIn = 3

// Variants varies the plan of a search.
type Variants struct {
	// NewSeedsOnly leaves out the variants that keep the seed of the plan.
	NewSeedsOnly bool
	// BeginsUnchanged makes the test of the plan itself the first variant.
	BeginsUnchanged bool
	// TestsStart makes a cluster that does not start a violation.
	TestsStart bool

	subject  *subject.Subject
	original trial.Test
	// begun counts the variants that Next has returned.
	begun int
}

// NewVariants returns the source of a search. It fails if the schedule of the plan cannot be read.
func NewVariants(s *subject.Subject) (*Variants, error) {
	original := trial.Test{Plan: s.Plan}
	if s.Plan.Schedule != "" {
		faults, err := schedule.Load(s.Plan.Schedule)
		if err != nil {
			return nil, err
		}
		original.Faults = faults
	}
	return &Variants{subject: s, original: original}, nil
}

// Offers implements [Source].
func (s *Variants) Offers() []Offer { return Only(s.Next) }

// Next returns the next variant.
func (s *Variants) Next() (*trial.Test, error) {
	s.begun++
	keepsSeed := !s.NewSeedsOnly && s.begun%SimilarOneIn == 0
	next := VariantOf(s.subject.Runner, s.original, s.subject.NextSeed(), keepsSeed)
	// The first simulation may finish after the budget, because an interrupted one has no result and a search needs one.
	next.OutlastsBudget = s.begun == 1 && !s.subject.Timing.WallClock
	if s.BeginsUnchanged && s.begun == 1 {
		next = trial.Test{Plan: s.original.Plan, Faults: s.original.Faults, OutlastsBudget: true}
	}
	if s.TestsStart {
		next.Role = trial.StartTest
	}
	return &next, nil
}

// Observe counts every test, and learns nothing from it, because each variant is made from the original.
func (s *Variants) Observe(*trial.Outcome) Use { return Count }

// VariantOf returns the variant of a test that a seed selects. With keepsSeed, the variant has the seed of the
// original, and only slightly different times, provided that the original has faults. If the variant would be an
// invalid plan, VariantOf returns the original with new seeds.
func VariantOf(runner trial.Runner, original trial.Test, seed uint64, keepsSeed bool) trial.Test {
	fallback := trial.Test{Plan: original.Plan, Faults: original.Faults, Role: trial.Drawn}
	fallback.Plan.Seed = seed
	fallback.Faults.Seed = seed

	variant := fallback
	originalTimes := nearbyTest{Faults: original.Faults, TimeLimit: original.Plan.TimeLimit}
	var newTimes nearbyTest
	if keepsSeed && original.Faults.HasFaults() {
		newTimes = originalTimes.Similar(seed)
		// The seed of the plan no longer tells the variants apart, so the new seed becomes the number of the test.
		variant.Number = seed
		variant.Plan.Seed = original.Plan.Seed
	} else {
		newTimes = originalTimes.Variant(seed)
	}
	variant.Faults = newTimes.Faults
	variant.Plan.TimeLimit = newTimes.TimeLimit
	if runner.Validate(variant) != nil {
		return fallback
	}
	return variant
}
