//go:build linux

package kernel

import (
	"bytes"
	"errors"
	"io"
	"math"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/faults/journal"
)

// disk remembers how to undo what was not synced. The files themselves are real, so that mmap, locks and everything
// that reads behave as on Linux. Package journal decides what an fsync saves besides the data of its file.
type disk struct {
	data        string // the real directory that the faults affect; empty: there are none
	trash       string // keeps removed files until their removal is durable
	strictNames bool

	inodes  map[identity]*inode
	created uint64       // inodes so far
	serial  uint64       // of the latest change of a file or a name
	names   []nameChange // that are not synced, the oldest first
	buffer  []byte       // see [disk.bufferOf]
	failure error        // of recording a change, where no system call could return it
	lost    []string     // the files that have lost data since [Host.TakeLostFiles]

	delaying     []*inode // the files with delayed appends
	flushFailure error    // of writing them, which no system call could return

	journal     journal.Journal[*inode]
	truncated   map[*inode]uint64     // the serial number of the latest truncation, unless it is committed
	directories map[string]*directory // by real path

	rules        faultspec.RuleSet
	rulesChanged event
	usage        usage
	keys         keyWatch
}

// change is a write to a file or a change of its size, with what it replaced.
type change struct {
	serial  uint64
	oldSize int64
	resizes bool
	newSize int64  // if it resizes
	parts   []part // a write has one
}

// part is a range of a file with its former content.
type part struct {
	offset, length int64
	old            []byte // from offset on; zeros follow
}

const (
	pageSize   = 4096
	sectorSize = faultspec.SectorSize
	// maxSyncTime is the virtual time that an fsync of a healthy disk takes at most.
	maxSyncTime = 2 * time.Millisecond
)

var zeroPage [pageSize]byte

func (d *disk) covers(realPath string) bool { return d.data != "" && isBelow(d.data, realPath) }

// record saves the bytes between two offsets of an open file before a change.
func (d *disk) record(f *file, c change, from, to int64) error {
	if err := f.inode.view.collect(from, to); err != nil {
		return err
	}
	var err error
	if c.resizes { // the range can be gigabytes of holes
		err = d.readPages(f.fd, from, to, func(offset int64, page []byte) {
			begin := max(from, offset)
			old := page[begin-offset : min(to-offset, pageSize)]
			if !bytes.Equal(old, zeroPage[:len(old)]) {
				c.parts = append(c.parts, part{begin, int64(len(old)), slices.Clone(old)})
			}
		})
	} else {
		var old []byte
		old, err = d.readOld(f, from, min(to, f.inode.size))
		c.parts = []part{{from, to - from, old}}
	}
	if err != nil {
		return err
	}
	d.add(f.inode, c)
	return nil
}

// readOld returns the bytes between two offsets of a real file, without the sectors of zeros at their end. Those are
// most of what a database overwrites.
func (d *disk) readOld(f *file, from, to int64) ([]byte, error) {
	if from >= to {
		return nil, nil
	}
	old := d.bufferOf(to - from)
	n, err := f.ReadAt(old, from)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	for n >= sectorSize && bytes.Equal(old[n-sectorSize:n], zeroPage[:sectorSize]) {
		n -= sectorSize
	}
	return slices.Clone(old[:n]), nil
}

// bufferOf returns a buffer of a length, which is valid until the next call.
func (d *disk) bufferOf(length int64) []byte {
	d.buffer = slices.Grow(d.buffer[:0], int(length))
	return d.buffer[:length]
}

func (d *disk) add(node *inode, c change) {
	d.serial++
	c.serial = d.serial
	c.oldSize = node.size
	node.unsynced = append(node.unsynced, c)
	if c.resizes {
		d.truncated[node] = c.serial
		d.journal.Resized(node, min(c.oldSize, c.newSize))
		return
	}
	written := c.parts[0]
	d.journal.Wrote(node, written.offset, written.offset+written.length, c.oldSize)
}

// readPages calls a function for the pages of a real file that reach between two offsets, except for those in holes.
// The last page is filled with zeros.
func (d *disk) readPages(fd int, from, to int64, visit func(offset int64, page []byte)) error {
	const pagesAtOnce = 64
	for at := from / pageSize * pageSize; max(at, from) < to; {
		begin, err := unix.Seek(fd, at, unix.SEEK_DATA)
		isPastRange := err == nil && begin >= to
		if errors.Is(err, syscall.ENXIO) || isPastRange {
			return nil
		}
		if err != nil {
			return err
		}
		end, err := unix.Seek(fd, begin, unix.SEEK_HOLE)
		if err != nil {
			return err
		}
		at = begin / pageSize * pageSize
		pages := min((min(end, to)-at+pageSize-1)/pageSize, pagesAtOnce)
		chunk := d.bufferOf(pages * pageSize)
		n, err := unix.Pread(fd, chunk, at)
		if err != nil {
			return err
		}
		clear(chunk[n:])
		for page := range slices.Chunk(chunk, pageSize) {
			visit(at, page)
			at += pageSize
		}
	}
	return nil
}

