package agent

// This file finds out whether a process keeps its state in its data directory, and where else it writes.
//
// Names do not tell a Raft log from a log for people, and both may have the keys of the clients. But a process reads
// only the former again. So a [storageTracker] watches the files with such a key across a restart.

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

const (
	maxFiles  = 256 // outside of the data that are remembered
	maxListed = 5   // in a report

)

// StorageReport is where a process has written.
type StorageReport struct {
	Data      string   `json:"data"`
	Used      bool     `json:"used,omitempty"`      // Data has held more than a pid file or a lock file
	Elsewhere []string `json:"elsewhere,omitempty"` // if it has not: the largest other files that the process wrote
	ReadBack  []string `json:"readBack,omitempty"`  // files outside of Data from which it restored its state
}

// storageTracker follows one process through its restarts. It can be used concurrently.
type storageTracker struct {
	data   string
	own    []string // files that the agent or the checker reads or writes, each with those that extend its name
	places []string // directories in which the process may write
	since  time.Time

	mu       sync.Mutex
	used     bool
	searched bool
	written  map[string]int64 // sizes of the files outside of data
	reads    readWatch
}

// newStorageTracker returns the tracker of a process that is about to start for the first time. root is the directory
// of its node.
func newStorageTracker(root string, spec clusters.Process) *storageTracker {
	root = resolve(root)
	t := &storageTracker{
		data: resolve(spec.Data), places: placesOf(root, spec), since: time.Now(), written: make(map[string]int64),
	}
	for _, file := range []string{spec.Log, spec.Rotate, spec.Fsyncs, spec.Trace} {
		if file != "" {
			t.own = append(t.own, resolve(file))
		}
	}
	for _, copied := range []string{".kept-", ".original-", ".aside-"} { // by faults
		t.own = append(t.own, t.data+copied)
	}
	t.own = append(t.own, filepath.Join(root, declared.FixedData))
	return t
}

// resolve returns a path without symbolic links, as the kernel reports it. Its end need not exist.
func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolve(parent), filepath.Base(path))
	}
	return path
}

// absolutePath matches a path in an argument or a variable, but not in a URL.
var absolutePath = lazy.Compile(`(?:^|[=\s"'])(/[^\s"',:;]+)`)

// placesOf returns where to look for the files of a process.
func placesOf(root string, spec clusters.Process) []string {
	places := []string{root}
	// Only an image chooses its directory, and it has the whole container.
	if dir := resolve(spec.Dir); !isBelow(dir, root) {
		return append(places, dir, "/")
	}
	for _, word := range slices.Concat(spec.Argv, spec.Env) {
		for _, match := range absolutePath.FindAllStringSubmatch(word, -1) {
			if guest.IsShared(match[1]) { // only the supervisor may resolve it
				places = append(places, match[1])
				continue
			}
			// A directory above the node's may have the files of other nodes.
			if path := resolve(match[1]); !isBelow(root, path) && !isBelow(path, filepath.Dir(root)) {
				places = append(places, path)
			}
		}
	}
	return places
}

func isBelow(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// Measure notes whether the data directory is in use. It must be called before a fault removes something there.
func (t *storageTracker) Measure() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.measure()
}

func (t *storageTracker) measure() {
	var size int64
	_ = filepath.WalkDir(t.data, func(path string, entry fs.DirEntry, err error) error { // errors are skipped
		if t.used {
			return fs.SkipAll
		}
		if err != nil || !entry.Type().IsRegular() {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			size += info.Size() + int64(len(entry.Name()))
		}
		t.used = size >= keyscan.MinStateBytes || keyscan.HasReadyKey([]byte(entry.Name())) || keyscan.FileHasReadyKey(path)
		return nil
	})
}

// Restarting begins to watch the files from which the process may restore its state. The process must not run.
func (t *storageTracker) Restarting() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.search()
	t.reads.forget()
	for path := range t.written {
		if guest.IsShared(path) || keyscan.FileHasReadyKey(path) { // the supervisor has found the key in a shared file
			t.reads.add(path)
		}
	}
}

// Report returns what is known so far. open are the files that the process has open.
func (t *storageTracker) Report(open []string) StorageReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.measure()
	for _, path := range open {
		t.note(path)
	}
	report := StorageReport{Data: t.data, Used: t.used, ReadBack: t.largest(t.reads.read())}
	if !t.used {
		t.search()
		report.Elsewhere = t.largest(slices.Collect(maps.Keys(t.written)))
	}
	return report
}

// Close ends the watches.
func (t *storageTracker) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reads.close()
}

func (t *storageTracker) largest(paths []string) []string {
	slices.SortFunc(paths, func(a, b string) int {
		return cmp.Or(cmp.Compare(t.written[b], t.written[a]), strings.Compare(a, b))
	})
	return paths[:min(len(paths), maxListed)]
}

// search looks for the files that the process has written. It does so once, because it delays a restart.
func (t *storageTracker) search() {
	if t.searched {
		return
	}
	t.searched = true
	for _, place := range t.places {
		if guest.IsShared(place) {
			t.note(place)
		} else {
			keyscan.VisitFiles(place, t.ignores, t.note)
		}
	}
}

// ignores reports whether a file is not examined.
func (t *storageTracker) ignores(path string) bool {
	return isBelow(path, t.data) || isBelow(path, "/proc") || isBelow(path, "/sys") ||
		slices.ContainsFunc(t.own, func(file string) bool { return strings.HasPrefix(path, file) })
}

// note remembers a file if it has changed since the first start.
func (t *storageTracker) note(path string) {
	if !filepath.IsAbs(path) || t.ignores(path) || len(t.written) >= maxFiles {
		return
	}
	if guest.IsShared(path) { // to look at the files of the real machine would make a supervised history depend on them
		for _, file := range guest.SharedState(path) {
			t.written[file] = 0
		}
		return
	}
	info, err := os.Lstat(path)
	if err == nil && info.Mode().IsRegular() && info.ModTime().After(t.since) {
		t.written[path] = info.Size()
	}
}
