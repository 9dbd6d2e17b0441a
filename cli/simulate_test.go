package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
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
	if !strings.Contains(text, "\n  cause ") {
		t.Errorf("the violation is not explained:\n%s", text)
	}
	page, err := os.ReadFile(strings.TrimSpace(text[strings.LastIndex(text, "page: ")+len("page: "):]))
	for _, want := range []string{`/report.html">`, "distinct states", `<th scope="row">local-reads</th>`, "not among the faults"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %s: %v", want, err)
		}
	}
	if status, text := simulate(strings.Fields(repeat[1])...); status != harness.StatusInvalid {
		t.Errorf("simulate %s: %s: %s", repeat[1], status, text)
	}
	runs := t.TempDir()
	status, text = simulate(append(strings.Fields(repeat[1]), "--json", "--runs", runs)...)
	if pages, _ := filepath.Glob(filepath.Join(runs, "explore", "2*", "index.html")); len(pages) != 1 {
		t.Errorf("simulate --json has the pages %q", pages)
	}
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

func TestAPlanOfAnotherVersionRunsWithAWarning(t *testing.T) {
	t.Chdir(t.TempDir())
	simulate := func(args ...string) (warning string) {
		var complaints bytes.Buffer
		root := newRoot(new(harness.Status))
		root.SetOut(io.Discard)
		root.SetErr(&complaints)
		root.SetArgs(append([]string{"simulate"}, args...))
		if err := root.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(`warning: .*`).FindString(complaints.String())
	}
	simulate("--seed", "1", "--time-limit", "1s", "--rate", "30", "--nodes", "1", "--nemesis", "none")
	saved, err := os.ReadFile("runs/latest/plan.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ old, new, want string }{
		{`^$`, "", ""},
		{`(?m)^#.*`, "", ""}, // a person has written it
		{`version: .*\nname`, "version: v0.0.1\r\nname", "from Capsize v0.0.1 and not"},
		{`# capsize-version.*`, "", "from an earlier version"},
	} {
		changed := regexp.MustCompile(c.old).ReplaceAll(saved, []byte(c.new))
		if err := os.WriteFile("plan.yaml", changed, 0o644); err != nil {
			t.Fatal(err)
		}
		got := simulate("--config", "plan.yaml")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.old, got, c.want)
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