func (f *file) sync(how journal.Call) error {
	if f.isDirectory {
		how = journal.Directory
	}
	return f.process.syncRange(f.inode, how, 0, math.MaxInt64, f.realPath)
}

// syncRange makes the bytes between two offsets of a file durable, and its size. That takes time, and what is written
// meanwhile is not saved. realPath may be nil for a mapped file that the faults of the disk do not affect.
func (p *Process) syncRange(node *inode, how journal.Call, from, to int64, realPath func() string) error {
	d := &p.host.disk
	if err := node.view.collect(from, to); err != nil {
		return err
	}
	began := syncPoint{serial: d.serial, size: node.size, from: from, to: to}
	sync := d.journal.Begin(node, how)
	d.keys.readMapped()
	keys := d.keys.BeginSync(node.real)
	var verdict faultspec.DiskVerdict
	var err error
	if realPath != nil {
		verdict, err = p.meetRules(faultspec.DiskOperation{On: faultspec.OnFsync}, realPath)
	}
	if verdict.Lose {
		node.dropUnsynced(began)
		keys.Lose()
	}
	if err != nil {
		return err
	}
	if err := p.sleep(p.host.syncTime()); err != nil {
		return err
	}
	node.save(began)
	keys.Finish()
	d.journal.Finish(sync, len(node.unsynced) == 0)
	switch {
	case d.strictNames && how == journal.Directory:
		d.saveDirectory(d.directories[realPath()], began.serial)
	case !d.strictNames && sync.Commits:
		d.commit(began.serial)
	}
	return nil
}

func (h *Host) syncTime() time.Duration {
	return maxSyncTime/10 + time.Duration(h.random.Int64N(int64(maxSyncTime*9/10)))
}

// syncAll makes the system call sync.
func (p *Process) syncAll() error {
	d := &p.host.disk
	d.flushAll()
	began := make(map[*inode]syncPoint)
	for _, node := range d.inodes {
		if err := node.view.collect(0, node.size); err != nil {
			return err
		}
		began[node] = syncPoint{serial: d.serial, size: node.size, to: math.MaxInt64}
	}
	serial := d.serial
	if err := p.sleep(p.host.syncTime()); err != nil {
		return err
	}
	for node, point := range began {
		node.save(point)
	}
	d.commit(serial)
	d.keys.SyncedAll()
	return nil
}

// syncPoint is what an fsync covers: the changes up to a serial number between two offsets, and the size at that time.
type syncPoint struct {
	serial         uint64
	size, from, to int64
}

// save forgets how to undo what an fsync has made durable.
func (n *inode) save(point syncPoint) {
	var remaining []change
	for _, c := range n.unsynced {
		switch {
		case c.serial > point.serial:
			remaining = append(remaining, c)
		case c.resizes && len(c.parts) > 0: // undoing earlier writes would bring back what it has removed
			remaining = nil
			n.neverSaved = slices.DeleteFunc(n.neverSaved, func(p part) bool { return p.offset >= c.parts[0].offset })
		case c.resizes:
		case c.parts[0].overlaps(point.from, point.to):
			// Linux writes whole pages, and with them what a failed fsync had dropped.
			n.neverSaved = slices.DeleteFunc(n.neverSaved, func(p part) bool {
				page := p.offset / pageSize * pageSize
				return c.parts[0].overlaps(page, page+pageSize)
			})
		default:
			c.oldSize = point.size
			remaining = append(remaining, c)
		}
	}
	n.unsynced = remaining
}

// dropUnsynced marks the writes that a failed fsync covers as clean, as Linux does. They can still be read, but no
// later fsync saves them.
func (n *inode) dropUnsynced(point syncPoint) {
	for i := range n.unsynced {
		c := &n.unsynced[i]
		if c.serial <= point.serial && !c.resizes {
			n.neverSaved = append(n.neverSaved, c.parts[0].pages()...)
			c.resizes = true // only its effect on the size remains to be saved
			c.newSize = max(c.oldSize, c.parts[0].offset+c.parts[0].length)
			c.parts = nil
		}
	}
}

func (p part) overlaps(from, to int64) bool { return p.offset < to && from < p.offset+p.length }

// from returns the rest of the part after a number of bytes.
func (p part) from(skipped int64) part {
	return part{p.offset + skipped, p.length - skipped, p.old[min(skipped, int64(len(p.old))):]}
}

// pages splits the part at the boundaries of pages.
func (p part) pages() (pieces []part) {
	for p.length > 0 {
		length := min(p.length, pageSize-p.offset%pageSize)
		pieces = append(pieces, part{p.offset, length, p.old})
		p = p.from(length)
	}
	return pieces
}
