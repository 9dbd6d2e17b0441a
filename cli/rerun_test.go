package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestOnlyTheUnchangedTestOfAFailureGetsVariants(t *testing.T) {
	for _, c := range []struct {
		earlier harness.Status
		flags   string
		want    bool
	}{
		{harness.StatusInvalid, "", true},
		{harness.StatusInvalid, "--system-version=. --settings=sync=true --runs=other --json", true},
		{harness.StatusInvalid, "--seed=7", false},
		{harness.StatusInvalid, "--cluster=local", false},
		{harness.StatusValid, "", false},
	} {
		dir := rundir.Directory(t.TempDir())
		cmd := newRun(new(harness.Status))
		err := errors.Join(
			os.WriteFile(dir.Plan(), nil, 0o644),
			rundir.WriteJSON(dir.Verdict(), harness.Judgement{Status: c.earlier, Verdict: c.earlier.String()}),
			cmd.ParseFlags(append(strings.Fields(c.flags), "--config", dir.Plan())),
		)
		again := newRerun(cmd, harness.Plan{})
		if got := again.failed != "" && again.changedKey() == ""; err != nil || got != c.want {
			t.Errorf("%+v: %t, %v", c, got, err)
		}
	}
}

func TestThePlanFromAReportGetsVariantsWithItsOwnSchedule(t *testing.T) {
	for _, c := range []struct {
		plan, schedule string
		want           bool
	}{
		{"seed: 7\r\nsaved: {failed: true}\r\n", "schedule.yaml", true},
		{"# This test has failed. If a repetition passes, variants of it follow.\r\nseed: 7\r\n", "schedule.yaml", true},
		{"seed: 7\nsaved: {failed: true}\n", "other.yaml", false},
		{"seed: 7\n", "schedule.yaml", false},
	} {
		t.Chdir(t.TempDir())
		cmd := newRun(new(harness.Status))
		err := errors.Join(
			os.WriteFile("plan.yaml", []byte(c.plan), 0o644),
			os.WriteFile("schedule.yaml", nil, 0o644),
			os.WriteFile("other.yaml", nil, 0o644),
			cmd.ParseFlags([]string{"--config", "plan.yaml", "--schedule", c.schedule}),
		)
		again := newRerun(cmd, harness.Plan{Schedule: c.schedule})
		if got := again.failed != "" && again.changedKey() == ""; err != nil || got != c.want {
			t.Errorf("%+v: %t, %v", c, got, err)
		}
	}
}

func TestTheVariantsAreThoseOfTheShrunkTestWithTheKeysOfTheFix(t *testing.T) {
	for shrunk, wantNodes := range map[string]int{"": 5, "../removed": 5, "../small": 3} {
		runs := t.TempDir()
		original, small := rundir.Directory(filepath.Join(runs, "original")), rundir.Directory(filepath.Join(runs, "small"))
		facts := rundir.Facts{Shrunk: shrunk}
		cmd := newRun(new(harness.Status))
		err := errors.Join(
			os.Mkdir(string(original), 0o755), os.Mkdir(string(small), 0o755), facts.Save(original),
			os.WriteFile(small.Plan(), []byte("nodes: 3\nsystem-version: v1.0.0\n"), 0o644),
			os.WriteFile(small.Schedule(), []byte("steps: []\n"), 0o644),
			cmd.ParseFlags([]string{"--system-version=."}),
		)
		again := rerun{cmd: cmd, plan: harness.Plan{Nodes: 5, SystemVersion: "."}, failed: original}
		if got, _ := again.smallestPlan(); err != nil || got.Nodes != wantNodes || got.SystemVersion != "." {
			t.Errorf("with the shrunk run %q, the variants have %d nodes and the version %q: %v", shrunk, got.Nodes,
				got.SystemVersion, err)
		}
	}
}
