package search

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
)

func TestOnlyPromisedFaultsAreDrawnAndTheOthersAreAdvised(t *testing.T) {
	for promise, want := range map[string]string{
		"": "", traits.LateNode: "late-start", traits.EarlyPartition: "partition", traits.EarlyCrash: "kill kill-at",
		traits.EmptyNode: "amnesia partition",
	} {
		s := calibrated(t, harness.DefaultPlan())
		s.system.Survives = strings.Fields(promise)
		var faults []string
		for range 4 * testsPerLifecycle {
			if next, isDue := s.nextLifecycle(); isDue {
				faults = append(faults, next.faults.Steps[0].Fault)
			}
		}
		slices.Sort(faults)
		if got := strings.Join(slices.Compact(faults), " "); got != want {
			t.Errorf("%q draws %q, want %q", promise, got, want)
		}
		if advice := s.missingPromises(); strings.Contains(advice, traits.LateNode) == (promise == traits.LateNode) {
			t.Errorf("%q: %s", promise, advice)
		}
	}
}

func TestTheShareOfTheRulesGrowsWithTheBudgetWithoutAJump(t *testing.T) {
	s := calibrated(t, harness.DefaultPlan())
	last := 1
	for s.Budget = time.Second; s.Budget <= time.Minute; s.Budget += time.Second {
		share := s.rulesPerDrawnTest()
		if len(s.ownRules()) == 0 || share < last || share > last+1 {
			t.Errorf("%s: %d rules, %d for each drawn test after %d", s.Budget, len(s.ownRules()), share, last)
		}
		last = share
	}
}
