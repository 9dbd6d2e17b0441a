// Package variants is the source of the tests that differ from a given one only in their seeds and in the times of
// their faults. It needs no calibration, because that test has all its values.
package variants

import (
	"github.com/capsize-raft/capsize/internal/search/nearby"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// SimilarShare says that one in this many variants keeps the seed of the plan.
const SimilarShare = 3

// Source varies the plan of a search.
type Source struct {
	subject  *subject.Subject
	original trial.Test
	// begun counts the variants that Next has returned.
	begun int
}

// New returns the source of a search. It fails if the schedule of the plan cannot be read.
func New(s *subject.Subject) (*Source, error) {
	original := trial.Test{Plan: s.Plan}
	if s.Plan.Schedule != "" {
		faults, err := schedule.Load(s.Plan.Schedule)
		if err != nil {
			return nil, err
		}
		original.Faults = faults
	}
	return &Source{subject: s, original: original}, nil
}

// Next returns the next variant.
func (s *Source) Next() (*trial.Test, error) {
	s.begun++
	next := Of(s.subject, s.original, s.begun%SimilarShare == 0)
	// The first simulation may finish after the budget, because an interrupted one has no result and a search needs one.
	next.OutlastsBudget = s.begun == 1 && !s.subject.Timing.WallClock
	return &next, nil
}

// Observe counts every test, because each variant is made from the original.
func (s *Source) Observe(*trial.Outcome) sources.Use { return sources.Count }

// Of returns the next variant of a test. With keepsSeed, the variant has the seed of the original, and only slightly
// different times, provided that the original has faults. If the variant would be an invalid plan, Of returns the
// original with new seeds.
func Of(s *subject.Subject, original trial.Test, keepsSeed bool) trial.Test {
	seed := s.NextSeed()
	reseeded := trial.Test{Plan: original.Plan, Faults: original.Faults, Role: trial.Drawn}
	reseeded.Plan.Seed = seed
	reseeded.Faults.Seed = seed
	base := nearby.Test{Faults: original.Faults, TimeLimit: original.Plan.TimeLimit}
	variant := base.Variant(seed)
	next := reseeded
	if keepsSeed && original.Faults.HasFaults() {
		variant = base.Similar(seed)
		// The seed of the plan no longer tells the variants apart, so the new seed becomes the number of the test.
		next.Number = seed
		next.Plan.Seed = original.Plan.Seed
	}
	next.Faults = variant.Faults
	next.Plan.TimeLimit = variant.TimeLimit
	if next.Options().Validate(next.Plan) != nil {
		return reseeded
	}
	return next
}
