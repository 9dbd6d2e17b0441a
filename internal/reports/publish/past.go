package publish

import (
	"bytes"
	"encoding/json"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// earlierRun is a run with the verdict valid or invalid.
type earlierRun struct {
	results.EarlierRun
	valid bool
}

// Past returns since when the test of an invalid run has been failing. It reads the earlier runs with load, and skips
// those that are unreadable.
func Past(
	dir rundir.Directory, name string, started time.Time, load func(rundir.Directory) (rundir.Digest, error),
) results.Past {
	past := results.Past{Invalid: 1, Since: started}
	path, err := filepath.Abs(string(dir))
	if err == nil {
		path, err = filepath.EvalSymlinks(path) // runs/latest
	}
	if err != nil {
		return past
	}
	search := &pastSearch{name: name, before: started, load: load}
	search.inDirectories(filepath.Dir(path))
	search.inNights(filepath.Join(path, "..", "..", "nightly"))
	slices.SortStableFunc(search.found, func(a, b earlierRun) int { return b.Started.Compare(a.Started) })
	for _, run := range slices.CompactFunc(search.found, func(a, b earlierRun) bool {
		return a.Started.Equal(b.Started)
	}) {
		if run.valid {
			past.LastValid = &run.EarlierRun
			break
		}
		past.Invalid, past.Since = past.Invalid+1, run.Started
	}
	return past
}

// pastSearch collects the earlier runs of a test. It reads each source from the newest run to the first valid one.
type pastSearch struct {
	name   string
	before time.Time
	load   func(rundir.Directory) (rundir.Digest, error)
	found  []earlierRun
}

// add reports whether the run is an earlier valid one.
func (s *pastSearch) add(d rundir.Digest, report string) bool {
	if d.Name != s.name || !d.Started.Before(s.before) || !d.Decided() {
		return false
	}
	valid := d.Verdict == rundir.StatusValid.String()
	s.found = append(s.found, earlierRun{results.EarlierRun{Started: d.Started, Job: d.Job, Report: report}, valid})
	return valid
}

func (s *pastSearch) inDirectories(parent string) {
	entries, _ := os.ReadDir(parent) // sorted by name, and so by time
	for _, entry := range slices.Backward(entries) {
		if _, err := rundir.DirectoryTime(entry.Name()); err != nil {
			continue
		}
		digest, err := s.load(rundir.Directory(filepath.Join(parent, entry.Name())))
		if err == nil && s.add(digest, "../"+url.PathEscape(entry.Name())+"/report.html") {
			return
		}
	}
}

// inNights reads the records of nightly runs: a CI job has only these, from a cache.
func (s *pastSearch) inNights(parent string) {
	entries, _ := os.ReadDir(parent) // most stores have none
	for _, entry := range slices.Backward(entries) {
		var night results.Night
		data, err := os.ReadFile(filepath.Join(parent, entry.Name(), "nightly.json"))
		if err != nil || !bytes.Contains(data, []byte(s.name)) || json.Unmarshal(data, &night) != nil {
			continue
		}
		valid := false
		for i := range night.Tests {
			if run := night.Tests[i].Run; run != nil && s.add(run.Digest, "") {
				valid = true
			}
		}
		if valid {
			return
		}
	}
}
