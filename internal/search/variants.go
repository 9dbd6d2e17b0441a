package search

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/search/nearby"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// searchVariants runs variants of the plan until the budget is used up. It needs no calibration, because the plan has
// all its values.
func (s *search) searchVariants(ctx, budget context.Context, expire func()) (err error) {
	original := test{plan: s.Plan}
	if s.Plan.Schedule != "" {
		original.faults, err = schedule.Load(s.Plan.Schedule)
		if err != nil {
			return err
		}
	}
	defer time.AfterFunc(s.left(), expire).Stop()
	for begun := 0; (s.Tests == 0 || begun < s.Tests) && s.testers.await(budget); begun++ {
		next := s.variantOf(original, (begun+1)%similarShare == 0)
		limit := budget
		if begun == 0 && !s.timing.wallClock {
			// An interrupted simulation has no result, and a search needs one.
			limit = ctx
		}
		s.start(func() error { return s.runAndRecord(limit, next, s.record) })
	}
	return s.testers.group.Wait()
}

// One variant in similarShare keeps the seed of the plan.
const similarShare = 3

// variantOf returns the next variant. If the plan does not allow that one, it has only other seeds.
func (s *search) variantOf(original test, keepsSeed bool) test {
	s.mu.Lock()
	defer s.mu.Unlock()
	reseeded := test{plan: original.plan, faults: original.faults, role: drawn}
	reseeded.plan.Seed = s.nextSeed()
	reseeded.faults.Seed = reseeded.plan.Seed
	varied := nearby.Test{Faults: original.faults, TimeLimit: original.plan.TimeLimit}
	variant := varied.Variant(reseeded.plan.Seed)
	next := reseeded
	if keepsSeed && original.faults.HasFaults() {
		variant = varied.Similar(reseeded.plan.Seed)
		next.number = reseeded.plan.Seed
		next.plan.Seed = original.plan.Seed
	}
	next.faults = variant.Faults
	next.plan.TimeLimit = variant.TimeLimit
	if next.options().Validate(next.plan) != nil {
		return reseeded
	}
	return next
}
