//go:build linux && amd64

package nightly

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

// nightWithoutPackage runs a night for a system that needs the supervisor.
func (b *buggy) nightWithoutPackage() *results.Night {
	plan := harness.DefaultPlan()
	plan.System = filepath.Join(b.dir, "store.yaml")
	text, err := os.ReadFile(plan.System)
	b.must(err)
	b.must(os.WriteFile(plan.System, []byte(strings.Replace(string(text), "\npackage:", "\n#", 1)), 0o644))
	harness.ResolveSystem(&plan, "")
	matrix := Searches(plan.WithGiven(nil))
	matrix.Budget = cmp.Or(b.budget, time.Hour)
	night, _, err := Run(b.t.Context(), Options{
		Matrix: matrix, Runs: b.runs, Out: &b.out, Checker: "checker", Run: b.run, runSearch: b.search,
		runBisection: b.bisect,
	})
	b.must(err)
	return night
}

func TestOnlyAViolationUnderTheSupervisorChangesTheVerdictOfANight(t *testing.T) {
	for _, c := range []struct {
		what, failsOn string
		want          harness.Status
		realBudget    time.Duration
	}{
		{"both searches run", "", harness.StatusValid, 30 * time.Minute},
		{"the supervisor gives up", "virtual", harness.StatusValid, time.Hour},
		{"real processes cannot run", "local", harness.StatusFailed, 30 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBuggy(t)
			b.changeSearch = func(_ *results.Exploration, order searchOrder) error {
				if order.plan.Cluster == c.failsOn {
					return errors.New("no ptrace")
				}
				return nil
			}
			night := b.nightWithoutPackage()
			real := b.orders[len(b.orders)-1]
			hasNote := strings.Contains(strings.Join(night.Notes, " "), "relies on real processes: no ptrace")
			if night.Status != int(c.want) || real.plan.Cluster != "local" || real.budget != c.realBudget ||
				hasNote != (c.failsOn == "virtual") {
				t.Errorf("%s: status %d, %s for the cluster %s, notes %q", c.what, night.Status, real.budget,
					real.plan.Cluster, night.Notes)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		b := newBuggy(t)
		b.bugs["crash"] = b.commit()
		if night := b.nightWithoutPackage(); !night.Tests[0].Red() || night.Tests[0].Cluster != "virtual" {
			t.Errorf("the first test is %+v", night.Tests[0])
		}
	})
}

func TestAShortNightUsesOnlyRealProcesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBuggy(t)
		b.budget = 5 * time.Minute
		if night := b.nightWithoutPackage(); len(night.Tests) != 1 || night.Tests[0].Cluster != "local" {
			t.Errorf("the tests are %+v", night.Tests)
		}
	})
}

// The supervisor refuses a system with an image when its plan is validated, as it refuses any system on arm64.
func TestANightSaysWhyItHasNoSearchInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBuggy(t)
		if night, _ := b.night("No failure."); len(night.Notes) > 0 {
			t.Errorf("a system that can be simulated has the notes %q", night.Notes)
		}
		file := filepath.Join(b.dir, "store.yaml")
		text, err := os.ReadFile(file)
		b.must(err)
		b.must(os.WriteFile(file, []byte(strings.Replace(string(text), "\npackage:", "\nimage: a:1\n#", 1)), 0o644))
		_, dir := b.night("No failure.")
		b.wantInFiles(dir, []string{pageFile, "summary.md"}, "store could not be tested in virtual time")
	})
}
