//go:build linux

package virtual_test

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// withRestart runs a plan with frequent snapshots, in which a follower or the only node is killed once. It returns the
// status, and what the comparison of the state machines has recorded.
func withRestart(t *testing.T, plan harness.Plan, nodes int) (status harness.Status, recorded string) {
	t.Helper()
	target := "follower"
	if nodes == 1 {
		target = schedule.Leader
	}
	plan.Seed = 1
	plan.Nodes = nodes
	plan.Rate = 100
	plan.TimeLimit = 10 * time.Second
	plan.LibrarySnapshots = 20
	harness.KeepSystemFile(&plan)
	plan.Workload = plan.DefaultWorkload()
	faults := schedule.Schedule{Steps: []schedule.Step{
		{At: 3 * time.Second, Duration: time.Second, Fault: "kill", Target: target},
	}}
	options := harness.RunOptions{Session: session, Out: io.Discard, Faults: &faults, OmitReports: true, OmitFailovers: true}
	result, err := options.Run(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}
	recorded = result.Judgement.Headline
	for _, e := range evidence.Observations(result.Report.History, evidence.MachinesEvent) {
		recorded += "\n" + e.Key + ": " + evidence.ApplicationFindingOf(e).LookAt + ": " + e.Error
	}
	return result.Judgement.Status, recorded
}

// trackerBugs are pairs of texts that give the example of docs/application.md the bug in the variable BUG. The value
// "dated" is no bug, because it only adds the time to each snapshot.
var trackerBugs = []string{
	`"maps"`, `"maps"; "os"; "sync"; "time"`,
	"switch {", `if os.Getenv("BUG") == "clock" { c.Time = time.Now().UnixMicro() }; switch {`,
	"*t = *newTracker()", `*t = *newTracker(); if os.Getenv("BUG") == "restore" { return nil }`,
	"data, err :=", `var mu sync.Mutex; for os.Getenv("BUG") == "lock" { mu.Lock() }
		if os.Getenv("BUG") == "dated" { t.Locks["saved"] = time.Now().String() }; data, err :=`,
}

// trackerWithBugs returns the system file of a copy of that example.
func trackerWithBugs(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../docs/examples/application")); err != nil {
		t.Fatal(err)
	}
	for name, pairs := range map[string][]string{
		"tracker.go": trackerBugs, "tracker.yaml": {"package: .", "package: .\nvirtual-date: 2026-01-01", "[50, ", "["},
	} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "tracker.yaml")
}

func TestTheStateMachinesOnHashicorpRaftAreCompared(t *testing.T) {
	testenv.Nightly(t)
	system := trackerWithBugs(t)
	for bug, want := range map[string]string{
		// The requests of this file take no lock, so that table stays empty.
		"none":    `\A.*\ntables-empty: .* in locks, .*\ncompared: .*\z`,
		"clock":   `diverged: tracker.Apply, .*Opened is 17672256`, // the first seconds of 2026
		"restore": `diverged: tracker.Restore, `,
		"lock":    `blocked: the lock in tracker.Snapshot \(tracker.go`,
	} {
		plan := virtualPlan(t, system)
		plan.NodeEnv = []string{"BUG=" + bug}
		status, recorded := withRestart(t, plan, 3)
		wanted := harness.StatusInvalid
		if bug == "none" {
			wanted = harness.StatusValid
		}
		if status != wanted || !regexp.MustCompile(want).MatchString(recorded) {
			t.Errorf("%s: %s: %s", bug, status, recorded)
		}
	}
}

func TestAControlShowsALocalFieldOfASingleNodeButNoLostState(t *testing.T) {
	testenv.Nightly(t)
	plan := virtualPlan(t, trackerWithBugs(t))
	plan.NodeEnv = []string{"BUG=dated"}
	const want = "set aside: locks.saved differs between the state machines, also without faults"
	if status, recorded := withRestart(t, plan, 1); status != harness.StatusValid || !strings.Contains(recorded, want) {
		t.Errorf("with the time in each snapshot: %s: %s", status, recorded)
	}
	plan.NodeEnv = []string{"BUG=restore"}
	status, recorded := withRestart(t, plan, 1)
	if status == harness.StatusValid || !strings.Contains(recorded, "restore-differs") {
		t.Errorf("with a restore that loads nothing: %s: %s", status, recorded)
	}
}

func TestTheStateMachinesOnDragonboatAreCompared(t *testing.T) {
	testenv.Nightly(t)
	system := silentStore(t, "dragonboat", "machine.go", `"io"`, `"io"; "os"`,
		"return m.store.Restore(data)", `if os.Getenv("BUG") != "" { return nil }; return m.store.Restore(data)`)
	plan := virtualPlan(t, system)
	if status, recorded := withRestart(t, plan, 3); status != harness.StatusValid || strings.Count(recorded, "\n") != 1 {
		t.Errorf("%s: %s", status, recorded)
	}
	plan.NodeEnv = []string{"BUG=restore"}
	const want = "restore-differs: machine.RecoverFromSnapshot, "
	if status, recorded := withRestart(t, plan, 3); !strings.Contains(recorded, want) {
		t.Errorf("with a restore that loads nothing: %s: %s", status, recorded)
	}
}
