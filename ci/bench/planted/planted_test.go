package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestEveryPlantedBugAppliesAndCompiles(t *testing.T) {
	testenv.Nightly(t)
	files := []string{
		"development.yaml", "set-aside.yaml", "rare.yaml", "public.yaml", "public-set-aside.yaml", "fixed.yaml",
		"nights.yaml",
	}
	for _, file := range files {
		bugs, err := readBugs(file)
		if err != nil || len(bugs) == 0 {
			t.Fatalf("%s has no bugs: %v", file, err)
		}
		for name, b := range bugs {
			dir := filepath.Join(t.TempDir(), "raft")
			if err := b.plant(t.Context(), dir); err != nil {
				t.Fatalf("plant %s: %v", name, err)
			}
			output, err := exec.CommandContext(t.Context(), "go", "-C", dir, "build", "-trimpath", ".").CombinedOutput()
			if err != nil {
				t.Errorf("build %s: %v: %s", name, err, output)
			}
		}
	}
}

func TestAFindingCountsOnlyIfTheReleaseHasNoViolation(t *testing.T) {
	const script = `#!/bin/sh
case "$*" in *"--seed 7 --system-version v3.7.0 "*) %s;; esac
echo 'seed: 7' > plan.yaml
echo '{"tests": 5, "status": 1, "spent": 9000000000,
  "failures": [{"after": 4000000000, "first": "%s/report.html", "report": "runs/a/report.html"}]}'
exit 1
`
	const failed = -1
	for onRelease, want := range map[string]int{
		`echo '{"status": 0}'; exit 0`: 1,
		`echo '{"status": 1}'; exit 1`: 0,
		`echo '{"status": 3}'; exit 3`: failed,
		"exit 2":                       failed,
	} {
		dir := t.TempDir()
		s := search{checker: filepath.Join(dir, "checker"), system: "etcd-raft", seed: 1, workingCopy: dir, dir: dir}
		if err := os.WriteFile(s.checker, fmt.Appendf(nil, script, onRelease, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		got, err := s.measure(t.Context())
		if (err != nil) != (want == failed) || err == nil && len(got.Failures) != want {
			t.Errorf("%s: got %v and the error %v, want %d failures", onRelease, got, err, want)
		}
	}
}

func TestABisectionIsRightOnlyWithTheGuiltyCommit(t *testing.T) {
	with := []bisect.Commit{{Hash: "guilty"}}
	without := []bisect.Commit{{Hash: "other"}}
	for want, result := range map[string]bisect.Result{
		rightCommit:    {Outcome: bisect.Found, Commits: with},
		innocentCommit: {Outcome: bisect.Found, Commits: without},
		rightRange:     {Outcome: bisect.Range, Commits: with},
		wrongRange:     {Outcome: bisect.Range, Commits: without},
		takenForOlder:  {Outcome: bisect.Older},
		notReproduced:  {Outcome: bisect.NotReproduced},
	} {
		if got := gradeOf(result, "guilty"); got != want {
			t.Errorf("%+v is graded %q, want %q", result, got, want)
		}
	}
}

func TestTheLastRowComparesOnlyTheBugsThatEveryCheckerHasFound(t *testing.T) {
	after := func(seconds time.Duration) *results.Exploration {
		return &results.Exploration{Failures: []results.Failure{{After: seconds * time.Second}}}
	}
	times := make(findings)
	times.add("both", 0, after(2))
	times.add("both", 0, after(8))
	times.add("both", 1, after(1))
	times.add("one", 0, after(50))
	times.add("one", 1, new(results.Exploration))
	const want = "bug checker1 checker2 both 4.0 s (2 of 2) 1.0 s (1 of 2) one 50.0 s (1 of 2) not found " +
		"found by all 4.0 s (1 of 2) 1.0 s (1 of 2)"
	if got := words.OneLine(times.table(2, 2)); got != want {
		t.Errorf("the table is %q, want %q", got, want)
	}
}
