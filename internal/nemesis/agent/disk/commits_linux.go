package disk

import (
	"slices"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/journal"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// syncPoint is an fsync that has begun. It covers the changes up to the sequence number mark.
type syncPoint struct {
	journal.Sync[inode]
	mark uint64
	keys keyscan.Sync
}

// begin is called before an fsync.
func (l *undoLog) begin(fd int, call journal.Call) (syncPoint, error) {
	key, _, err := inodeOf(fd)
	if err != nil {
		return syncPoint{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.files[key]; f != nil {
		f.sealed = true
	}
	return syncPoint{l.journal.Begin(key, call), l.next, l.keys.BeginSync(key.number)}, nil
}

// synced is called after an fsync of a file or directory that succeeded.
func (l *undoLog) synced(point syncPoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.files[point.File]; f != nil {
		l.saveContent(f, point.mark)
	}
	point.keys.Finish()
	l.journal.Finish(point.Sync, l.files[point.File] == nil)
	switch {
	case l.strict:
		l.saveDirectory(point.File, point.mark)
	case point.Commits:
		l.commit(point.mark)
	}
}

// syncedAll is called for a sync of the whole file system.
func (l *undoLog) syncedAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.files {
		l.saveContent(f, l.next)
	}
	l.keys.SyncedAll()
	l.keepNames(nil)
	l.journal = journal.Journal[inode]{}
}

// touch notes a change of the attributes of the file at a path.
func (l *undoLog) touch(path string) {
	var st unix.Stat_t
	if err := unix.Lstat(path, &st); err != nil {
		return // it was removed
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.journal.Touched(inode{st.Dev, st.Ino})
}

// reallocated notes that an open file is new, or that fallocate has changed its blocks from an offset on.
func (l *undoLog) reallocated(fd int, offset int64) {
	key, _, err := inodeOf(fd)
	if err != nil {
		return // its fsync fails too
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.journal.Resized(key, offset)
}

func (l *undoLog) saveContent(f *file, mark uint64) {
	var saved, left []*change
	for _, c := range f.changes {
		if c.seq > mark || c.lost {
			left = append(left, c)
		} else {
			saved = append(saved, c)
		}
	}
	l.keep(f, f.dropOverwritten(left, saved))
}

// commit saves the changes of names and the truncations up to a mark.
func (l *undoLog) commit(mark uint64) {
	l.keepNames(slices.DeleteFunc(slices.Clone(l.names), func(c *nameChange) bool { return c.seq <= mark }))
	for _, f := range l.files {
		if f.resized && f.lost == 0 { // after a failed fsync, only an fsync of this file saves its size
			l.saveTruncations(f, mark)
		}
	}
}

// saveTruncations saves the sizes that were set up to a mark, but not the writes between them.
func (l *undoLog) saveTruncations(f *file, mark uint64) {
	var left []*change
	for _, c := range f.changes {
		if !c.resize || c.seq > mark {
			left = append(left, c)
			continue
		}
		left = slices.DeleteFunc(left, func(write *change) bool { return write.off >= c.to })
		for i, write := range left {
			left[i] = write.part(write.off, min(write.off+write.n, c.to))
			left[i].size = c.to
		}
	}
	f.resized = slices.ContainsFunc(left, func(c *change) bool { return c.resize })
	f.sealed = true
	l.keep(f, left)
}

// saveDirectory saves the changes of the names in one directory up to a mark.
func (l *undoLog) saveDirectory(dir inode, mark uint64) {
	if l.dirs[dir] == nil {
		return
	}
	sync := journal.NewDirectorySync(dir)
	var left []*nameChange
	for _, c := range slices.Backward(l.names) {
		if c.seq > mark || !sync.Saves(c.directories()) {
			left = append(left, c)
		}
	}
	slices.Reverse(left)
	l.keepNames(left)
}

func (c *nameChange) directories() journal.NameChange[inode] {
	involved := journal.NameChange[inode]{In: c.at.dir.key}
	if c.from.dir != nil {
		involved.From = c.from.dir.key
	}
	if c.kind == nameMade {
		involved.Created = c.what
	}
	if c.isDir {
		involved.Removed = c.gone
	}
	return involved
}
