// Package disk stores a node's durable state: its write-ahead log and its snapshots, which are
// consistent with each other after a crash at any time.
//
// [Open] returns the durable state as a raft.MemoryStorage. From then on the owner updates that
// storage itself, and passes each change to the Disk as well. A snapshot is first saved as a file
// ([Disk.SaveSnapshot]). It takes effect once the log refers to it: after [Disk.CommitSnapshot] for
// a snapshot of this node's state machine, after [Disk.Append] for one that replaces the log. Then
// [Disk.Compact] frees the space of the entries that the snapshot contains.
//
// Several Raft groups share one log. Each has a Disk of its own, which [Disk.Group] returns.
package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/capsize-raft/capsize/raftnode/files"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/snap"
	"github.com/capsize-raft/capsize/raftnode/wal"
)

// Options locate a node's data.
type Options struct {
	FS      files.FS
	Dir     string
	Cluster string // Open rejects the data of another cluster or node
	Node    uint64
	// SegmentBytes and AllocateBytes are for the log; 0 means its defaults.
	SegmentBytes, AllocateBytes int64
	// Groups is the number of Raft groups; 0 means 1. Open rejects data with another number.
	Groups int
}

// Disk is the durable state of a Raft group on a node. SaveSnapshot and LoadSnapshot are safe for
// concurrent use; the other methods are not, even for different groups.
type Disk struct {
	log       groupLog
	snapshots func() (*snap.Dir, error) // opens the directory at the first call
	cleaned   uint64                    // index of the snapshot before which all are removed
	report    wal.Report
	buf       []byte

	// As of the last append.
	incarnation uint64
	hard        raft.HardState
	snapshot    position // the one that the log refers to
	segments    []segment

	replayed replayed // while Open runs
	storage  *raft.MemoryStorage
}

// segment is a segment of the log that was not released, with the last entry in it.
type segment struct {
	number uint64
	last   uint64
}

// Open reads the stored state, and durably records a new start of the node. It returns the disk of group 0.
func Open(o Options) (*Disk, error) {
	log := &sharedLog{groups: make([]*Disk, max(o.Groups, 1))}
	for i := range log.groups {
		dir, owner := snapshotDir(o.Dir), fmt.Sprintf("node %d of cluster %q", o.Node, o.Cluster)
		if i > 0 {
			dir, owner = filepath.Join(dir, strconv.Itoa(i)), fmt.Sprintf("group %d on %s", i, owner)
		}
		open := sync.OnceValues(func() (*snap.Dir, error) { return snap.OpenDir(o.FS, dir, owner) })
		log.groups[i] = &Disk{log: groupLog{log, i}, snapshots: open}
	}
	d := log.groups[0]
	if err := d.open(o); err != nil {
		if log.WAL != nil {
			err = errors.Join(err, d.log.Close())
		}
		return nil, fmt.Errorf("open data in %s: %w", o.Dir, err)
	}
	return d, nil
}

// Owner returns the ID of the node whose data is in a directory. found is false if there is none
// yet.
func Owner(fs files.FS, dir string) (node uint64, found bool, err error) {
	owner, found, err := wal.Owner(fs, logDir(dir))
	if err != nil {
		return 0, false, fmt.Errorf("find the owner of the data in %s: %w", dir, err)
	}
	return owner.Node, found, nil
}

func logDir(dir string) string { return filepath.Join(dir, "log") }

func snapshotDir(dir string) string { return filepath.Join(dir, "snapshots") }

// segmentBytesPerGroup keeps the heads of all groups a small part of a segment.
const segmentBytesPerGroup = 256

func (d *Disk) open(o Options) error {
	_, err := d.snapshots()
	if err == nil && d.log.several() {
		if o.SegmentBytes > 0 {
			o.SegmentBytes = max(o.SegmentBytes, segmentBytesPerGroup*int64(o.Groups))
		}
		err = o.FS.SyncDir(snapshotDir(o.Dir)) // a killed process may have created the directory of a group
	}
	if err != nil {
		return err
	}
	d.log.WAL, d.report, err = wal.Open(wal.Options{
		FS: o.FS, Dir: logDir(o.Dir), Identity: wal.Identity{Cluster: o.Cluster, Node: o.Node},
		SegmentBytes: o.SegmentBytes, AllocateBytes: o.AllocateBytes, Head: d.log.head,
	}, d.log.replay)
	if err != nil {
		return err
	}
	for i, group := range d.log.groups {
		if err := group.finishReplay(); err != nil && d.log.several() {
			return fmt.Errorf("group %d: %w", i, err)
		} else if err != nil {
			return err
		}
	}
	d.incarnation++
	boot := binary.AppendUvarint([]byte{recordBoot}, d.incarnation)
	return errors.Join(d.log.Append(boot), d.Sync())
}

// finishReplay creates the storage, and removes the snapshots that the log does not refer to.
func (d *Disk) finishReplay() (err error) {
	if d.storage, err = d.restore(); err != nil {
		return err
	}
	d.replayed, d.cleaned = replayed{}, d.snapshot.index
	if d.log.group > 0 && d.snapshot.index == 0 {
		return nil // the directories of a thousand new groups would take a thousand syncs
	}
	return d.removeSnapshots(func(index uint64) bool { return index != d.snapshot.index })
}

