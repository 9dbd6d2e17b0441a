package keyscan

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"slices"
	"time"
)

// look scans the node's files. It lists them, reads the ones for which selects returns true, and records the changes.
func (w *Watcher) look(selects func(*file, Info) bool) {
	began := w.now()
	after := w.listed
	if w.seesSyncs {
		after = began
	}
	infos, err := w.files.List()
	w.work += int64(len(infos)) * workPerName
	if !w.isSettled(err) {
		// The list may lack a file that was being renamed, whose keys would then seem to be gone.
		return
	}
	w.identify(infos)
	first := len(w.changes)
	isComplete := true
	for i, f := range w.present {
		if selects(f, infos[i]) {
			err := w.read(f, infos[i], after)
			isComplete = w.isSettled(err) && isComplete
		} else if f.isNew {
			f.info = infos[i]
			f.isNew = false
		}
	}
	if isComplete {
		w.recordRemovals(infos, after)
		w.listed = began
	}
	// Losses are sorted last, so that a key that has moved between two files never seems to be missing from the node.
	slices.SortStableFunc(w.changes[first:], func(a, b Change) int { return lastIfGone(a) - lastIfGone(b) })
}

func lastIfGone(c Change) int {
	if c.Kind == Gone {
		return 1
	}
	return 0
}

// isSettled reports whether a result is final. It is not if a file has vanished during the scan, because the next scan
// may find it. Any other error is final, and marks the observations as partial.
func (w *Watcher) isSettled(err error) bool {
	if errors.Is(err, fs.ErrNotExist) {
		return false
	}
	w.partial = w.partial || err != nil
	return true
}

// identify matches the listed files with the known ones by their inodes, so that it recognizes a renamed file. It adds
// the known files that are no longer listed to w.removed.
func (w *Watcher) identify(infos []Info) {
	present := make([]*file, len(infos))
	byInode := make(map[uint64]*file, len(infos))
	for i, info := range infos {
		f := cmp.Or(byInode[info.Inode], w.byInode[info.Inode])
		if f == nil || f.info.Created != info.Created {
			f = &file{info: info, isNew: true}
		}
		f.info.Name = info.Name
		present[i] = f
		byInode[info.Inode] = f
	}
	for _, f := range w.present {
		if byInode[f.info.Inode] != f {
			w.removed = append(w.removed, f)
		}
	}
	w.present = present
	w.byInode = byInode
}

// read searches a file, and records its changes with after as their earliest time. If the metadata shows no change,
// earlier polls may have missed one, so the time of the previous read is used instead.
func (w *Watcher) read(f *file, info Info, after time.Duration) error {
	began := w.now()
	content, err := w.files.Open(info)
	if errors.Is(err, fs.ErrNotExist) {
		return err
	}
	looksUnchanged := !w.seesSyncs && !f.isNew && f.looksLike(info)
	if looksUnchanged {
		after = f.read
	} else {
		f.changed = began
	}
	f.info = info
	f.isNew = false
	f.read = began
	if err != nil {
		return err
	}
	if closer, is := content.(io.Closer); is {
		defer func() { _ = closer.Close() }() // The file was only read.
	}
	hasChanged := w.readAll(f, content, after)
	f.isSilent = f.isSilent || hasChanged && looksUnchanged && after-f.changed > timestampPrecision
	return nil
}

// recordRemovals records that the keys of the removed files are gone.
func (w *Watcher) recordRemovals(infos []Info, after time.Duration) {
	for _, f := range w.removed {
		isReplaced := func(info Info) bool { return info.Name == f.info.Name }
		if len(f.keys) > 0 && slices.ContainsFunc(infos, isReplaced) {
			w.addChange(Change{Kind: Replaced, After: after}, f)
		}
		f.replace(0, len(f.matches), nil)
		w.record(f, after)
	}
	w.removed = nil
}

// record records the keys that a file has gained and lost since the last call.
func (w *Watcher) record(f *file, after time.Duration) {
	stored, gone := f.settle()
	w.add(Stored, f, stored, after)
	w.add(Gone, f, gone, after)
	if w.seesSyncs {
		f.takeUnsynced(gone)
		f.unsynced = append(f.unsynced, stored...)
	}
}
