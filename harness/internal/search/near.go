package search

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/search/nearby"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// searchNear runs variants of the plan until the budget is used up. It needs no calibration, because the plan has all
// its values.
func (s *search) searchNear(budget context.Context, expire func()) (err error) {
	original := nearby.Test{TimeLimit: s.Plan.TimeLimit}
	if s.Plan.Schedule != "" {
		original.Faults, err = schedule.Load(s.Plan.Schedule)
		if err != nil {
			return err
		}
	}
	defer time.AfterFunc(s.left(), expire).Stop()
	for begun := 0; (s.Tests == 0 || begun < s.Tests) && s.testers.await(budget); begun++ {
		next := s.variantOf(original)
		s.start(func() error {
			o, err := s.runWithRetry(budget, next)
			if err == nil {
				s.record(o)
			}
			return err
		})
	}
	return s.testers.group.Wait()
}

// One variant in similarShare keeps the seed of the plan.
const similarShare = 3

// variantOf returns the next variant. If the plan does not allow that one, it has only other seeds.
func (s *search) variantOf(original nearby.Test) test {
	s.mu.Lock()
	defer s.mu.Unlock()
	reseeded := test{plan: s.Plan, faults: original.Faults, role: drawn}
	reseeded.plan.Seed = s.nextSeed()
	reseeded.faults.Seed = reseeded.plan.Seed
	variant := original.Variant(reseeded.plan.Seed)
	next := reseeded
	if s.next%similarShare == 0 && original.Faults.HasFaults() {
		variant = original.Similar(reseeded.plan.Seed)
		next.number = reseeded.plan.Seed
		next.plan.Seed = s.Plan.Seed
	}
	next.faults = variant.Faults
	next.plan.TimeLimit = variant.TimeLimit
	if next.options().Validate(next.plan) != nil {
		return reseeded
	}
	return next
}
