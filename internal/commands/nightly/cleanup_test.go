package nightly

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

const day = 24 * time.Hour

// whole reports whether a run still has its history, and there whether it has its report.
func (w *world) whole(run *results.NightRun) bool {
	return files.Exists(filepath.Join(w.runs, run.Path, "history.jsonl"))
}

func (w *world) reported(run *results.NightRun) bool {
	return files.Exists(filepath.Join(w.runs, run.Path, "report.html"))
}

func TestValidRunsAreTrimmedAfterSomeDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		const keep = oneTest + "repeat: 0\nkeep: {days: 3}\n"
		valid, _ := w.night(t.Context(), keep)
		kept, _ := w.night(t.Context(), keep)
		if err := os.WriteFile(filepath.Join(w.runs, kept.Tests[0].Run.Path, keepFile), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		w.verdict = always("invalid")
		failed, _ := w.night(t.Context(), keep)
		time.Sleep(2 * day)
		w.night(t.Context(), keep)
		if !w.whole(valid.Tests[0].Run) {
			t.Error("trimmed after two days of three")
		}
		time.Sleep(2 * day)
		n, _ := w.night(t.Context(), keep)
		if w.whole(valid.Tests[0].Run) || !w.reported(valid.Tests[0].Run) || len(n.Removed) != 1 || !strings.Contains(n.Removed[0], valid.Tests[0].Run.Path) {
			t.Errorf("a valid run of four days ago: %q", n.Removed)
		}
		if !w.whole(failed.Tests[0].Run) || !w.whole(kept.Tests[0].Run) {
			t.Error("a failed or a protected run was trimmed")
		}
	})
}

func TestRunsForAKnownBugAreTrimmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(_ harness.Plan, nth int) string {
			return map[bool]string{true: "invalid", false: "valid"}[nth == 3]
		})
		w.night(t.Context(), "tests: [{systems: [raftnode], faults: [none], expect: invalid}]")
		time.Sleep(8 * day)
		n, _ := w.night(t.Context(), oneTest)
		if len(n.Removed) != 3 {
			t.Errorf("%q", n.Removed)
		}
	})
}

func TestTheTotalSizeIsLimitedWithoutTouchingOtherFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		const keep = oneTest + "repeat: 0\nkeep: {total: 1MiB, days: 100}\n"
		w.verdict = always("invalid")
		failed, _ := w.night(t.Context(), keep)
		w.verdict = always("valid")
		first, _ := w.night(t.Context(), keep)
		second, _ := w.night(t.Context(), keep)

		// Another run in the same directory, one without a record, and one behind a link.
		theirs := harness.Directory(filepath.Join(w.runs, second.Tests[0].Run.Path))
		if err := (rundir.Facts{ID: "theirs"}).Save(theirs); err != nil {
			t.Fatal(err)
		}
		outside := t.TempDir()
		for _, dir := range []string{filepath.Join(w.runs, "mine", "1"), outside, string(theirs), filepath.Join(w.runs, failed.Tests[0].Run.Path), filepath.Join(w.runs, first.Tests[0].Run.Path)} {
			if err := os.MkdirAll(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "history.jsonl"), make([]byte, 700<<10), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		n, _ := w.night(t.Context(), keep)
		if w.whole(first.Tests[0].Run) || !w.whole(failed.Tests[0].Run) {
			t.Errorf("valid runs must give room first: %q", n.Removed)
		}
		for _, dir := range []string{filepath.Join(w.runs, "mine", "1"), outside, string(theirs)} {
			if !files.Exists(filepath.Join(dir, "history.jsonl")) {
				t.Errorf("%s was touched: %q", dir, n.Removed)
			}
		}
	})
}

