package publish

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestThePastOfATestIsReadFromRunsAndFromRecordsOfNights(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, 12, n, 1, 0, 0, 0, time.UTC) }
	for _, kept := range []string{"runs", "nights", "both"} {
		root := t.TempDir()
		save := func(name, file string, at time.Time, content any) rundir.Directory {
			dir, err := rundir.NewTimeDirectory(root, name, at)
			data, _ := json.Marshal(content)
			if err != nil || files.WriteFile(filepath.Join(dir, file), data) != nil {
				t.Fatal(dir, err)
			}
			return rundir.Directory(dir)
		}
		for n, verdict := range map[int]string{1: "invalid", 2: "valid", 3: "invalid", 4: "harness failed", 5: "invalid", 7: "valid"} {
			d := rundir.Digest{Name: "test", Started: day(n), Verdict: verdict}
			if kept != "nights" {
				save("test", "digest.json", day(n), d)
			}
			if d.Job.Link = "https://ci/" + verdict; kept != "runs" {
				save("nightly", "nightly.json", day(n), results.Night{Tests: []results.NightTest{{Run: &results.NightRun{Digest: d}}}})
			}
		}
		dir, link := save("test", "run.json", day(6), nil), "../20261202T010000Z/report.html"
		if kept == "nights" {
			link = "https://ci/valid"
		}
		if p := Past(dir, "test", day(6), rundir.LoadDigest); p.Invalid != 3 || !p.Since.Equal(day(3)) || p.LastValid == nil || p.LastValid.Link() != link {
			t.Errorf("%s: %+v, %+v", kept, p, p.LastValid)
		}
		if p := Past(dir, "another", day(6), rundir.LoadDigest); p.Invalid != 1 || p.LastValid != nil {
			t.Errorf("%s, another test: %+v", kept, p)
		}
	}
}
