//go:build linux

package virtual_test

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// withFailovers runs a service of docs/models.md while its leader is cut off several times, the first time at once.
func withFailovers(t *testing.T, system, bug string) harness.RunResult {
	t.Helper()
	plan := virtualPlan(t, system)
	plan.Seed = 1
	plan.Nodes = 3
	plan.Rate = 200
	plan.Concurrency = 15
	plan.OpTimeout = 300 * time.Millisecond
	plan.TimeLimit = 16 * time.Second
	plan.NodeEnv = []string{"BUG=" + bug}
	harness.KeepSystemFile(&plan)
	plan.Workload = plan.DefaultWorkload()
	var faults schedule.Schedule
	for at := time.Millisecond; at < plan.TimeLimit-2*time.Second; at += 2 * time.Second {
		faults.Steps = append(faults.Steps, schedule.Step{
			At: at, Duration: time.Second, Fault: "partition", Target: schedule.Leader,
			Params: map[string]string{"kind": "isolate"},
		})
	}
	options := harness.RunOptions{Session: session, Out: io.Discard, Faults: &faults, OmitReports: true}
	result, err := options.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestTheModelsOfTheExamplesFindTheirBugsAndNothingElse(t *testing.T) {
	testenv.Slow(t)
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../docs/examples/application")); err != nil {
		t.Fatal(err)
	}
	// A model that is wrong about the timeout fails only after a while, so the control has to reveal that.
	queue, err := os.ReadFile(filepath.Join(dir, "queue.star"))
	if err != nil {
		t.Fatal(err)
	}
	setTimeout := func(seconds string) {
		text := strings.Replace(string(queue), "HIDDEN = 2", "HIDDEN = "+seconds, 1)
		if err := os.WriteFile(filepath.Join(dir, "queue.star"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	setTimeout("4")
	j := withFailovers(t, filepath.Join(dir, "queue.yaml"), "none").Judgement
	if j.Status != harness.StatusUnknown || !strings.Contains(j.Mistake, "in a second run") {
		t.Errorf("a wrong model: %s: %s", j.Status, j.Headline)
	}
	setTimeout("2")

	for service, reasons := range map[string]map[string]string{
		"queue": {
			"early-ack": "was acknowledged", "early-redelivery": "still be hidden", "no-redelivery": "should be visible",
		},
		"lease": {"short-lease": "lock", "endless-lease": "lock", "old-token": "not greater"},
		"sessions": {
			"forgotten-sequence": "first answer", "forgotten-answer": "first answer", "revived-session": "is closed",
		},
	} {
		system := filepath.Join(dir, service+".yaml")
		if j := withFailovers(t, system, "none").Judgement; j.Status != harness.StatusValid {
			t.Errorf("the correct %s: %s: %s", service, j.Status, j.Headline)
		}
		for bug, reason := range reasons {
			j := withFailovers(t, system, bug).Judgement
			if j.Status != harness.StatusInvalid || !strings.Contains(j.Headline, reason) {
				t.Errorf("%s: %s: %s", bug, j.Status, j.Headline)
			}
		}
	}
}

func TestASecondRunFindsTheLineOfAnEarlyAcknowledgement(t *testing.T) {
	testenv.Slow(t)
	const source = "../../docs/examples/application/"
	failed := withFailovers(t, source+"queue.yaml", "early-ack").Report
	if isFound, err := (harness.Runner{Session: session}).Locate(t.Context(), &failed.Run); !isFound || err != nil {
		t.Fatalf("nothing was found for the cause %q: %v", failed.Cause().Text, err)
	}
	_, report, err := harness.Redraw(harness.Directory(failed.Dir))
	if err != nil {
		t.Fatal(err)
	}
	isFaulty := func(f calls.Frame) bool {
		return f.Function == "main.serve" && f.Source == `reply(w, map[string]any{"result": true})`
	}
	if m := report.Moments[0]; m.Kind != calls.Acknowledgement || !slices.ContainsFunc(m.Frames, isFaulty) {
		t.Errorf("the moments are %+v", report.Moments)
	}

	// Without the bug, the second run has another history, so it must name nothing.
	plan, err := os.ReadFile(filepath.Join(failed.Dir, "plan.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	fixed := strings.Replace(string(plan), "early-ack", "old-token", 1)
	if err := os.WriteFile(filepath.Join(failed.Dir, "plan.yaml"), []byte(fixed), 0o644); err != nil {
		t.Fatal(err)
	}
	if isFound, err := (harness.Runner{Session: session}).Locate(t.Context(), &failed.Run); isFound || err != nil {
		t.Errorf("another history has given a line: %v", err)
	}
}