func TestNoPathInARecordLeadsOutOfTheStore(t *testing.T) {
	root, outside := t.TempDir(), t.TempDir()
	for _, dir := range []string{filepath.Join(outside, "x", "1"), filepath.Join(root, "own", "1"), filepath.Join(root, nightsDir, "1")} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := (rundir.Facts{ID: "id"}).Save(harness.Directory(dir)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink(filepath.Join(outside, "x"), filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	k := newCleaner(root, Keep{}, nil, nil)
	up, err := filepath.Rel(root, filepath.Join(outside, "x"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"", "own", "own/1/..", "../1", up + "/1", filepath.Join(outside, "x", "1"), "link/1", "nightly/1", "own/./1"} {
		if k.isRun(path, "id") {
			t.Errorf("%q would be removed", path)
		}
	}
	if !k.isRun("own/1", "id") || k.isRun("own/1", "other") || k.isRun("own/1", "") {
		t.Error("a run is known by its place and its name")
	}
	if err := k.delete("link/1"); err == nil && !files.Exists(filepath.Join(outside, "x", "1", "run.json")) {
		t.Error("removed behind a link that leads out of the store")
	}
}

func TestOldNightlyRunsAreDeletedWithTheirRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		var dirs []string
		for range 4 {
			n, dir := w.night(t.Context(), oneTest+"keep: {nights: 2}\n")
			dirs = append(dirs, dir, filepath.Join(w.runs, n.Tests[0].Run.Path))
			time.Sleep(day)
		}
		for i, dir := range dirs {
			if files.Exists(dir) != (i >= 4) {
				t.Errorf("%s: %v", dir, files.Exists(dir))
			}
		}
	})
}

func TestTheSizeOfAllRunsIsLimited(t *testing.T) {
	root := t.TempDir()
	run := func(name, verdict string, age time.Duration) harness.Directory {
		dir := harness.Directory(filepath.Join(root, name, "1"))
		if err := os.MkdirAll(string(dir), 0o755); err != nil {
			t.Fatal(err)
		}
		started := time.Now().Add(-age)
		if err := (rundir.Facts{ID: name, Started: started, Ended: started}).Save(dir); err != nil {
			t.Fatal(err)
		}
		digest := fmt.Sprintf(`{"id":%q,"name":%q,"verdict":%q,"started":%q}`, name, name, verdict, started.Format(time.RFC3339))
		for file, data := range map[string][]byte{"digest.json": []byte(digest), "history.jsonl": make([]byte, 600<<10), "report.html": make([]byte, 100<<10)} {
			if err := os.WriteFile(filepath.Join(string(dir), file), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}
	has := func(dir harness.Directory, file string) bool { return files.Exists(filepath.Join(string(dir), file)) }
	failed, oldest, older, newest := run("failed", "invalid", 9*day), run("oldest", "valid", 8*day), run("older", "valid", 7*day), run("newest", "valid", day)
	if err := os.WriteFile(filepath.Join(string(older), keepFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if n, err := LimitSize(root, 3<<20, io.Discard); n != 0 || err != nil {
		t.Errorf("there is room: %d, %v", n, err)
	}
	if n, err := LimitSize(root, 2300<<10, io.Discard); n != 1 || err != nil || has(oldest, "history.jsonl") || !has(oldest, "report.html") || !has(newest, "history.jsonl") {
		t.Errorf("the oldest valid run is to be trimmed: %d, %v", n, err)
	}
	if n, err := LimitSize(root, 1520<<10, io.Discard); n != 2 || err != nil || has(oldest, "report.html") || has(newest, "history.jsonl") || !has(failed, "history.jsonl") {
		t.Errorf("then the others: %d, %v", n, err)
	}
	if _, err := LimitSize(root, 1, io.Discard); err != nil || has(failed, "report.html") || !has(older, "history.jsonl") {
		t.Errorf("in the end all but what is kept: %v", err)
	}
	if n, err := LimitSize(filepath.Join(root, "nowhere"), 1, io.Discard); n != 0 || err != nil {
		t.Errorf("without runs: %d, %v", n, err)
	}
}
