package nightly

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// part is the nightly run of one shard, and the store with its runs.
type part struct {
	storedNight
	from, store string
	paths       map[string]string // of the runs: in the store, and in the merged one
}

// Merge joins the nightly runs of all shards into one in the store runs, and copies the directories of their runs. Each
// of the directories from is a store, a directory that contains one as runs, that of a nightly run, or the parent of
// such directories. Of a store, the latest nightly run counts. It returns the record and its directory.
//
// If the joined run cannot be saved, its record comes with the error, because a violation in it counts.
func Merge(runs string, from []string) (*results.Night, string, error) {
	var parts []part
	for _, dir := range from {
		found, err := findParts(dir)
		if err != nil {
			return nil, "", err
		}
		parts = append(parts, found...)
	}
	// A job that failed before its tests has only the records of earlier nightly runs, from a cache.
	parts = slices.DeleteFunc(parts, func(p part) bool {
		return p.Shard == "" && !files.Exists(filepath.Join(p.store, nightsDir, p.name, pageFile))
	})
	if len(parts) == 0 {
		return nil, "", &harness.UsageError{Reason: "no part has run: the directories have only records of earlier nights"}
	}
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(shardOf(a).Nth, shardOf(b).Nth) })
	missing, err := missingShards(parts)
	if err != nil {
		return nil, "", err
	}
	for i := range parts {
		if err := parts[i].copyRuns(runs); err != nil {
			return nil, "", err
		}
		parts[i].copySearches(runs)
	}
	night := join(parts)
	night.Runs = runs
	if len(missing) > 0 {
		night.Notes = append(night.Notes, "Missing parts of the matrix: "+strings.Join(missing, ", ")+".")
	}
	interrupted := slices.ContainsFunc(parts, func(p part) bool {
		return p.Ended.IsZero() || slices.Contains(p.Notes, interruptedNote)
	})
	night.Status = int(statusOf(night, interrupted || len(missing) > 0))
	earlier, err := load(runs)
	if err != nil {
		return night, "", err
	}
	addPast(night, earlier)
	dir, err := rundir.NewTimeDirectory(runs, nightsDir, night.Started)
	if err != nil {
		return night, "", err
	}
	night.Job = rundir.JobOf(os.Getenv, dir)
	for i := range night.Tests {
		for _, run := range runsOf(&night.Tests[i]) {
			if night.Job.Files != "" && run.Path != "" { // the artifacts of a part expire earlier
				run.Job = night.Job.Beside("../../" + run.Path)
			}
		}
	}
	return night, dir, write(dir, night)
}

// addPast compares a merged nightly run with the earlier ones of its store, which the parts may not have had.
func addPast(night *results.Night, stored []storedNight) {
	earlier := slices.DeleteFunc(stored, func(n storedNight) bool {
		return n.Shard != "" || !n.Started.Before(night.Started)
	})
	for i := range night.Tests {
		if t := &night.Tests[i]; len(t.Before) == 0 {
			t.Before = before(earlier, t.Name)
			if len(t.Before) > 0 && t.Uncompared != "" {
				// The part has had no record, so only the outcomes of the test can be compared.
				t.Failures = nil
				t.Uncompared = ""
			}
		}
	}
	if len(night.Worse) == 0 {
		compare(night, earlier)
	}
}

// findParts returns the part in a directory, or else those in its subdirectories. GitHub downloads several artifacts
// to a subdirectory each, but a single one to the directory itself.
func findParts(dir string) (parts []part, err error) {
	p, none := findPart(dir)
	if none == nil {
		return []part{p}, nil
	}
	entries, _ := os.ReadDir(dir) // then the first error remains
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		if p, err := findPart(filepath.Join(dir, entry.Name())); err == nil {
			parts = append(parts, p)
		} else if !errors.As(err, new(*harness.UsageError)) { // one without a nightly run is reported as a missing part
			return nil, err
		}
	}
	if len(parts) == 0 {
		return nil, none
	}
	return parts, nil
}

func findPart(dir string) (part, error) {
	if files.Exists(filepath.Join(dir, recordFile)) {
		store := filepath.Join(dir, "..", "..")
		nights, err := load(store)
		if err != nil {
			return part{}, err
		}
		name := filepath.Base(filepath.Clean(dir))
		if i := slices.IndexFunc(nights, func(n storedNight) bool { return n.name == name }); i >= 0 {
			return part{storedNight: nights[i], from: dir, store: store}, nil
		}
	}
	for _, store := range []string{dir, filepath.Join(dir, "runs")} {
		nights, err := load(store)
		if err != nil {
			return part{}, err
		}
		if len(nights) > 0 {
			return part{storedNight: nights[len(nights)-1], from: dir, store: store}, nil
		}
	}
	return part{}, &harness.UsageError{
		Reason: dir + " has no nightly run: want the runs directory of checker nightly --shard",
	}
}

