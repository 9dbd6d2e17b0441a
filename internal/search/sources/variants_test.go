package sources

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// firstVariants returns the original test and the first variants of a search on the given kind of cluster.
func firstVariants(t *testing.T, cluster string) (original trial.Test, variants []*trial.Test) {
	t.Helper()
	subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
	subj.Timing = subject.TimingOf(cluster)
	s, err := NewVariants(subj)
	if err != nil {
		t.Fatal(err)
	}
	// Only the variants of a test with faults can keep its seed. Any fault would do.
	s.original.Faults.Steps = []schedule.Step{{At: time.Second, Duration: time.Second, Fault: "pause", Target: "n1"}}
	// Two periods show that the pattern repeats.
	for range 2 * SimilarOneIn {
		next, err := s.Next()
		if err != nil {
			t.Fatal(err)
		}
		variants = append(variants, next)
	}
	return s.original, variants
}

func TestVariantsKeepTheSeedAtRegularIntervals(t *testing.T) {
	for _, cluster := range []string{"local", "virtual"} {
		t.Run(cluster, func(t *testing.T) {
			original, variants := firstVariants(t, cluster)
			for i, variant := range variants {
				keepsSeed := variant.Plan.Seed == original.Plan.Seed
				if want := (i+1)%SimilarOneIn == 0; keepsSeed != want {
					t.Errorf("variant %d keeps the seed: %t, want %t", i+1, keepsSeed, want)
				}
			}
		})
	}
}

func TestOnlyTheFirstSimulationOutlastsTheBudget(t *testing.T) {
	for _, cluster := range []string{"local", "virtual"} {
		t.Run(cluster, func(t *testing.T) {
			_, variants := firstVariants(t, cluster)
			for i, variant := range variants {
				if want := i == 0 && cluster == "virtual"; variant.OutlastsBudget != want {
					t.Errorf("variant %d outlasts the budget: %t, want %t", i+1, variant.OutlastsBudget, want)
				}
			}
		})
	}
}

func TestAMissingScheduleIsAnError(t *testing.T) {
	plan := plans.Default()
	plan.Schedule = filepath.Join(t.TempDir(), "missing.yaml")
	if _, err := NewVariants(subjecttest.Calibrated(subjecttest.Runner{}, plan, true /* isDurable */)); err == nil {
		t.Error("got no error, want one for the missing file")
	}
}
