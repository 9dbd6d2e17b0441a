//go:build linux

package virtual_test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/commands/conform"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// sealedPlan builds a copy of testdata/sealed, and returns a plan for it. edits are pairs of a text of the system file
// and its replacement.
func sealedPlan(t *testing.T, cluster string, edits ...string) harness.Plan {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/sealed")); err != nil {
		t.Fatal(err)
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-o", "sealed", ".")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	path := filepath.Join(dir, "sealed.yaml")
	if err := os.WriteFile(path, []byte(strings.NewReplacer(edits...).Replace(read(t, path))), 0o600); err != nil {
		t.Fatal(err)
	}
	plan := virtualPlan(t, path)
	harness.ResolveSystem(&plan, "")
	plan.Cluster, plan.Seed, plan.Nodes, plan.Rate, plan.MinOK, plan.TimeLimit = cluster, 1, 1, 30, 1, 5*time.Second
	return plan
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// runSealed runs a plan with a fault of the file, a restart during it, and a graceful stop.
func runSealed(t *testing.T, plan harness.Plan, more ...schedule.Step) (*harness.Judgement, harness.Directory) {
	t.Helper()
	const s = time.Second
	faults := &schedule.Schedule{Steps: append([]schedule.Step{
		{At: s / 2, Duration: s, Fault: "custom", Target: "n1"},
		{At: s, Duration: s, Fault: "kill", Target: "n1", Lane: 1},
		{At: 3 * s, Duration: s / 10, Fault: "term", Target: "n1", AfterRecovery: true},
	}, more...)}
	result, err := harness.RunOptions{Session: session, Faults: faults, OmitReports: true}.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	dir := harness.Directory(result.Report.Dir)
	log := read(t, filepath.Join(dir.Node("n1"), "db.log"))
	for _, want := range []string{"initialised for REDACTED", "read-only: true", "read-only: false", "drained"} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q: %s", want, log)
		}
	}
	return result.Judgement, dir
}

func TestASealedServerWorksFromItsFileInRealTime(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	plan := sealedPlan(t, "local")
	plan.Settings = []string{"leak=true"}
	plan.TimeLimit = 10 * time.Second
	judgement, dir := runSealed(t, plan)
	if judgement.Kind != "check-audit" || judgement.Headline != "n1 has leaked a session" {
		t.Fatalf("%s: %s", judgement.Verdict, judgement.Headline)
	}
	// The directory may come from anybody, so judging it again must not execute what it names.
	mark := filepath.Join(t.TempDir(), "executed")
	system, _, _ := strings.Cut(read(t, dir.System()), "checks:")
	system += "checks: {audit: {command: [touch, " + mark + "]}, later: {command: [touch, " + mark + "]}}\n" +
		"known: [{kind: check-audit, match: leaked a session}]\n"
	if err := os.WriteFile(dir.System(), []byte(system), 0o600); err != nil {
		t.Fatal(err)
	}
	again, _, err := harness.Judge(t.Context(), dir)
	if err != nil || again.Status != harness.StatusUnknown || !strings.Contains(again.Headline, "later has no result") {
		t.Fatalf("%+v, %v", again, err)
	}
	if _, err := os.Stat(mark); err == nil {
		t.Error("judging the directory has executed a command")
	}
}

func TestASealedServerWorksFromItsFileInVirtualTime(t *testing.T) {
	testenv.Nightly(t)
	t.Cleanup(session.EndSimulators)
	plan := sealedPlan(t, plans.Virtual)
	plan.Settings = []string{"delay=40s"} // longer than every default
	plan.TimeLimit = 200 * time.Second
	plan.Rate = 2
	more := []schedule.Step{
		{At: 4 * time.Second, Duration: time.Second, Fault: "maintain", AfterRecovery: true},
		{At: 5 * time.Second, Duration: time.Second, Fault: "power-failure", Target: "n1", AfterRecovery: true},
	}
	judgement, dir := runSealed(t, plan, more...)
	history := read(t, dir.History())
	if judgement.Status != harness.StatusValid || strings.Count(history, `"phase":"landed"`) != 5 {
		t.Fatalf("%s: %s", judgement.Verdict, judgement.Headline)
	}
	if _, again := runSealed(t, plan, more...); read(t, again.History()) != history {
		t.Error("the seed has given another history")
	}
	plan.Settings = []string{"leak=true"}
	if judgement, _ := runSealed(t, plan); judgement.Kind != "check-audit" {
		t.Errorf("%s: %s", judgement.Verdict, judgement.Headline)
	}
}

func TestConformTellsRightSequencesFaultsAndChecksFromWrongOnes(t *testing.T) {
	testenv.Nightly(t)
	for want, edits := range map[conform.Outcome][]string{
		conform.Kept: nil,
		conform.Broken: {
			`?version={{.Kept "version"}}`, "", "path: /drain", "path: /drained", "audit]", "audit, nowhere]",
			`body: "false"`, `body: "true"`, "ready-limit: 90s", "ready-limit: 5s",
		},
	} {
		t.Run(string(want), func(t *testing.T) {
			t.Parallel()
			findings, err := conform.Run(t.Context(), sealedPlan(t, "local", edits...), io.Discard, func(conform.Finding) {})
			if err != nil {
				t.Fatal(err)
			}
			got := make(map[string]conform.Finding)
			for _, f := range findings {
				got[f.Guarantee] = f
			}
			for _, name := range []string{"swap-is-atomic", "steps-before-stop", "fault-read-only", "check-audit"} {
				if got[name].Outcome != want {
					t.Errorf("%s: %+v", name, got[name])
				}
			}
		})
	}
}
