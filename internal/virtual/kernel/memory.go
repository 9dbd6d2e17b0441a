//go:build linux

package kernel

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/journal"
)

// mapping is real memory that mmap has returned. Reading a mapped file is exact, because the file is real.
type mapping struct {
	address, length uintptr
	shared          *file // whose writes it shares; nil otherwise. The file may be closed
	offset          int64 // in that file
}

func (m mapping) end() uintptr { return m.address + m.length }

// within returns the part of the mapping between two addresses. Its length is 0 if there is none.
func (m mapping) within(from, to uintptr) mapping {
	from = max(from, m.address)
	to = max(from, min(to, m.end()))
	return mapping{from, to - from, m.shared, m.offset + int64(from-m.address)}
}

func (m mapping) view() *view {
	if m.shared == nil {
		return nil
	}
	return m.shared.inode.view
}

func (m mapping) unmap() {
	_, _, _ = syscall.Syscall(syscall.SYS_MUNMAP, m.address, m.length, 0) // mmap has returned it
}

// wholePages rounds a length up as the real kernel does.
func wholePages(length uintptr) uintptr {
	size := uintptr(syscall.Getpagesize())
	return (length + size - 1) / size * size
}

func (p *Process) callWithMemory(c *call) (int, error) {
	from := c.args[0]
	to := from + wholePages(c.args[1])
	switch c.trap {
	case unix.SYS_MMAP:
		return p.mmap(c)
	case unix.SYS_MREMAP:
		return p.mremap(c)
	case unix.SYS_MUNMAP:
		if _, err := c.execute(); err != nil {
			return 0, err
		}
		p.forgetMappings(from, to)
		return 0, nil
	case unix.SYS_MSYNC:
		if from != wholePages(from) {
			return 0, syscall.EINVAL
		}
		if c.int(2)&unix.MS_SYNC == 0 {
			return 0, nil
		}
		return 0, p.msync(from, to)
	case unix.SYS_MPROTECT:
		if c.int(2)&unix.PROT_WRITE == 0 {
			return c.execute()
		}
		for _, m := range p.mappingsWithin(from, to) {
			if err := m.view().watch(); err != nil {
				return 0, err
			}
		}
		return c.execute()
	case unix.SYS_MADVISE, unix.SYS_MINCORE:
		return c.execute()
	case unix.SYS_MLOCK, unix.SYS_MUNLOCK, unix.SYS_MLOCKALL, unix.SYS_MUNLOCKALL:
		return 0, nil // they change nothing that is simulated
	}
	return 0, errOtherCall
}

func (p *Process) mmap(c *call) (int, error) {
	m := mapping{length: wholePages(c.args[1]), offset: int64(c.args[5])}
	if c.int(3)&unix.MAP_ANONYMOUS == 0 {
		d := p.descriptors[c.int(4)]
		if d == nil {
			return 0, syscall.EBADF
		}
		f, isFile := d.object.(*file)
		if !isFile {
			return 0, p.refuseWith(syscall.ENODEV, "mapping a device")
		}
		if !d.canRead() { // the real descriptor may allow it
			return 0, syscall.EACCES
		}
		c.args[4] = uintptr(f.fd)
		f.inode.flush()
		f.inode.wasMapped = true
		f.noteRead()
		if c.int(3)&unix.MAP_SHARED != 0 {
			m.shared = f
		}
	}
	address, err := c.execute()
	if err != nil {
		return 0, err
	}
	m.address = uintptr(address)
	if m.shared != nil && m.shared.isRecorded() {
		if err := p.host.disk.openView(m.shared); err != nil {
			m.unmap()
			return 0, err
		}
	}
	m.view().retain()
	p.forgetMappings(m.address, m.end()) // MAP_FIXED replaces them
	p.mappings = append(p.mappings, m)
	if m.shared == nil || c.int(2)&unix.PROT_WRITE == 0 {
		return address, nil
	}
	p.host.disk.keys.isMapped = true
	m.shared.noteWritten(int64(m.length))
	return address, m.view().watch()
}

