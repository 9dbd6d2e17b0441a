package nightly

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
)

// searched runs a nightly run, and makes its first test a search that has found that test's run.
func (w *world) searched(matrix string, change ...func(*Options)) *results.NightTest {
	n, dir := w.night(w.t.Context(), matrix, change...)
	test := &n.Tests[0]
	report := harness.Directory(filepath.Join(w.runs, test.Run.Path)).Report()
	e := &results.Exploration{Started: n.Started, Failures: []results.Failure{{First: report, Report: report}}}
	var err error
	e.Dir, err = rundir.NewTimeDirectory(w.runs, rundir.SearchesName, n.Started)
	test.Search = rundir.SearchesName + "/" + filepath.Base(e.Dir)
	if err := errors.Join(err, publish.SearchPage(e), write(dir, n)); err != nil {
		w.t.Fatal(err)
	}
	return test
}

func TestMergedSearchesOfTheSameSecondKeepTheirPagesAndReports(t *testing.T) {
	const twice = "repeat: 0\ntests: [{systems: [raftnode], faults: [none], repetitions: 2}]\n"
	stores := []string{t.TempDir(), t.TempDir()}
	for i, store := range stores {
		synctest.Test(t, func(t *testing.T) { // each begins at the same time
			w := newWorld(t, always("invalid"))
			w.runs = store
			w.searched(twice, func(o *Options) { o.Matrix.Shard = Shard{i + 1, 2} })
		})
	}
	runs := t.TempDir()
	n, dir, err := Merge(runs, stores)
	if err != nil || n.Tests[0].Search == n.Tests[1].Search {
		t.Fatalf("%+v: %v", n, err)
	}
	for _, test := range n.Tests {
		for file, want := range map[string]string{
			filepath.Join(runs, test.Search, rundir.SearchPage): `href="../../` + test.Run.Path + `/report.html"`,
			filepath.Join(dir, pageFile):                        `href="../../` + test.Search + `/index.html"`,
			filepath.Join(dir, "summary.md"):                    test.Search + "/index.html",
		} {
			if text, err := os.ReadFile(file); !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %s: %v", file, want, err)
			}
		}
	}
}

func TestASearchIsRemovedWithItsNightlyRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		const keep = oneTest + "keep: {nights: 2}\n"
		var searches []string
		for range 3 {
			searches = append(searches, filepath.Join(w.runs, w.searched(keep).Search))
			time.Sleep(day)
		}
		if files.Exists(searches[0]) || !files.Exists(searches[1]) {
			t.Errorf("only the first of %q must be gone", searches)
		}
	})
}

func TestTheSummaryCountsEachKnownFindingThatOccurred(t *testing.T) {
	stale := known.Count{Kind: "stale-read", Count: 2}
	named := known.Count{Kind: "crash", Match: "panic", Name: "ticket 123", Count: 1}
	absent := known.Count{Kind: "lost-write"}
	searches := []*results.Exploration{{Known: []known.Count{stale, absent}}, {Known: []known.Count{stale, named}}}
	want := "; known findings: ticket 123 in 1 test, {kind: stale-read} in 4 tests"
	if got := describeAccepted(searches); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := describeAccepted([]*results.Exploration{{Known: []known.Count{absent}}}); got != "" {
		t.Errorf("without an occurrence: %q", got)
	}
}
