package regress

import (
	"context"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestVariantsPassOnlyIfSomeWereDecidedAndNoneWasLost(t *testing.T) {
	for want, search := range map[harness.Status]*results.Exploration{
		harness.StatusValid:   {Tests: 100, Decided: 30},
		harness.StatusUnknown: {Tests: 100},
		harness.StatusFailed:  {Tests: 100, Decided: 99, Failed: 1},
		harness.StatusInvalid: {Tests: 100, Decided: 1, Failures: []results.Failure{{Tests: 1}}},
	} {
		counted := TallyOf(search, recurrence.Failure{})
		if got := counted.Verdict(); got.Status != want {
			t.Errorf("%+v, want %s", got, want)
		}
	}
}

func TestAResultSaysIfTheTimeWasTooShortForItsVariants(t *testing.T) {
	wanted := VariantsOf(&harness.Plan{Cluster: "virtual"}, -time.Minute) // earlier tests have used all the time
	for tests, want := range map[int]string{recurrence.MaxPasses: "", 40: "; 15s were too short for all 300"} {
		if got := wanted.Shortfall(&results.Exploration{Tests: tests, Spent: 16 * time.Second}); got != want {
			t.Errorf("%d variants: %q, want %q", tests, got, want)
		}
	}
}

func TestASavedTestIsUnknownWhileTheCheckOfItsFailureIsLost(t *testing.T) {
	for kind, want := range map[string]harness.Status{"invariant-I3": harness.StatusUnknown, "": harness.StatusValid} {
		suite := Suite{Corpus: t.TempDir(), Runs: t.TempDir(), Repeat: 2, Out: io.Discard}
		if kind != "" {
			failure := recurrence.Failure{Symptoms: []recurrence.Identity{{Kind: kind}}}
			if err := rundir.WriteJSON(filepath.Join(suite.Corpus, rundir.FailureFile), failure); err != nil {
				t.Fatal(err)
			}
		}
		suite.Checker = func(_ context.Context, plan harness.Plan, command ...string) (harness.Status, error) {
			if command[0] != "explore" {
				return harness.StatusValid, nil
			}
			return harness.StatusValid, publish.Exploration(plan.Runs, &results.Exploration{
				Name: plan.Name, Started: time.Now().Add(time.Second), Tests: 12, Decided: 12, LostChecks: []string{"invariants"},
			})
		}
		got, status := suite.Run(t.Context(), []Saved{{Name: "."}})
		if status != want || got[0].Result != want.String() || got[0].Runs != 2 || got[0].Variants != 12 {
			t.Errorf("%q: got %+v, want %s", kind, got, want)
		}
	}
}

func TestNeitherOtherRunsNorVariantsMakeUpForAnUndecidedRun(t *testing.T) {
	for undecided, want := range map[int]harness.Status{
		0: harness.StatusValid, maxUndecidedRuns - 1: harness.StatusValid, maxUndecidedRuns: harness.StatusUnknown,
	} {
		suite := Suite{Corpus: t.TempDir(), Runs: t.TempDir(), Repeat: 3, Out: io.Discard}
		runs := 0
		suite.Checker = func(_ context.Context, plan harness.Plan, command ...string) (harness.Status, error) {
			if command[0] == "explore" {
				return harness.StatusValid, publish.Exploration(plan.Runs, &results.Exploration{
					Name: plan.Name, Started: time.Now().Add(time.Second), Tests: 300, Decided: 300,
				})
			}
			runs++
			if runs > 2 && runs <= 2+undecided {
				return harness.StatusUnknown, nil
			}
			return harness.StatusValid, nil
		}
		got, status := suite.Run(t.Context(), []Saved{{Name: "."}})
		if status != want || want == harness.StatusValid && runs != suite.Repeat+undecided {
			t.Errorf("with %d undecided runs of %d: got %+v, want %s", undecided, runs, got, want)
		}
	}
}