func (p *Process) mremap(c *call) (int, error) {
	from := c.args[0]
	to := from + wholePages(c.args[1])
	old := p.mappingsWithin(from, to)
	if len(old) == 0 {
		return 0, syscall.EFAULT
	}
	address, err := c.execute()
	if err != nil {
		return 0, err
	}
	m := mapping{uintptr(address), wholePages(c.args[2]), old[0].shared, old[0].offset}
	m.view().retain()
	p.forgetMappings(from, to)
	p.forgetMappings(m.address, m.end())
	p.mappings = append(p.mappings, m)
	return address, nil
}

// msync is an fdatasync of the mapped ranges, as on Linux (mm/msync.c), so it saves the sizes of their files too.
func (p *Process) msync(from, to uintptr) error {
	for _, m := range p.mappingsWithin(from, to) {
		if m.shared == nil {
			continue
		}
		end := m.offset + int64(m.length)
		if err := p.syncRange(m.shared.inode, journal.Fdatasync, m.offset, end, m.view().realPath()); err != nil {
			return err
		}
	}
	return nil
}

func (p *Process) mappingsWithin(from, to uintptr) (parts []mapping) {
	for _, m := range p.mappings {
		if part := m.within(from, to); part.length > 0 {
			parts = append(parts, part)
		}
	}
	return parts
}

// forgetMappings removes what is no longer mapped between two addresses.
func (p *Process) forgetMappings(from, to uintptr) {
	var remaining []mapping
	for _, m := range p.mappings {
		for _, part := range []mapping{m.within(0, from), m.within(to, m.end())} {
			if part.length > 0 {
				part.view().retain()
				remaining = append(remaining, part)
			}
		}
		m.view().release()
	}
	p.mappings = remaining
}

// view finds the writes through the mappings of a file. They make no system call, so it compares the file with a copy
// whenever the difference matters. A nil view does nothing.
type view struct {
	disk     *disk
	inode    *inode
	fd       int // its own, because the program can close the file that it has mapped
	mappings int
	pages    map[int64][]byte // the copy, by offset; a missing page is zero. It is nil until a mapping is writable
}

func (d *disk) openView(f *file) error {
	if f.inode.view != nil {
		return nil
	}
	fd, err := unix.Open("/proc/self/fd/"+strconv.Itoa(f.fd), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	f.inode.view = &view{disk: d, inode: f.inode, fd: fd}
	return nil
}

// realPath returns the function that names the file to the rules of the disk; nil if they do not affect it.
func (v *view) realPath() func() string {
	if v == nil {
		return nil
	}
	return func() string { return realPathOf(v.fd) }
}

func (v *view) retain() {
	if v != nil {
		v.mappings++
	}
}

func (v *view) release() {
	if v == nil {
		return
	}
	v.mappings--
	if v.mappings > 0 {
		return
	}
	v.disk.failure = errors.Join(v.disk.failure, v.collect(0, v.inode.size))
	_ = unix.Close(v.fd) // it was only read
	v.inode.view = nil
}

// watch makes the copy.
func (v *view) watch() error {
	if v == nil || v.pages != nil {
		return nil
	}
	v.pages = make(map[int64][]byte)
	return v.refresh(0, v.inode.size)
}

// refresh copies the pages between two offsets again, after a system call has changed them.
func (v *view) refresh(from, to int64) error {
	if v == nil || v.pages == nil || from >= to {
		return nil
	}
	first := from / pageSize * pageSize
	if (to-first)/pageSize > int64(len(v.pages)) {
		maps.DeleteFunc(v.pages, func(offset int64, _ []byte) bool { return first <= offset && offset < to })
	} else {
		for offset := first; offset < to; offset += pageSize {
			delete(v.pages, offset)
		}
	}
	return v.disk.readPages(v.fd, from, to, func(offset int64, page []byte) {
		if !bytes.Equal(page, zeroPage[:]) {
			v.pages[offset] = slices.Clone(page)
		}
	})
}

// collect records the pages between two offsets that were written through a mapping as unsynced changes.
func (v *view) collect(from, to int64) error {
	if v == nil || v.pages == nil {
		return nil
	}
	size := v.inode.size
	return v.disk.readPages(v.fd, from, min(to, size), func(offset int64, page []byte) {
		old := v.pages[offset]
		if bytes.Equal(page, old) || old == nil && bytes.Equal(page, zeroPage[:]) {
			return
		}
		v.pages[offset] = slices.Clone(page)
		v.disk.add(v.inode, change{parts: []part{{offset, min(pageSize, size-offset), old}}})
	})
}
