package cli

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestASimulationPrintsTheCommandThatRepeatsAFailure(t *testing.T) {
	testenv.Slow(t)
	runs := t.TempDir()
	found, status := resultOf[results.Exploration](t, "simulate", "--runs", runs, "--seeds", "3", "--seed", "1",
		"--shrink", "0", "--time-limit", "10s", "--nemesis", "partition,kill", "--workload", "local-reads")
	if status != harness.StatusInvalid || len(found.Failures) != 1 {
		t.Fatalf("%s: %s", status, found.Headline)
	}
	_, repeat, _ := strings.Cut(found.Failures[0].Command, " simulate ")
	if status := execute(strings.Fields("simulate " + repeat)); status != harness.StatusInvalid {
		t.Errorf("simulate %s: %s", repeat, status)
	}
}

func TestMistakesWithTheFlagsOfASearchAreWrongUsage(t *testing.T) {
	for _, command := range []string{"simulate", "explore"} {
		for flags, want := range map[string]string{
			"--seeds=0":                         "1 or more",
			"--rule=late-voet":                  "checker rules --list",
			"--rule=late-append --nemesis=kill": "--nemesis has no effect with --rule",
		} {
			root := newRoot(new(harness.Status))
			root.SetArgs(append([]string{command, "--runs", t.TempDir()}, strings.Fields(flags)...))
			err := root.ExecuteContext(t.Context())
			if !errors.As(err, new(*harness.UsageError)) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s %s: got %v, want %q", command, flags, err, want)
			}
		}
	}
}

func TestANamedFaultThatCannotBeSimulatedIsRefused(t *testing.T) {
	testenv.Slow(t)
	t.Chdir(t.TempDir())
	if err := os.WriteFile("kill.yaml", []byte("steps: [{at: 1s, duration: 1s, fault: kill}]\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]harness.Status{
		"--nemesis=kill,freeze":                harness.StatusUnknown,
		"--nemesis=pause --schedule=kill.yaml": harness.StatusUsage,
		"--nemesis=kill --schedule=kill.yaml":  harness.StatusValid,
	} {
		common := []string{"run", "--cluster=virtual", "--seed=1", "--time-limit=5s", "--nodes=3", "--rate=50", "--workload=register"}
		if got := execute(append(common, strings.Fields(args)...)); got != want {
			t.Errorf("%s: status %s, want %s", args, got, want)
		}
	}
}

func TestAPlanOfAnotherVersionRunsWithAWarning(t *testing.T) {
	testenv.Slow(t)
	t.Chdir(t.TempDir())
	simulate := func(args ...string) (warning string) {
		var complaints bytes.Buffer
		root := newRoot(new(harness.Status))
		root.SetOut(io.Discard)
		root.SetErr(&complaints)
		root.SetArgs(args)
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(`warning: .*`).FindString(complaints.String())
	}
	simulate("run", "--cluster", "virtual", "--seed", "1", "--time-limit", "1s", "--rate", "30", "--nodes", "1", "--nemesis", "none")
	saved, err := os.ReadFile("runs/latest/plan.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ old, new, want string }{
		{`^$`, "", ""},
		{`(?s)^#[^\n]*|saved:.*`, "", ""}, // a person has written it
		{`capsize-version: .*\n`, "capsize-version: v0.0.1\r\n", "from Capsize v0.0.1 and not"},
		{`(?s)saved:.*`, "# capsize-version: v0.0.1\r\n", "from Capsize v0.0.1 and not"},
		{`(?s)saved:.*`, "", "from an earlier version"},
		{`cluster: virtual`, "cluster: local", "the history differs"},
	} {
		changed := regexp.MustCompile(c.old).ReplaceAll(saved, []byte(c.new))
		if err := os.WriteFile("plan.yaml", changed, 0o644); err != nil {
			t.Fatal(err)
		}
		got := simulate("simulate", "--config", "plan.yaml")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.old, got, c.want)
		}
	}
}

func TestARunRecordsTheGoOfItsSimulatorAndARerunSaysIfThatDiffers(t *testing.T) {
	testenv.Slow(t)
	t.Chdir(t.TempDir())
	execute(strings.Fields("run --cluster virtual --seed 1 --time-limit 1s --rate 30 --nodes 1 --nemesis none"))
	latest, err := filepath.EvalSymlinks("runs/latest")
	dir := rundir.Directory(latest)
	facts, factsErr := rundir.LoadFacts(dir)
	if err := errors.Join(err, factsErr); err != nil || facts.SimulatorGo() != runtime.Version() {
		t.Fatalf("the run has recorded %q, want %q: %v", facts.SimulatorGo(), runtime.Version(), err)
	}
	for release, isNoted := range map[string]bool{runtime.Version(): false, "go1.27.0": true} {
		facts.Program.Go = release
		var printed bytes.Buffer
		root := newRoot(new(harness.Status))
		root.SetOut(io.Discard)
		root.SetErr(&printed)
		root.SetArgs([]string{"simulate", "--config", dir.Plan()})
		if err := errors.Join(facts.Save(dir), root.ExecuteContext(t.Context())); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(printed.String(), `the earlier one with "`+release) != isNoted {
			t.Errorf("the rerun of a run of %s prints:\n%s", release, &printed)
		}
	}
}

func TestASimulationRefusesTheFlagsOfSSH(t *testing.T) {
	for _, flag := range []string{"--ssh-config", "--ssh-key"} {
		for _, system := range []string{"--seed=1", "--system=etcd"} {
			root := newRoot(new(harness.Status))
			root.SetOut(io.Discard)
			root.SetErr(io.Discard)
			root.SetArgs([]string{"simulate", "--runs", t.TempDir(), system, flag, "file"})
			err := root.ExecuteContext(t.Context())
			if err == nil || !strings.Contains(err.Error(), flag+" has no effect") {
				t.Errorf("%s with %s: got %v, want a refusal", flag, system, err)
			}
		}
	}
}
