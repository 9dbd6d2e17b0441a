package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/reports"
)

func TestAnOldSearchKeepsItsValuesAndItsFailures(t *testing.T) {
	eachSample(t, "search*.zip", func(t *testing.T, name string) {
		runs := unpack(t, name)
		records, _ := filepath.Glob(filepath.Join(runs, "explore", "*", rundir.SearchRecord))
		if len(records) != 1 {
			t.Fatalf("the sample has the searches %q", records)
		}
		search, err := publish.LoadSearch(filepath.Dir(records[0]))
		must(t, err)
		saved, err := json.Marshal(search)
		must(t, err)
		keeps(t, read(t, records[0]), string(saved))
		failure := search.Failures[0]
		var page strings.Builder
		must(t, reports.WriteHTML(&page, search))
		if !strings.Contains(page.String(), failure.Title) {
			t.Errorf("the page lacks %q", failure.Title)
		}
		for _, rule := range search.Rules {
			if !strings.Contains(page.String(), rule.Name) {
				t.Errorf("the page lacks the rule %s", rule.Name)
			}
		}
		run := filepath.Join(runs, strings.TrimPrefix(filepath.Dir(failure.Report), "search/"))
		judgement, _, err := harness.Judge(t.Context(), harness.Directory(run))
		must(t, err)
		if judgement.Status != harness.StatusInvalid {
			t.Errorf("the failure is now %s: %s", judgement.Verdict, judgement.Headline)
		}
	})
}

func TestAnOldRegressionTestStillFindsItsFailure(t *testing.T) {
	testenv.Long(t)
	eachSample(t, "regress*.zip", func(t *testing.T, name string) {
		tests, err := regress.LoadSaved(unpack(t, name), nil)
		if err != nil || len(tests) != 1 {
			t.Fatalf("%d tests: %v", len(tests), err)
		}
		path := filepath.Join(t.TempDir(), "plan.yaml")
		must(t, harness.SavePlan(&tests[0].Plan, path))
		if out, status := runPlan(t, t.TempDir(), path); status != 1 || !strings.Contains(out, "Line forbidden") {
			t.Errorf("exit status %d\n%s", status, out)
		}
	})
}

// The plan names the faults of maintenance, which the reference node does not have.
func TestAnOldPlanRunsWithoutItsImpossibleFault(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	dir := t.TempDir()
	out, status := runPlan(t, dir, filepath.Join(root, "ci", "compat", samples, "6ffca770", "plan-saved.yaml"))
	if status != 0 || !strings.Contains(out, "not supported on this cluster: maintain") {
		t.Fatalf("exit status %d\n%s", status, out)
	}
	keeps(t, "optional-faults: [kill, maintenance]", read(t, filepath.Join(dir, "runs", "latest", "plan.yaml")))
}

func runPlan(t *testing.T, dir, plan string) (output string, status int) {
	t.Helper()
	return executeIn(t, dir, []string{"PATH=" + os.Getenv("PATH")}, "checker", "run", "--config", plan, "--recovery-limit=1m")
}