// Group returns the disk of a Raft group of the same node. Sync and Close of any group cover all groups.
func (d *Disk) Group(group int) *Disk { return d.log.groups[group] }

// Storage returns the state that was stored when the disk was opened.
func (d *Disk) Storage() *raft.MemoryStorage { return d.storage }

// Incarnation returns the number of this start of the node, from 1. It is durable before Open
// returns.
func (d *Disk) Incarnation() uint64 { return d.Group(0).incarnation }

// Report returns what Open found in the log.
func (d *Disk) Report() wal.Report { return d.Group(0).report }

// Append appends a write to the log. The write is durable after Sync. A zero hard state means that
// it did not change. If installed is not nil, that snapshot, which must be saved, replaces the
// whole log. Then the log is truncated at the index of the first entry, and the entries are
// appended.
func (d *Disk) Append(hard raft.HardState, installed *raft.Snapshot, entries []raft.Entry) error {
	w := write{hard: hard, entries: entries}
	if installed != nil {
		w.installed = position{installed.Metadata.Index, installed.Metadata.Term}
		d.snapshot = w.installed
	}
	if hard != (raft.HardState{}) {
		d.hard = hard
	}
	d.supersede(w)
	if n := len(entries); n > 0 {
		d.recordSegment(d.log.Segment(), entries[n-1].Index)
	}
	return encodeWrite(&d.buf, w, d.log.Append)
}

// recordSegment records that a segment exists and contains entries up to last.
func (d *Disk) recordSegment(number, last uint64) {
	if n := len(d.segments); n == 0 || d.segments[n-1].number != number {
		d.segments = append(d.segments, segment{number: number})
	}
	s := &d.segments[len(d.segments)-1]
	s.last = max(s.last, last)
}

// Sync makes all appended writes durable.
func (d *Disk) Sync() error { return d.log.Sync() }

// CommitSnapshot durably records that a saved snapshot replaces the log up to its index, and
// removes older ones. If a newer snapshot is already recorded, it only removes this one.
func (d *Disk) CommitSnapshot(s raft.SnapshotMetadata) error {
	if s.Index <= d.snapshot.index {
		d.cleaned = 0
		if err := d.log.Sync(); err != nil { // the newer one can be an installed one whose record is not durable yet
			return err
		}
		return d.RemoveOldSnapshots()
	}
	d.snapshot = position{s.Index, s.Term}
	record := appendPosition([]byte{recordSnapshot}, d.snapshot)
	if err := errors.Join(d.log.Append(record), d.log.Sync()); err != nil {
		return err
	}
	return d.RemoveOldSnapshots()
}

// RemoveOldSnapshots removes the snapshots that are older than the current one, which must be
// durable in the log. With several groups it does that for all of them, and removes the segments
// that none needs.
func (d *Disk) RemoveOldSnapshots() error {
	if d.log.several() {
		return d.log.removeObsolete()
	}
	return d.removeOlderSnapshots()
}

func (d *Disk) removeOlderSnapshots() error {
	return d.removeSnapshots(func(index uint64) bool { return index < d.snapshot.index })
}

// Compact frees the space of entries up to index, by removing the segments that contain nothing
// else. The snapshot must contain these entries.
func (d *Disk) Compact(index uint64) error {
	if index > d.snapshot.index {
		return fmt.Errorf("compact the log up to %d: the snapshot only contains entries up to %d", index, d.snapshot.index)
	}
	kept := d.segments
	for len(kept) > 0 && kept[0].last <= index && kept[0].number < d.log.Segment() {
		kept = kept[1:]
	}
	d.segments = kept
	first := d.log.Segment()
	if len(kept) > 0 {
		first = kept[0].number
	}
	return d.log.Release(first)
}

func (d *Disk) removeSnapshots(obsolete func(index uint64) bool) error {
	dir, err := d.snapshots()
	if err != nil {
		return err
	}
	indexes, err := dir.List()
	if err != nil {
		return err
	}
	for _, index := range indexes {
		if obsolete(index) {
			if err := dir.Remove(index); err != nil {
				return err
			}
		}
	}
	return nil
}

// SaveSnapshot writes a snapshot to a file: raft's metadata and the content.
func (d *Disk) SaveSnapshot(s *raft.Snapshot, content func(io.Writer) error) error {
	dir, err := d.snapshots()
	if err != nil {
		return err
	}
	return dir.Save(s.Metadata.Index, raft.EncodeSnapshot(nil, s), content)
}

// LoadSnapshot opens the saved snapshot of that index. The caller must read and close the content,
// whose checksums are verified while it is read.
func (d *Disk) LoadSnapshot(index uint64) (*raft.Snapshot, io.ReadCloser, error) {
	dir, err := d.snapshots()
	if err != nil {
		return nil, nil, err
	}
	meta, content, err := dir.Open(index)
	if err != nil {
		return nil, nil, err
	}
	s, err := raft.DecodeSnapshot(meta)
	if err != nil || s.Metadata.Index != index {
		err = fmt.Errorf("%w: the metadata of snapshot %d is not its own: %w", snap.ErrCorrupt, index, err)
		return nil, nil, errors.Join(err, content.Close())
	}
	return s, content, nil
}

// Close closes the log without syncing it.
func (d *Disk) Close() error { return d.log.Close() }
