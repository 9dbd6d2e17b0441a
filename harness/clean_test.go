package harness

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// localRun makes a run directory with a node's data in it.
func localRun(t *testing.T, runs, name string, change func(*Plan)) Directory {
	t.Helper()
	dir, err := rundir.Create(runs, name, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	plan := DefaultPlan()
	change(&plan)
	err = errors.Join(SavePlan(&plan, dir.Plan()), rundir.Facts{ID: "0102-150405-" + name}.Save(dir), os.MkdirAll(filepath.Join(dir.Cluster(), "n1", "data"), 0o755),
		os.WriteFile(dir.History(), []byte("recorded\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestCleanRemovesOnlyTheDataOfKilledRuns(t *testing.T) {
	runs, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	asIs := func(*Plan) {}
	dead := localRun(t, runs, "dead", asIs)
	nightly := localRun(t, filepath.Join(runs, "nightly", "store"), "dead", asIs)
	alive := localRun(t, runs, "alive", asIs)
	release := alive.Lock()
	defer release()
	kept := localRun(t, runs, "kept", func(p *Plan) { p.KeepData = true })

	removed, err := deploy.CleanRuns(t.Context(), runs, false)
	slices.Sort(removed)
	if want := []string{dead.Cluster(), nightly.Cluster()}; err != nil || !slices.Equal(removed, want) {
		t.Errorf("removed %v, %v, want %v", removed, err, want)
	}
	for dir, want := range map[Directory]bool{dead: false, nightly: false, alive: true, kept: true} {
		if _, err := os.Stat(dir.Cluster()); (err == nil) != want {
			t.Errorf("the nodes' data of %s: %v", dir, err)
		}
		if _, err := os.Stat(dir.History()); err != nil {
			t.Errorf("what was recorded: %v", err)
		}
	}
	if removed, err := deploy.CleanRuns(t.Context(), filepath.Join(runs, "none"), false); err != nil || len(removed) > 0 {
		t.Errorf("without runs: %v, %v", removed, err)
	}
}
