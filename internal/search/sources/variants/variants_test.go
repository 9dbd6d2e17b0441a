package variants

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestEveryThirdVariantKeepsTheSeedAndOnlyTheFirstSimulationOutlastsTheBudget(t *testing.T) {
	for _, cluster := range []string{"local", "virtual"} {
		of := subjecttest.Calibrated(harness.DefaultPlan(), true)
		of.Timing = subject.TimingOf(cluster)
		s, err := New(of)
		if err != nil {
			t.Fatal(err)
		}
		s.original.Faults.Steps = []schedule.Step{{At: time.Second, Duration: time.Second, Fault: "pause", Target: "n1"}}
		for n := 1; n <= 2*SimilarShare; n++ {
			next, err := s.Next()
			if err != nil {
				t.Fatal(err)
			}
			if got, want := next.Plan.Seed == of.Plan.Seed, n%SimilarShare == 0; got != want {
				t.Errorf("%s: variant %d keeps the seed: %t, want %t", cluster, n, got, want)
			}
			if want := n == 1 && cluster == "virtual"; next.OutlastsBudget != want {
				t.Errorf("%s: variant %d outlasts the budget: %t, want %t", cluster, n, next.OutlastsBudget, want)
			}
		}
	}
}

func TestAMissingScheduleIsAnError(t *testing.T) {
	plan := harness.DefaultPlan()
	plan.Schedule = filepath.Join(t.TempDir(), "missing.yaml")
	if _, err := New(subjecttest.Calibrated(plan, true)); err == nil {
		t.Error("got no error, want one for the missing file")
	}
}
