package search

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestOnlyALongSearchInRealTimeDrawsAPreload(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*search)
		want   harness.Bytes
	}{
		"long":           {func(*search) {}, firstPreload},
		"short":          {func(s *search) { s.Budget = 2 * time.Minute }, 0},
		"virtual":        {func(s *search) { s.timing = virtualTime }, 0},
		"turned off":     {func(s *search) { s.set = s.set.With(plankey.Preload) }, 0},
		"over its share": {func(s *search) { s.preloads.took = time.Hour }, 0},
		"refused": {func(s *search) {
			s.preloads.drawn++
			s.narrowPreload(firstPreload)
		}, firstPreload / 4},
	} {
		s := calibrated(t, harness.DefaultPlan())
		s.system.PreloadEntrySize = 32 << 10
		s.drawnTests = preloadAt - 1
		c.change(s)
		plan := s.drawSeed(s.nextSeed(), 0).plan
		if c.want > 0 && !slices.Contains(plan.ProbeFaults, faultspec.ProbeKill) {
			t.Errorf("%s: nothing restarts all nodes", name)
		}
		if got := plan.Preload; got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestTheChangesOfGroupsAreAdvisedOnlyToASystemThatHasGroups(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	s.system, _ = s.Plan.Space() // the default plan is valid
	s.described.Survey = schedule.Survey{"n1": nil}
	if advice := strings.Join(s.lifecycleAdvice(), " "); !strings.Contains(advice, "`.Group`") || !strings.Contains(advice, "`recreate`") {
		t.Errorf("with groups: %q", advice)
	}
	s.system.MaxGroups = 0
	if advice := s.lifecycleAdvice(); advice != nil {
		t.Errorf("without groups: %q", advice)
	}
}
