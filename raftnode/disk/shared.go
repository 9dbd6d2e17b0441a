package disk

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/capsize-raft/capsize/raftnode/internal/varint"
	"github.com/capsize-raft/capsize/raftnode/wal"
)

// sharedLog is the log of all Raft groups of a node, so that one sync covers the writes of all of them.
//
// A single group releases segments with [Disk.Compact]. Of several groups, each needs the segments with its entries
// after its snapshot, and the log releases the others whenever a snapshot takes effect.
type sharedLog struct {
	*wal.WAL
	groups  []*Disk
	checked bool // the number of groups in the log
	buf     []byte
	pinning atomic.Pointer[[]int]
}

// groupLog is the part of the shared log that belongs to one group.
type groupLog struct {
	*sharedLog
	group int
}

// pinnedSegments is the number of complete segments above which the groups that need the oldest take a snapshot.
const pinnedSegments = 4

func (l *sharedLog) several() bool { return len(l.groups) > 1 }

// Append appends a record of the group.
func (l groupLog) Append(record []byte) error {
	if l.group > 0 {
		l.buf = l.wrap(l.buf[:0], record)
		record = l.buf
	}
	return l.WAL.Append(record)
}

// wrap appends a record to b, after the number of its group unless that is 0.
func (l groupLog) wrap(b, record []byte) []byte {
	if l.group > 0 {
		b = binary.AppendUvarint(append(b, recordOfGroup), uint64(l.group))
	}
	return append(b, record...)
}

// head returns the records at the beginning of each segment.
func (l *sharedLog) head() (records [][]byte) {
	if l.several() {
		records = append(records, binary.AppendUvarint([]byte{recordGroups}, uint64(len(l.groups))))
	}
	for _, d := range l.groups {
		for _, record := range d.head() {
			records = append(records, d.log.wrap(nil, record))
		}
	}
	return records
}

// replay passes a record to its group.
func (l *sharedLog) replay(segment uint64, record []byte) error {
	in := varint.NewReader(record[1:])
	var group uint64
	switch {
	case record[0] == recordGroups:
		return l.check(in.Next())
	case !l.checked:
		if err := l.check(1); err != nil {
			return err
		}
	case record[0] == recordOfGroup:
		group = in.Next()
		record = in.Rest()
		if in.Bad() || len(record) == 0 || group >= uint64(len(l.groups)) {
			return fmt.Errorf("%w: %w of group %d", wal.ErrCorrupt, errRecord, group)
		}
	}
	return l.groups[group].replay(segment, record)
}

// check returns an error unless the log was written by as many groups as there are now.
func (l *sharedLog) check(stored uint64) error {
	l.checked = true
	if stored != uint64(len(l.groups)) {
		return fmt.Errorf("the data was written with --groups %d, not %d: the number cannot change, because it "+
			"determines the group of each key", stored, len(l.groups))
	}
	return nil
}

// Sync makes the records of all groups durable. When that begins a segment, it looks for groups that pin old ones.
func (l *sharedLog) Sync() error {
	before := l.Segment()
	if err := l.WAL.Sync(); err != nil || !l.several() || l.Segment() == before {
		return err
	}
	var pinning []int
	for i, d := range l.groups {
		if d.oldestNeeded()+pinnedSegments < l.Segment() {
			pinning = append(pinning, i)
		}
	}
	l.pinning.Store(&pinning)
	return nil
}

// Pinning returns the groups whose entries keep old segments of the shared log from being removed, once for each new
// segment. They should take a snapshot, which an idle group would never do. Pinning is safe for concurrent use.
func (d *Disk) Pinning() []int {
	if pinning := d.log.pinning.Swap(nil); pinning != nil {
		return *pinning
	}
	return nil
}

// oldestNeeded returns the first segment that has entries of the group after its snapshot, or the newest segment.
func (d *Disk) oldestNeeded() uint64 {
	for _, s := range d.segments {
		if s.last > d.snapshot.index {
			return s.number
		}
	}
	return d.log.Segment()
}

// supersede records that a write replaces entries in earlier segments. No snapshot may ever reach their indexes, so in
// an idle group they would pin these segments.
func (d *Disk) supersede(w write) {
	if !d.log.several() {
		return
	}
	for i := range d.segments {
		if s := &d.segments[i]; w.installed != (position{}) {
			s.last = 0
		} else if len(w.entries) > 0 {
			s.last = min(s.last, w.entries[0].Index-1)
		}
	}
}

// Release removes the segments before that number, unless other groups may need them.
func (l groupLog) Release(before uint64) error {
	if l.several() {
		return nil
	}
	return l.WAL.Release(before)
}

// removeObsolete removes the snapshots and the segments that no group needs. All records must be durable.
func (l *sharedLog) removeObsolete() error {
	needed := l.Segment()
	for _, d := range l.groups {
		oldest := d.oldestNeeded()
		needed = min(needed, oldest)
		d.segments = slices.DeleteFunc(d.segments, func(s segment) bool { return s.number < oldest })
		if d.cleaned == d.snapshot.index {
			continue
		}
		d.cleaned = d.snapshot.index
		if err := d.removeOlderSnapshots(); err != nil {
			return err
		}
	}
	return l.WAL.Release(needed)
}
