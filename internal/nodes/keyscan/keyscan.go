// Package keyscan finds the keys of scripts in the files of a node, without knowing any format.
//
// A [Watcher] records when a file gets a key, when that is synced, and when it is gone. The disk layer and the
// simulated disks tell it of each write and each fsync. Anything else calls [Watcher.Poll] at intervals.
package keyscan

import (
	"io"
	"math"
	"slices"
	"sync"
	"time"
)

// Files are the files of a node.
type Files interface {
	// List returns the regular files in a fixed order, also with an error. [fs.ErrNotExist] means that a file was removed
	// or renamed meanwhile.
	List() ([]Info, error)
	// Open opens a file for reading. If the result is an [io.Closer], the caller closes it.
	Open(Info) (io.ReaderAt, error)
}

// Info describes a file.
type Info struct {
	Name    string
	Inode   uint64 // stays the same when the file is renamed
	Created int64  // tells two files apart that had the same inode, which ext4 reuses at once
	Size    int64
	Changed int64 // differs after a write, unless that went through mapped memory or followed the last one closely
}

// Watcher has the observations of one node. It is safe for concurrent use. A nil watcher ignores what it is told.
type Watcher struct {
	files     Files
	now       func() time.Duration
	seesSyncs bool

	mu       sync.Mutex
	present  []*file // in the order of the list
	byInode  map[uint64]*file
	removed  []*file       // whose keys are not yet recorded as gone
	numbered int           // the files that have had a key
	listed   time.Duration // when the last complete look began
	buffer   []byte
	work     int64 // the bytes that were read, and an estimate for the rest
	changes  []Change
	weight   int // of the changes
	partial  bool
}

const (
	// The weight of changes is about their size in JSON, in units of 20 bytes. A reply of an agent has at most 1 MiB.
	maxWeight       = 200_000 // after which a watcher ends
	maxReportWeight = 20_000
	changeWeight    = 5    // plus one for each run of keys
	maxRuns         = 1000 // in one change

	workPerName = 4 << 10 // listing a file takes as long as reading so many bytes
)

// New returns a watcher of files that have no keys yet, so it never reads those that do not change. seesSyncs is true
// if the caller tells it of each change and each fsync.
func New(files Files, now func() time.Duration, seesSyncs bool) *Watcher {
	w := &Watcher{files: files, now: now, seesSyncs: seesSyncs}
	w.look(func(*file, Info) bool { return false })
	for _, f := range w.present {
		f.isOld = true
	}
	return w
}

// Poll reads the files that may have changed, and returns how much work that was, in bytes.
func (w *Watcher) Poll() (work int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.hasEnded() {
		return 0
	}
	w.work = 0
	now := w.now()
	w.look(func(f *file, info Info) bool { return f.needsPoll(info, now) })
	return w.work
}

// NamesChanged is called after a file or a directory was created, renamed or removed.
func (w *Watcher) NamesChanged() {
	w.locked(func() { w.look(func(f *file, _ Info) bool { return f.isNew }) })
}

// AllChanged is called after a change of any files, such as a power failure.
func (w *Watcher) AllChanged() {
	w.locked(func() { w.look(func(*file, Info) bool { return true }) })
}

// Watches reports whether the watcher searches a file for keys.
func (w *Watcher) Watches(inode uint64) (watches bool) {
	w.locked(func() { watches = w.byInode[inode] != nil })
	return watches
}

// Wrote is called after the bytes between two offsets of a file have changed. A truncation changes all up to [End].
func (w *Watcher) Wrote(inode uint64, content io.ReaderAt, from, to int64) {
	w.locked(func() {
		f := w.byInode[inode]
		if f == nil {
			return
		}
		now := w.now()
		if to-from > maxFileBytes {
			w.readAll(f, content, now)
			return
		}
		f.forgetSums(from, to)
		w.search(f, content, from, to)
		w.record(f, now)
	})
}

// End is an offset beyond the end of every file.
const End = math.MaxInt64

// Sync is an fsync that has begun. It covers the keys that its file had then. The zero value covers none.
type Sync struct {
	watcher *Watcher
	file    *file
	keys    []Key
}

// BeginSync is called before an fsync of a file.
func (w *Watcher) BeginSync(inode uint64) (s Sync) {
	w.locked(func() {
		if f := w.byInode[inode]; f != nil && len(f.unsynced) > 0 {
			s = Sync{w, f, slices.Clone(f.unsynced)}
		}
	})
	return s
}

// Finish is called after the fsync has succeeded.
func (s Sync) Finish() {
	s.watcher.locked(func() { s.watcher.add(Synced, s.file, s.file.takeUnsynced(s.keys), s.watcher.now()) })
}

// Lose is called after the fsync has failed in such a way that no later one saves its data.
func (s Sync) Lose() { s.watcher.locked(func() { s.file.takeUnsynced(s.keys) }) }

// SyncedAll is called after a sync of the whole file system.
func (w *Watcher) SyncedAll() {
	w.locked(func() {
		for _, f := range w.present {
			w.add(Synced, f, f.unsynced, w.now())
			f.unsynced = nil
		}
	})
}

// Report is a part of the observations of a [Watcher], with the times of its clock.
type Report struct {
	Skipped int           `json:"skipped,omitempty"` // the number of earlier changes
	Changes []Change      `json:"changes,omitempty"`
	More    bool          `json:"more,omitempty"` // further changes did not fit
	Now     time.Duration `json:"now"`
	Until   time.Duration `json:"until"` // up to which all changes are known

	SeesSyncs bool `json:"seesSyncs,omitempty"`
	Partial   bool `json:"partial,omitempty"` // some file could not be read completely
	Ended     bool `json:"ended,omitempty"`   // there were too many changes
}

// Report returns the changes after those that the caller has already.
func (w *Watcher) Report(skipped int) Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := Report{Now: w.now(), Until: w.listed, SeesSyncs: w.seesSyncs, Partial: w.partial, Ended: w.hasEnded()}
	if w.seesSyncs {
		r.Until = r.Now
	}
	if r.Ended {
		r.Until = w.changes[len(w.changes)-1].After
	}
	r.Skipped = min(max(skipped, 0), len(w.changes))
	weight := 0
	for _, c := range w.changes[r.Skipped:] {
		weight += changeWeight + len(c.Keys)
		r.More = weight > maxReportWeight
		if r.More {
			break
		}
		r.Changes = append(r.Changes, c)
	}
	return r
}

func (w *Watcher) hasEnded() bool { return w.weight > maxWeight }

// locked calls f under the lock, unless the watcher is nil or has ended.
func (w *Watcher) locked(f func()) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasEnded() {
		f()
	}
}

// add records a change that has happened since a time.
func (w *Watcher) add(kind Kind, f *file, keys []Key, after time.Duration) {
	for part := range slices.Chunk(KeysOf(keys...), maxRuns) {
		w.addChange(Change{Kind: kind, Keys: part, After: after}, f)
	}
}

func (w *Watcher) addChange(c Change, f *file) {
	if w.hasEnded() {
		return
	}
	if f.number == 0 {
		w.numbered++
		f.number = w.numbered
	}
	c.File = f.number
	c.Old = f.isOld
	c.By = w.now()
	w.changes = append(w.changes, c)
	w.weight += changeWeight + len(c.Keys)
}