func shardOf(p part) Shard {
	s, _ := ParseShard(p.Shard) // the record has what ParseShard accepted
	return s
}

// missingShards returns the shards that no part has. Two parts with the same one are an error.
func missingShards(parts []part) (missing []string, err error) {
	of, found := shardOf(parts[0]).Of, make(map[int]string)
	for _, p := range parts {
		s := shardOf(p)
		if s.Of != of {
			return nil, &harness.UsageError{Reason: fmt.Sprintf("%s and %s are not parts of one nightly run: shards %q and %q",
				parts[0].from, p.from, parts[0].Shard, p.Shard)}
		}
		if other, twice := found[s.Nth]; twice && of > 0 {
			return nil, &harness.UsageError{Reason: fmt.Sprintf("%s and %s are both part %s", other, p.from, p.Shard)}
		}
		found[s.Nth] = p.from
	}
	for nth := 1; nth <= of; nth++ {
		if found[nth] == "" {
			missing = append(missing, Shard{nth, of}.String())
		}
	}
	return missing, nil
}

// copyRuns copies the directories of the part's runs, unless they are in the store already.
func (p *part) copyRuns(runs string) error {
	here, err := os.Stat(p.store)
	if err != nil {
		return fmt.Errorf("merge %s: %w", p.from, err)
	}
	p.paths = make(map[string]string)
	for _, path := range p.runPaths() {
		source := filepath.Join(p.store, filepath.FromSlash(path))
		if there, err := os.Stat(runs); err == nil && os.SameFile(here, there) || !files.Exists(source) {
			p.paths[path] = path
			continue
		}
		name, stamp := filepath.Split(filepath.FromSlash(path))
		target := filepath.Join(runs, name, stamp)
		for n := 2; files.Exists(target); n++ { // another part ran a repetition of the test in the same second
			target = filepath.Join(runs, name, fmt.Sprintf("%s-%d", stamp, n))
		}
		if err := os.CopyFS(target, os.DirFS(source)); err != nil {
			return fmt.Errorf("merge %s: %w", p.from, err)
		}
		p.paths[path] = filepath.ToSlash(filepath.Join(name, filepath.Base(target)))
	}
	return nil
}

func (p *part) runPaths() []string {
	paths := lists.Map(p.Made, func(m results.Made) string { return m.Path })
	for i := range p.Tests {
		for _, run := range runsOf(&p.Tests[i]) {
			paths = append(paths, run.Path)
		}
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool {
		return path == "" || !filepath.IsLocal(filepath.FromSlash(path))
	})
}

// runsOf returns pointers to all runs of a test.
func runsOf(t *results.NightTest) []*results.NightRun {
	var runs []*results.NightRun
	if t.Run != nil {
		runs = append(runs, t.Run)
	}
	for i := range t.Again {
		runs = append(runs, &t.Again[i])
	}
	for i := range t.Failed {
		runs = append(runs, &t.Failed[i])
	}
	for _, f := range slices.Concat(t.Failures, t.Suspects) {
		if f.Run != nil {
			runs = append(runs, f.Run)
		}
	}
	return runs
}

// join returns one record with the tests of all parts.
func join(parts []part) *results.Night {
	night := *parts[0].Night
	night.Command = strings.Replace(night.Command, " --shard="+night.Shard, "", 1)
	night.Shard, night.Tests, night.Made, night.Removed = "", nil, nil, nil
	night.Worse, night.Notes, night.Assertions, night.LeftOut = nil, nil, nil, parts[0].LeftOut
	night.Compared = "Throughput and recovery were compared for each part alone."
	var machines []string
	for i := range parts {
		p := &parts[i]
		for t := range p.Tests {
			for _, run := range runsOf(&p.Tests[t]) {
				run.Path = cmp.Or(p.paths[run.Path], run.Path)
			}
		}
		for m := range p.Made {
			p.Made[m].Path = cmp.Or(p.paths[p.Made[m].Path], p.Made[m].Path)
		}
		night.Tests = append(night.Tests, p.Tests...)
		night.Made = append(night.Made, p.Made...)
		night.Removed = append(night.Removed, p.Removed...)
		night.Worse = append(night.Worse, p.Worse...)
		night.Notes = append(night.Notes,
			lists.Filter(p.Notes, func(note string) bool { return !slices.Contains(night.Notes, note) })...)
		for _, a := range p.Assertions {
			addAssertion(&night, a)
		}
		night.Spent = max(night.Spent, p.Spent)
		if p.Started.Before(night.Started) {
			night.Started = p.Started
		}
		if p.Ended.After(night.Ended) {
			night.Ended = p.Ended
		}
		machines = append(machines, p.Machine)
	}
	if night.Ended.IsZero() {
		night.Ended = time.Now()
	}
	slices.Sort(machines)
	night.Machine = words.Plural(len(parts), "machine") + ": " + strings.Join(slices.Compact(machines), "; ")
	return &night
}
