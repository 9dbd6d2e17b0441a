package nightly

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/commands/store"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// cleaner limits the disk space of nightly runs. It only touches runs that a nightly run recorded
// and whose ID is still the same. A run with a file called keep in its directory remains complete.
type cleaner struct {
	root   string
	keep   Keep
	nights []storedNight // the current one last
	out    io.Writer
	runs   map[string]*storedRun // by path
	total  int64
}

// storedRun is a run of a nightly run.
type storedRun struct {
	path, id string
	night    string
	started  time.Time
	valid    bool // or as expected
	trimmed  bool
	size     int64
}

// trimmedFiles are deleted first. Reports, verdict and plan remain.
var trimmedFiles = []string{"history.jsonl", "nodes", "cluster"}

// keepFile protects a run directory.
const keepFile = "keep"

func newCleaner(root string, keep Keep, nights []storedNight, out io.Writer) *cleaner {
	k := &cleaner{root: root, keep: keep, nights: nights, out: out, runs: make(map[string]*storedRun)}
	for _, night := range nights {
		k.add(night)
	}
	return k
}

// add adds the runs of a nightly run that are new.
func (k *cleaner) add(night storedNight) {
	expected := make(map[string]bool)
	for i := range night.Tests {
		if t := &night.Tests[i]; t.Outcome == results.Foreseen && t.Run != nil {
			expected[t.Run.Path] = true
		}
	}
	for _, run := range night.Made {
		// Killed runs and expected violations are not needed for an analysis.
		valid := run.Verdict == string(checkers.Valid) || run.Verdict == "" || expected[run.Path]
		k.addRun(storedRun{path: run.Path, id: run.ID, night: night.name, started: run.Started, valid: valid})
	}
}

// addRun adds a run with its size, unless the cleaner has it already or must not touch it.
func (k *cleaner) addRun(r storedRun) {
	if k.runs[r.path] != nil || !k.isRun(r.path, r.id) {
		return
	}
	r.size = sizeOf(k.at(r.path))
	r.trimmed = !files.Exists(filepath.Join(k.at(r.path), trimmedFiles[0]))
	k.runs[r.path] = &r
	k.total += r.size
}

// isRun reports whether a path is a directory <name>/<time> in the store, not a link, with the run
// of that ID.
func (k *cleaner) isRun(path, id string) bool {
	name, at, two := strings.Cut(path, "/")
	if !two || id == "" || !filepath.IsLocal(path) || strings.Contains(at, "/") || strings.HasPrefix(name, ".") ||
		strings.HasPrefix(at, ".") || name == nightsDir {
		return false
	}
	for _, dir := range []string{name, path} {
		if info, err := os.Lstat(k.at(dir)); err != nil || !info.IsDir() {
			return false
		}
	}
	run, err := rundir.LoadFacts(harness.Directory(k.at(path)))
	return err == nil && run.ID == id
}

func (k *cleaner) at(path string) string { return filepath.Join(k.root, filepath.FromSlash(path)) }

// afterTest adds the runs of the last test, and deletes runs if the total size is exceeded.
func (k *cleaner) afterTest(n *results.Night) error {
	k.add(k.nights[len(k.nights)-1])
	if k.total > int64(k.keep.Total) {
		return k.clean(n)
	}
	return nil
}

// clean trims old valid runs, deletes the oldest nightly runs, and then limits the total size.
func (k *cleaner) clean(n *results.Night) error {
	current := k.nights[len(k.nights)-1].name
	old := time.Now().AddDate(0, 0, -k.keep.Days)
	var problems []error
	problems = append(problems, k.each(k.trim, n, func(r *storedRun) bool { return r.valid && r.started.Before(old) }))
	for len(k.nights) > k.keep.Nights {
		name := k.nights[0].name
		problems = append(problems, k.each(k.remove, n, func(r *storedRun) bool { return r.night == name }))
		for _, t := range k.nights[0].Tests {
			for _, search := range t.SearchDirs() {
				if isSearch(search) && !files.Exists(filepath.Join(k.at(search), keepFile)) {
					problems = append(problems, k.delete(search))
				}
			}
		}
		problems = append(problems, k.delete(nightsDir, name))
		k.say(n, "removed the nightly run "+name)
		k.nights = k.nights[1:]
	}
	if err := errors.Join(append(problems, k.limitSize(n, current))...); err != nil {
		return fmt.Errorf("clean up %s: %w", k.root, err)
	}
	return nil
}

