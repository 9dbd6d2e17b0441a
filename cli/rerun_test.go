package cli

import (
	"errors"
	"os"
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
