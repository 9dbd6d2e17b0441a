//go:build linux

package virtual_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

func TestAFailureRepeatsAlthoughEarlierTestsChangeItsHistory(t *testing.T) {
	testenv.Nightly(t)
	t.Cleanup(session.EndSimulators)
	dir := t.TempDir() // The copy is a program of its own, whose simulators no other test has used.
	if err := os.CopyFS(dir, os.DirFS("testdata/probe")); err != nil {
		t.Fatal(err)
	}
	plan := virtualPlan(t, filepath.Join(dir, "probe.yaml"))
	plan.Nodes, plan.Rate, plan.TimeLimit, plan.MinOK, plan.Nemesis = 1, 50, 4*time.Second, 1, []string{"none"}
	run := func() *reports.Run {
		_, report, err := runInSession(t, plan)
		if err != nil {
			t.Fatal(err)
		}
		return report
	}
	endsReuse := func(r *reports.Run) bool { return slices.Contains(r.Notes, virtual.UnsafeReuseNote) }
	// The second and the fifth run are checked, so the search below begins between two checks.
	for range 5 {
		if endsReuse(run()) {
			t.Fatal("the reuse of simulators has ended, although it changes no history")
		}
	}

	const inNewProcess = "the simulator is reused: false"
	plan.Settings = []string{"then=reused"}
	result, err := search.Run(t.Context(), harness.Runner{Session: session}, search.Options{Plan: plan, Budget: time.Hour, Tests: 1})
	if err != nil || len(result.Failures) == 0 {
		t.Fatalf("%+v, %v", result, err)
	}
	f := result.Failures[0]
	if f.Repeated != "a new process gave the same history" || !strings.Contains(f.Headline, inNewProcess) {
		t.Errorf("the search reports %q and %q, want the run of a new process", f.Headline, f.Repeated)
	}

	for runs := 1; !endsReuse(run()); runs++ {
		if runs == 20 {
			t.Fatal("the simulators are still reused")
		}
	}
	for range 2 {
		if headline := run().Headline; !strings.Contains(headline, inNewProcess) {
			t.Errorf("a later run ends with %q, want a new process", headline)
		}
	}
}