// limitSize trims and removes runs, valid ones first, until the total size is within its limit. Of the current nightly
// run it removes nothing, and trims only valid and repeated runs.
func (k *cleaner) limitSize(n *results.Night, current string) error {
	full := func() bool { return k.total > int64(k.keep.Total) }
	return errors.Join(
		k.each(k.trim, n, func(r *storedRun) bool { return full() && r.valid }),
		k.each(k.remove, n, func(r *storedRun) bool { return full() && r.valid && r.night != current }),
		k.each(k.remove, n, func(r *storedRun) bool { return full() && r.night != current }),
		k.each(k.trim, n, func(r *storedRun) bool { return full() && strings.HasSuffix(path.Dir(r.path), results.Again) }),
	)
}

// each calls do for the matching runs, the oldest first.
func (k *cleaner) each(do func(*results.Night, *storedRun) error, n *results.Night, which func(*storedRun) bool) error {
	var problems []error
	for _, r := range k.oldest() {
		if which(r) {
			problems = append(problems, do(n, r))
		}
	}
	return errors.Join(problems...)
}

// LimitSize trims and removes runs in a directory until their total size is at most max: valid runs
// first, the oldest before the others. It writes each step to out, and returns the number of steps.
func LimitSize(root string, max harness.Bytes, out io.Writer) (int, error) {
	runs, err := store.Open(root)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	all, err := runs.Runs()
	if err != nil {
		return 0, err
	}
	k := newCleaner(root, Keep{Total: max}, nil, out)
	for _, run := range all {
		k.addRun(storedRun{path: run.Path, id: run.ID, started: run.Started, valid: run.Verdict == string(checkers.Valid)})
	}
	var steps results.Night
	err = k.limitSize(&steps, "none")
	return len(steps.Removed), err
}

func (k *cleaner) oldest() []*storedRun {
	return slices.SortedFunc(maps.Values(k.runs), func(a, b *storedRun) int {
		return cmp.Or(a.started.Compare(b.started), cmp.Compare(a.path, b.path))
	})
}

// deletable reports whether a run is unchanged, not protected by a file called keep, and not in progress.
func (k *cleaner) deletable(r *storedRun) bool {
	return k.isRun(r.path, r.id) && !files.Exists(filepath.Join(k.at(r.path), keepFile)) &&
		!harness.Directory(k.at(r.path)).InProgress()
}

func (k *cleaner) trim(n *results.Night, r *storedRun) error {
	if r.trimmed || !k.deletable(r) {
		return nil
	}
	r.trimmed = true
	for _, name := range trimmedFiles {
		if err := k.delete(r.path, name); err != nil {
			return err
		}
	}
	left := sizeOf(k.at(r.path))
	k.say(n, fmt.Sprintf("trimmed %s to its reports (%s)", r.path, megabytes(r.size-left)))
	k.total -= r.size - left
	r.size = left
	return nil
}

func (k *cleaner) remove(n *results.Night, r *storedRun) error {
	if !k.deletable(r) {
		return nil
	}
	if err := k.delete(r.path); err != nil {
		return err
	}
	delete(k.runs, r.path)
	k.total -= r.size
	k.say(n, fmt.Sprintf("removed %s (%s)", r.path, megabytes(r.size)))
	_ = os.Remove(filepath.Dir(k.at(r.path))) // the directory of the test, if it is empty
	return nil
}

// delete removes a path in the store. Symbolic links cannot lead it outside.
func (k *cleaner) delete(names ...string) error {
	store, err := os.OpenRoot(k.root)
	if err != nil {
		return err
	}
	return errors.Join(store.RemoveAll(filepath.FromSlash(path.Join(names...))), store.Close())
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

func (k *cleaner) say(n *results.Night, what string) {
	n.Removed = append(n.Removed, what)
	fmt.Fprintln(k.out, what)
}

// sizeOf returns the total size of the files in a directory. Files may be removed meanwhile.
func sizeOf(dir string) int64 {
	var size int64
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil // removed meanwhile
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return nil
	})
	return size
}
