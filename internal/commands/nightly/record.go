package nightly

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
)

const (
	nightsDir  = "nightly" // in the store of runs
	pageFile   = "index.html"
	recordFile = "nightly.json"
)

// storedNight is the record of a nightly run, with the name of its directory.
type storedNight struct {
	name string
	*results.Night
}

// load reads the records of all nightly runs in a store, the latest last. It skips unreadable ones.
func load(root string) ([]storedNight, error) {
	nights, _, err := loadWithDamaged(root)
	return nights, err
}

// loadWithDamaged is like [load], and also returns the names of the nightly runs whose records are unreadable.
func loadWithDamaged(root string) (nights []storedNight, damaged []string, err error) {
	entries, err := os.ReadDir(filepath.Join(root, nightsDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("read earlier nightly runs: %w", err)
	}
	for _, entry := range entries {
		night := new(results.Night)
		err := rundir.ReadJSON(filepath.Join(root, nightsDir, entry.Name(), recordFile), night)
		switch {
		case err == nil && isIntact(night):
			findRuns(root, night)
			nights = append(nights, storedNight{entry.Name(), night})
		case entry.IsDir() && !errors.Is(err, fs.ErrNotExist): // a night that has just begun has no record yet
			damaged = append(damaged, entry.Name())
		}
	}
	return nights, damaged, nil
}

// withDamaged adds an empty record for each damaged one, so that the cleaner removes these nights in their turn.
func withDamaged(nights []storedNight, damaged []string) []storedNight {
	empty := lists.Map(damaged, func(name string) storedNight { return storedNight{name, new(results.Night)} })
	all := slices.Concat(nights, empty)
	slices.SortFunc(all, func(a, b storedNight) int { return cmp.Compare(a.name, b.name) })
	return all
}

// isIntact reports whether a record that is valid JSON also has what every nightly run writes.
func isIntact(night *results.Night) bool {
	return !night.Started.IsZero() && lists.All(night.Tests, func(t results.NightTest) bool {
		return lists.All(slices.Concat(t.Failures, t.Suspects), func(f *results.NightFailure) bool {
			return f != nil && len(f.Symptoms) > 0
		})
	})
}

func (j *job) saveRecord() error {
	j.record.Spent = j.before + time.Since(j.started)
	return writeRecord(j.dir, j.record)
}

func writeRecord(dir string, r *results.Night) error {
	return rundir.WriteJSON(filepath.Join(dir, recordFile), r)
}

// write writes all files, each atomically, so that they are valid if the checker is killed.
func write(dir string, r *results.Night) error {
	if err := writeRecord(dir, r); err != nil {
		return err
	}
	return publish.Reports(filepath.Join(dir, pageFile), r)
}

// save writes all files. Until the night has ended, they have the status of an interrupted one, because they are its
// result if the checker is killed.
func (j *job) save() error {
	if j.record.Ended.IsZero() {
		j.record.Status = int(statusOf(j.record, true))
	}
	j.record.Spent = j.before + time.Since(j.started)
	return write(j.dir, j.record)
}

// addRun records a run, so that later nightly runs know it even if the checker is killed. It returns its index.
func (j *job) addRun(made results.Made) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.record.Made = append(j.record.Made, made)
	_ = j.saveRecord() // saved again after the test, which reports an error
	return len(j.record.Made) - 1
}

// updateRun records what is known of the run with an index.
func (j *job) updateRun(index int, run results.NightRun) {
	j.mu.Lock()
	defer j.mu.Unlock()
	m := &j.record.Made[index]
	m.Path = run.Path
	m.ID = run.ID
	m.Verdict = run.Verdict
	_ = j.saveRecord() // saved again after the test, which reports an error
}

// findRuns completes the records of runs that were in progress when their nightly run was killed. They end and are
// judged without it.
func findRuns(root string, night *results.Night) {
	for i := range night.Made {
		m := &night.Made[i]
		if m.Verdict != "" {
			continue
		}
		if run, found := find(root, *m); found {
			m.Path, m.ID, m.Verdict = run.Path, run.ID, run.Verdict
		}
	}
}

// maxEarlier is how many earlier nightly runs are compared.
const maxEarlier = 20

// before returns the outcomes of a test in earlier nightly runs, the latest last.
func before(nights []storedNight, name string) []results.Outcome {
	var list []results.Outcome
	for _, night := range nights {
		if night.PullRequest {
			continue
		}
		var worst results.Outcome
		for i := range night.Tests {
			// Of several repetitions, a failed one counts.
			if t := &night.Tests[i]; t.Name == name && t.Outcome != results.NotRun && t.Outcome != results.Failed &&
				(worst == "" || worst == results.Valid) {
				worst = t.Outcome
			}
		}
		if worst != "" {
			list = append(list, worst)
		}
	}
	return list[max(0, len(list)-maxEarlier):]
}

// measured has the measurements that are compared.
var measured = []struct {
	what   string
	better results.Better
	of     func(*rundir.Digest) float64
}{
	{"operations per second", results.More, func(d *rundir.Digest) float64 { return d.PerSec }},
	{
		"time to recover from a lost leader", results.Less, func(d *rundir.Digest) float64 {
			return d.LeaderLoss.Median.Seconds()
		},
	},
}

// compare compares this nightly run with the others of its store.
func (j *job) compare() error {
	if j.Matrix.searched != nil {
		return nil // the tests of a search differ from night to night, so their speed cannot be compared
	}
	nights, err := load(j.Runs)
	if err != nil {
		return err
	}
	compare(j.record, slices.DeleteFunc(nights, func(n storedNight) bool { return n.name == filepath.Base(j.dir) }))
	return nil
}

// compare finds measurements that were worse in a nightly run and the one before than in those
// before them. Only nightly runs on the same machine with the same parallelism count.
func compare(r *results.Night, nights []storedNight) {
	alike := lists.Filter(nights, func(night storedNight) bool {
		return night.Machine == r.Machine && night.Parallel == r.Parallel && !night.PullRequest
	})
	alike = alike[max(0, len(alike)-maxEarlier):]
	r.Worse = nil
	judged := 0
	for _, m := range measured {
		if len(alike) == 0 {
			break
		}
		earlier := lists.Map(alike, func(night storedNight) []results.TrendSample { return samples(night.Night, m.of) })
		last := len(earlier) - 1
		worse, of := results.Lately(m.better, samples(r, m.of), earlier[last], earlier[:last])
		for _, change := range worse {
			r.Worse = append(r.Worse, results.Worse{What: m.what, TrendChange: change})
		}
		judged = max(judged, of)
	}
	r.Compared = fmt.Sprintf("Throughput and recovery of %s of system and workload were compared with %d earlier "+
		"nightly runs on the same machine.", words.Plural(judged, "pair"), len(alike))
	if judged == 0 {
		r.Compared = fmt.Sprintf("Throughput and recovery were not compared. That requires %d earlier nightly runs on the "+
			"same machine with the same parallelism (found: %d), each with %d valid runs of a system and a workload.",
			results.FewestNights+1, len(alike), results.FewestRuns)
	}
}

// samples returns the measurements of valid runs. Others may have ended early.
func samples(n *results.Night, of func(*rundir.Digest) float64) []results.TrendSample {
	var list []results.TrendSample
	for i := range n.Tests {
		if t := &n.Tests[i]; t.Outcome == results.Valid && t.Run != nil {
			sample := results.TrendSample{System: t.System, Series: t.Workload, Test: t.Name, Value: of(&t.Run.Digest)}
			list = append(list, sample)
		}
	}
	return list
}

func matches(pattern, name string) bool {
	in, err := path.Match(pattern, name)
	return err == nil && in
}
