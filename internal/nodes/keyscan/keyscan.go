// Package keyscan finds the keys that a script has written in the files of a node, which shows what the node has stored
// and when. It knows no file format, and searches for common encodings of the keys instead. It can therefore miss a
// key, for example in compressed data. It only reads the files, and a [Report] says if it could not read all of them.
//
// A [Watcher] records when a key appears in a file, when it is synced, and when it disappears. The disk layer and the
// simulated disks notify the watcher of each write and each fsync. A caller that cannot see these calls [Watcher.Poll]
// at intervals.
package keyscan

import (
	"io"
	"math"
	"slices"
	"sync"
	"time"
)

// Files gives a [Watcher] access to the files of a node.
type Files interface {
	// List returns the regular files in a fixed order. After an error it still returns the files that it has found.
	// [fs.ErrNotExist] means that a file was removed or renamed during the listing.
	List() ([]Info, error)
	// Open opens a file for reading. If the result is an [io.Closer], the caller closes it.
	Open(Info) (io.ReaderAt, error)
}

// Info describes a file.
type Info struct {
	Name string
	// Inode identifies the file, and stays the same when the file is renamed.
	Inode uint64
	// Created distinguishes two files with the same inode, because ext4 reuses a free inode at once.
	Created int64
	Size    int64
	// Changed is the time of the last change. It can miss a write that went through mapped memory, or that closely
	// followed the previous one.
	Changed int64
}

// Watcher records which keys the files of one node contain over time. It is safe for concurrent use. A nil watcher
// ignores notifications such as [Watcher.Wrote], so a disk need not check whether it is being watched.
type Watcher struct {
	files     Files
	now       func() time.Duration
	seesSyncs bool

	mu sync.Mutex
	// present holds the existing files, in the order in which List returned them.
	present []*file
	byInode map[uint64]*file
	// removed holds the removed files whose keys have not yet been recorded as gone.
	removed []*file
	// numbered counts the files that have ever contained a key.
	numbered int
	// listed is the time at which the last complete scan began.
	listed time.Duration
	buffer []byte
	// work is the cost of the current poll: the bytes that it has read, plus an estimate for listing the files.
	work    int64
	changes []Change
	// weight is the total weight of the changes (see maxWeight).
	weight  int
	partial bool
	late    bool
}

const (
	// The weight of a change approximates its size in JSON, in units of 20 bytes. A watcher stops recording above
	// maxWeight. maxReportWeight keeps a report within the 1 MiB that a reply of an agent may have.
	maxWeight       = 200_000
	maxReportWeight = 20_000
	// changeWeight is the weight of a change without keys. Each range of keys adds one.
	changeWeight = 5
	// maxRanges limits the number of key ranges in one change.
	maxRanges = 1000

	// workPerName is the number of bytes that can be read in the time that it takes to list one file.
	workPerName = 4 << 10
)

// New returns a watcher. It assumes that the files contain no keys yet, so polls skip a file until it changes.
// seesSyncs is true if the caller will notify the watcher of each change and each fsync.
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

// AllChanged is called after an event that may have changed any file, such as a power failure.
func (w *Watcher) AllChanged() {
	w.locked(func() { w.look(func(*file, Info) bool { return true }) })
}

// Watches reports whether the watcher searches a file for keys.
func (w *Watcher) Watches(inode uint64) (watches bool) {
	w.locked(func() { watches = w.byInode[inode] != nil })
	return watches
}

// Wrote is called after the bytes between two offsets of a file have changed. After a truncation, to is [End].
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

// WroteLate is called when the kernel saves a page that a program has changed in mapped memory at an unknown time.
func (w *Watcher) WroteLate() { w.locked(func() { w.late = true }) }

// End is an offset beyond the end of every file.
const End = math.MaxInt64

// Sync is an fsync in progress. It covers only the keys that its file contained when it began. The zero value covers no
// keys.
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

// Report holds a consecutive part of the changes that a [Watcher] has recorded. Its times are on the watcher's clock.
type Report struct {
	// Skipped is the number of changes that precede the ones in this report.
	Skipped int      `json:"skipped,omitempty"`
	Changes []Change `json:"changes,omitempty"`
	// More is true if further changes did not fit into this report.
	More bool          `json:"more,omitempty"`
	Now  time.Duration `json:"now"`
	// Until is the time up to which the watcher knows all changes.
	Until time.Duration `json:"until"`

	SeesSyncs bool `json:"seesSyncs,omitempty"`
	// Partial is true if some file could not be searched completely.
	Partial bool `json:"partial,omitempty"`
	// Late is true if a program may have made a change long before the time that it has here.
	Late bool `json:"late,omitempty"`
	// Ended is true if the watcher has stopped because there were too many changes.
	Ended bool `json:"ended,omitempty"`
}

// Report returns the next changes. skipped is the number of changes that the caller has already received.
func (w *Watcher) Report(skipped int) Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := Report{Now: w.now(), Until: w.listed, SeesSyncs: w.seesSyncs, Partial: w.partial, Ended: w.hasEnded()}
	r.Late = w.late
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

// add records a change to the given keys, which happened between after and now.
func (w *Watcher) add(kind Kind, f *file, keys []Key, after time.Duration) {
	for part := range slices.Chunk(KeysOf(keys...), maxRanges) {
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
