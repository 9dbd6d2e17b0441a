package disk

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/raftnode/internal/varint"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/wal"
)

// replayed is the part of the log that has been read.
type replayed struct {
	// fromStart: nothing was released between base and the entries. Otherwise base is only the
	// index before the first remaining entry, and restore checks whether a snapshot contains the
	// earlier ones.
	fromStart bool
	base      uint64
	entries   []raft.Entry // after base
}

func (r *replayed) last() uint64 { return r.base + uint64(len(r.entries)) }

// head returns the records at the beginning of each segment: the whole state except the entries.
func (d *Disk) head() [][]byte {
	b := binary.AppendUvarint([]byte{recordHead}, d.incarnation)
	return [][]byte{appendPosition(appendHardState(b, d.hard), d.snapshot)}
}

func (d *Disk) replay(number uint64, record []byte) error {
	in := varint.NewReader(record[1:])
	switch record[0] {
	case recordHead:
		return d.replayHead(number, in)
	case recordBoot:
		incarnation := in.Next()
		if err := end(in); err != nil || incarnation != d.incarnation+1 {
			return fmt.Errorf("%w: start number %d after %d", wal.ErrCorrupt, incarnation, d.incarnation)
		}
		d.incarnation = incarnation
		return nil
	case recordSnapshot:
		taken := readPosition(in)
		if err := end(in); err != nil || taken.index <= d.snapshot.index {
			return fmt.Errorf("%w: a snapshot at %d after one at %d", wal.ErrCorrupt, taken.index, d.snapshot.index)
		}
		d.snapshot = taken
		return nil
	case recordWrite:
		w, err := decodeWrite(record)
		if err != nil {
			return fmt.Errorf("%w: %w", wal.ErrCorrupt, err)
		}
		d.supersede(w)
		return d.replayWrite(number, w)
	}
	return fmt.Errorf("%w: record of unknown type %d", wal.ErrCorrupt, record[0])
}

// replayHead restores what released segments contained from the first head. Every later head
// repeats what was already read.
func (d *Disk) replayHead(number uint64, in *varint.Reader) error {
	incarnation, hard, snapshot := in.Next(), readHardState(in), readPosition(in)
	if err := end(in); err != nil {
		return fmt.Errorf("%w: head: %w", wal.ErrCorrupt, err)
	}
	first := len(d.segments) == 0
	d.recordSegment(number, 0)
	if first {
		d.replayed.fromStart = number == 1
		d.incarnation, d.hard, d.snapshot = incarnation, hard, snapshot
		return nil
	}
	if incarnation != d.incarnation || hard != d.hard || snapshot != d.snapshot {
		return fmt.Errorf("%w: the head has start number %d, %+v and snapshot %d, but the records before it %d, %+v and %d",
			wal.ErrCorrupt, incarnation, hard, snapshot.index, d.incarnation, d.hard, d.snapshot.index)
	}
	return nil
}

func (d *Disk) replayWrite(number uint64, w write) error {
	r := &d.replayed
	if w.hard != (raft.HardState{}) {
		d.hard = w.hard
	}
	if w.installed != (position{}) {
		d.snapshot = w.installed
		*r = replayed{fromStart: true, base: w.installed.index}
	}
	if len(w.entries) == 0 {
		return nil
	}
	first := w.entries[0].Index
	d.recordSegment(number, w.entries[len(w.entries)-1].Index)
	if !r.fromStart && (first <= r.base || len(r.entries) == 0) {
		r.base, r.entries = first-1, nil
	}
	if first <= r.base || first > r.last()+1 {
		return fmt.Errorf("%w: entry %d after a log of entries %d to %d", wal.ErrCorrupt, first, r.base+1, r.last())
	}
	r.entries = append(r.entries[:first-r.base-1], w.entries...)
	return nil
}

// restore returns a storage with the replayed state.
func (d *Disk) restore() (*raft.MemoryStorage, error) {
	r, storage := &d.replayed, raft.NewMemoryStorage()
	if !r.fromStart && len(r.entries) == 0 {
		r.base = d.snapshot.index
	}
	switch {
	case r.base > d.snapshot.index:
		return nil, fmt.Errorf("%w: entries are missing: the first is %d, but the snapshot ends at %d", wal.ErrCorrupt,
			r.base+1, d.snapshot.index)
	case d.snapshot.index > r.last():
		return nil, fmt.Errorf("%w: it ends at entry %d, before its snapshot at %d", wal.ErrCorrupt,
			r.last(), d.snapshot.index)
	case d.hard.Commit > r.last():
		return nil, fmt.Errorf("%w: it ends at entry %d, but its commit index is %d", wal.ErrCorrupt, r.last(), d.hard.Commit)
	}
	if d.snapshot.index > 0 {
		snapshot, content, err := d.LoadSnapshot(d.snapshot.index)
		if err != nil {
			return nil, err
		}
		if err := content.Close(); err != nil {
			return nil, err
		}
		if term := snapshot.Metadata.Term; term != d.snapshot.term {
			return nil, fmt.Errorf("%w: snapshot %d has term %d, but the log has term %d", wal.ErrCorrupt,
				d.snapshot.index, term, d.snapshot.term)
		}
		if err := storage.ApplySnapshot(snapshot); err != nil {
			return nil, err
		}
	}
	hard := d.hard
	// The commit index alone is not always synced: the snapshot may contain a higher one.
	hard.Commit = max(hard.Commit, d.snapshot.index)
	storage.SetHardState(hard)
	// The clone releases the memory of the entries that the snapshot contains.
	return storage, storage.Append(slices.Clone(r.entries[d.snapshot.index-r.base:]))
}
