package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestASweepPrintsTheCommandThatRepeatsAFinding(t *testing.T) {
	testenv.Slow(t)
	simulate := func(args ...string) (harness.Status, string) {
		var out bytes.Buffer
		status := harness.StatusValid
		root := newRoot(&status)
		root.SetOut(&out)
		root.SetArgs(append([]string{"simulate", "--runs", t.TempDir()}, args...))
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		return status, out.String()
	}
	status, text := simulate("--seeds", "3", "--seed", "1", "--time-limit", "10s", "--nemesis", "partition,kill",
		"--workload", "local-reads")
	repeat := regexp.MustCompile(`repeat: \S+ simulate (.*)`).FindStringSubmatch(text)
	if status != harness.StatusInvalid || repeat == nil {
		t.Fatalf("%s: %s", status, text)
	}
	if status, text := simulate(strings.Fields(repeat[1])...); status != harness.StatusInvalid {
		t.Errorf("simulate %s: %s: %s", repeat[1], status, text)
	}
	status, text = simulate(append(strings.Fields(repeat[1]), "--json")...)
	var result harness.SweepResult
	if err := json.Unmarshal([]byte(text), &result); err != nil || status != harness.StatusInvalid ||
		result.Judged[status] != 1 || len(result.Findings) != 1 || result.Findings[0].Checker == "" {
		t.Errorf("simulate --json: %s: %v: %s", status, err, text)
	}
}

func TestASweepNeedsASeed(t *testing.T) {
	status := harness.StatusValid
	root := newRoot(&status)
	root.SetArgs([]string{"simulate", "--seeds", "0", "--runs", t.TempDir()})
	if err := root.ExecuteContext(t.Context()); !errors.As(err, new(*harness.UsageError)) {
		t.Errorf("no seeds: %s, %v", status, err)
	}
}

func TestANamedFaultThatCannotBeSimulatedIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("kill.yaml", []byte("steps: [{at: 1s, duration: 1s, fault: kill}]\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]harness.Status{
		"--nemesis=kill,cpu":                   harness.StatusUnknown,
		"--nemesis=kill,cpu --seeds=3":         harness.StatusUnknown,
		"--nemesis=pause --schedule=kill.yaml": harness.StatusUsage,
		"--nemesis=kill --schedule=kill.yaml":  harness.StatusValid,
	} {
		common := []string{"simulate", "--seed=1", "--time-limit=5s", "--nodes=3", "--rate=50", "--workload=register"}
		if got := execute(append(common, strings.Fields(args)...)); got != want {
			t.Errorf("%s: status %s, want %s", args, got, want)
		}
	}
}
