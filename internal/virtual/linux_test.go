//go:build linux

package virtual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// machineFiles returns a directory with the files that package compare of the probe expects.
func machineFiles(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"old", "gone"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// answers returns the lines of the first comparison in the output of the probe.
func answers(t *testing.T, output []byte) []string {
	t.Helper()
	text, _, complete := strings.Cut(string(output), "= end\n")
	if !complete {
		t.Fatalf("the comparison has not ended:\n%s", text[max(0, len(text)-3000):])
	}
	return strings.Split(text, "\n")
}

func answersOfLinux(t *testing.T) []string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "probe")
	if out, err := exec.Command("go", "-C", "testdata/probe", "build", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	command := exec.Command(program, "-then=compare", "-outside="+filepath.Join(machineFiles(t), "owner"))
	command.Dir = t.TempDir()
	command.Env = append(command.Environ(), "GOGC=off") // a finalizer would close a descriptor at any time
	output, _ := command.CombinedOutput()               // answers reports an early end
	return answers(t, output)
}

func answersOfTheSimulation(t *testing.T) []string {
	t.Helper()
	outside := machineFiles(t)
	plan := virtualPlan(t, "testdata/probe/probe.yaml")
	plan.Nodes = 1
	plan.Rate = 10
	plan.TimeLimit = time.Second
	plan.Settings = []string{"then=compare", "outside=" + filepath.Join(outside, "owner")}
	plan.Schedule = filepath.Join(t.TempDir(), "schedule.yaml")
	// With such a step the kernel records how to undo each call.
	steps := []schedule.Step{{At: time.Second / 2, Duration: time.Second / 4, Fault: "power-failure", Target: "n1"}}
	if err := (schedule.Schedule{Steps: steps}).Save(plan.Schedule); err != nil {
		t.Fatal(err)
	}
	judgement, report, err := runInSession(t, plan)
	if err != nil {
		t.Fatal(err)
	}
	if notes := strings.Join(judgement.Notes, "\n"); strings.Contains(notes, "cannot be simulated") {
		t.Errorf("a call was refused: %s", notes)
	}
	entries, _ := os.ReadDir(outside)
	if old, _ := os.ReadFile(filepath.Join(outside, "old")); len(entries) != 2 || string(old) != "old" {
		t.Errorf("the files of this machine were changed: %v, %q", entries, old)
	}
	output, err := os.ReadFile(filepath.Join(report.Dir, "nodes/n1/db.log"))
	if err != nil {
		t.Fatalf("%s: %v", judgement.Headline, err)
	}
	return answers(t, output)
}

func TestTheSimulatedKernelAnswersAsLinuxDoes(t *testing.T) {
	testenv.Nightly(t)
	want := answersOfLinux(t)
	got := answersOfTheSimulation(t)
	differences := 0
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] && differences < 10 {
			differences++
			t.Errorf("line %d, after %q:\nLinux     %s\nsimulated %s", i+1, want[max(0, i-1)], want[i], got[i])
		}
	}
	if !slices.Equal(got, want) || len(want) < 10_000 {
		t.Errorf("Linux has %d answers, and the simulation %d", len(want), len(got))
	}
}
