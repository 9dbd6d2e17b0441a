package nightly

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

// program writes a shell script in the place of the checker.
func program(t *testing.T, script string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "checker")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700); err != nil { // a program
		t.Fatal(err)
	}
	return path
}

func planIn(runs string) harness.Plan {
	plan := harness.DefaultPlan()
	plan.Runs, plan.Name, plan.Seed = runs, "some-test", 7
	return plan
}

func TestARunWithoutAVerdictIsAFailureWithItsOutput(t *testing.T) {
	_, err := Process(program(t, "echo panic: out of memory >&2; exit 2"))(t.Context(), planIn(t.TempDir()), func() string { return "x" })
	if err == nil || !strings.Contains(err.Error(), "exit status 2") || !strings.Contains(err.Error(), "panic: out of memory") {
		t.Error(err)
	}
}

func TestARunIgnoresTheEnvironmentOfTheNightlyRun(t *testing.T) {
	t.Setenv("CAPSIZE_TIME_LIMIT", "1h")
	t.Setenv("GITHUB_STEP_SUMMARY", "/somewhere")
	runs := filepath.Join(t.TempDir(), "odd [1]*") // which is no pattern
	run, err := Process(program(t, `
test "$1 $2" = "run --config" || exit 64
test -z "$CAPSIZE_TIME_LIMIT$GITHUB_STEP_SUMMARY" || exit 65
grep -q '^seed: 7$' "$3" || exit 66
dir='`+runs+`/some-test/1'
mkdir -p "$dir"
echo '{"id": "x", "seed": 7, "started": "2999-01-01T00:00:00Z", "verdict": "valid"}' >"$dir/digest.json"
`))(t.Context(), planIn(runs), func() string { return "x" })
	if err != nil || run.Path != "some-test/1" || run.ID != "x" || run.Verdict != "valid" {
		t.Errorf("%+v, %v", run, err)
	}
}

func TestTestsThatShareResourcesDoNotRunConcurrently(t *testing.T) {
	for cluster, port := range map[string]int{"ssh": 0, "local": 20000} {
		plan := harness.DefaultPlan()
		plan.Cluster, plan.BasePort = cluster, port
		if n, why := parallelism([]Test{{}, {Plan: plan}}); n != 1 || !strings.Contains(why, "share") {
			t.Errorf("%s, port %d: %d at a time: %s", cluster, port, n, why)
		}
	}
	if n, why := parallelism([]Test{{}}); n < 1 || why == "" {
		t.Errorf("%d at a time: %s", n, why)
	}
}

// Healing may restart each node twice, and each restart may take the limit.
func TestARunMayTakeAsLongAsItsNodesToRestart(t *testing.T) {
	plan := planIn("")
	before := endLimit(plan)
	plan.ReadyLimit += time.Hour
	if more := endLimit(plan) - before; more < time.Duration(2*plan.Nodes)*time.Hour {
		t.Errorf("%s more for an hour more per start", more)
	}
}

func TestANightTakesOnlyTheRunWithItsOwnID(t *testing.T) {
	runs := t.TempDir()
	checker := program(t, `
for run in "1 other invalid" "2 $_CAPSIZE_RUN_ID valid"; do
	set -- $run
	dir='`+runs+`/some-test/'$1
	mkdir -p "$dir"
	printf '{"id": "%s", "seed": 7, "started": "2999-01-01T00:00:00Z", "verdict": "%s"}' $2 $3 >"$dir/digest.json"
done`)
	j := &job{Run: Process(checker), Runs: runs, dir: t.TempDir(), record: new(results.Night)}
	if run := j.runPlan(t.Context(), planIn(runs)); run.Path != "some-test/2" || run.Verdict != "valid" {
		t.Errorf("the night has taken %+v", run)
	}
}
