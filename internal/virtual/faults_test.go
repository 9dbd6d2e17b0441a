//go:build linux

package virtual_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheFaultsOfProcessesAndDisksReachTheProgram(t *testing.T) {
	testenv.Nightly(t)
	for _, c := range []struct {
		then, fault string
		params      schedule.Params
		status      harness.Status
		starts      int
		text        string
	}{
		{"", "term", nil, harness.StatusValid, 2, "got the signal terminated"},
		{"deaf", "term", schedule.Params{"patience": "1s"}, harness.StatusUnknown, 2, "did not exit within 1s"},
		{"", "disk", nil, harness.StatusValid, 2, "sync next: input/output error"},
		{"", "disk", schedule.Params{"kind": "full"}, harness.StatusValid, 2, "no space left on device"},
		{"", "disk", schedule.Params{"kind": "slow"}, harness.StatusValid, 1, ""},
		{"", "disk", schedule.Params{"files": "none", "patience": "1s"}, harness.StatusUnknown, 1, "no operation was affected"},
		{"", "kill-at", nil, harness.StatusValid, 2, ""},
		{"", "kill-at", schedule.Params{"fsyncs": "1000000", "patience": "1s"}, harness.StatusUnknown, 1, "not make that call"},
		{"", "cpu", nil, harness.StatusValid, 1, ""},
		{"", "amnesia", nil, harness.StatusUnknown, 2, "remembers its votes"},
		{"", "file", schedule.Params{"kind": "swap"}, harness.StatusUnknown, 2, "what was made durable stays durable"},
	} {
		step := schedule.Step{At: time.Second, Duration: time.Second, Fault: c.fault, Target: "n1", Params: c.params}
		status, text := probe(t, 1, c.then, step)
		if status != c.status || strings.Count(text, "started n1") != c.starts || !strings.Contains(text, c.text) {
			t.Errorf("%s %v: %s, want %s with %d starts and %q:\n%s", c.fault, c.params, status, c.status, c.starts, c.text, text)
		}
	}
}

func TestALimitedProcessorLetsOneGoroutineOvertakeAnother(t *testing.T) {
	testenv.Nightly(t)
	if status, text := probe(t, 1, "race"); status != harness.StatusValid {
		t.Errorf("without a limit: %s\n%s", status, text)
	}
	var steps []schedule.Step
	for at := time.Duration(0); at < 3*time.Second; at += 10 * time.Millisecond { // each delays other functions
		steps = append(steps, schedule.Step{At: at, Duration: 9 * time.Millisecond, Fault: "cpu", Target: "n1"})
	}
	if status, text := probe(t, 1, "race", steps...); status != harness.StatusInvalid || !strings.Contains(text, "overtaken") {
		t.Errorf("with limits: %s\n%s", status, text)
	}
}

func TestDelayedGoroutinesFallBehindTheOthers(t *testing.T) {
	testenv.Nightly(t)
	if status, text := probe(t, 1, "backlog"); status != harness.StatusValid {
		t.Errorf("without delays: %s\n%s", status, text)
	}
	var steps []schedule.Step
	for at := time.Duration(0); at < 3*time.Second; at += 300 * time.Millisecond { // each chooses a kind
		steps = append(steps, schedule.Step{
			At: at, Duration: 250 * time.Millisecond, Fault: "cpu", Target: "n1", Params: schedule.Params{"delay": "80ms"},
		})
	}
	status, text := probe(t, 1, "backlog", steps...)
	if status != harness.StatusInvalid || !strings.Contains(text, "the queue is full") {
		t.Errorf("with delays: %s\n%s", status, text)
	}
}

func TestAClusterSurvivesHeldMessagesAndNewAddresses(t *testing.T) {
	testenv.Nightly(t)
	text, err := os.ReadFile(example)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.Abs(filepath.Dir(example))
	if err != nil {
		t.Fatal(err)
	}
	plan := virtualPlan(t, filepath.Join(t.TempDir(), "store.yaml"))
	plan.Nodes = 3
	plan.Rate = 50
	plan.TimeLimit = 20 * time.Second
	plan.Schedule = filepath.Join(t.TempDir(), "schedule.yaml")
	steps := []schedule.Step{
		{At: time.Second, Duration: 10 * time.Second, Fault: "hold", Target: schedule.Leader},
		{At: 12 * time.Second, Duration: time.Second, Fault: "readdress", Target: schedule.All},
	}
	if err := (schedule.Schedule{Steps: steps}).Save(plan.Schedule); err != nil {
		t.Fatal(err)
	}
	system := string(text) + "directory: " + dir + "\n"
	for byName, want := range map[string]harness.Status{"true": harness.StatusValid, "false": harness.StatusFailed} {
		if err := os.WriteFile(plan.SystemFile, []byte(system+"peers-by-name: "+byName), 0o644); err != nil {
			t.Fatal(err)
		}
		judgement, report, err := runInSession(t, plan)
		if err != nil || judgement.Status != want {
			t.Fatalf("peers-by-name %s: %+v, %v", byName, judgement, err)
		}
		for _, e := range report.History {
			if e.Fault != nil && e.Fault.ID == 1 && e.Fault.Phase == histories.Healed && e.Time > 10*time.Second {
				t.Errorf("the hold has not ended at an election, but after %s", e.Time)
			}
		}
	}
}
