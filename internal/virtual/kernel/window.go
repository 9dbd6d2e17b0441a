//go:build linux

package kernel

import (
	"runtime/debug"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// A database such as bbolt overwrites the same few pages again and again. Each write would need three real system
// calls, because the disk reads what it replaces, and the search for keys reads the result. So the kernel maps the
// beginning of such a file, and copies the bytes itself. Linux keeps a mapping and its file equal.

const (
	// windowSize is how much of a file is mapped.
	windowSize = 16 << 20
	// overwritesForWindow is the number of overwrites after which a mapping is worth its page faults.
	overwritesForWindow = 32
)

// window is the kernel's own mapping of an open file.
type window struct {
	memory     []byte
	overwrites int
}

// ReadAt reads the real file, without any fault of the disk.
func (f *file) ReadAt(b []byte, offset int64) (int, error) {
	if mapped := f.mapped(offset, len(b)); mapped != nil && tryCopy(b, mapped) {
		return len(b), nil
	}
	return keyscan.Descriptor(f.fd).ReadAt(b, offset)
}

// writeReal writes to the real file.
func (f *file) writeReal(b []byte, offset int64) error {
	if mapped := f.mapped(offset, len(b)); mapped != nil && tryCopy(mapped, b) {
		return nil
	}
	if offset < f.inode.size && f.inode.wasMapped {
		f.window.countOverwrite(f.fd)
	}
	_, err := unix.Pwrite(f.fd, b, offset)
	return err
}

// mapped returns the memory of a range of the file, or nil if the range reaches beyond the window or the file.
func (f *file) mapped(offset int64, length int) []byte {
	if offset > min(f.inode.size, int64(len(f.window.memory)))-int64(length) {
		return nil
	}
	return f.window.memory[offset:][:length]
}

// tryCopy reports false if a page cannot be accessed, as on a real disk that is full. A system call then gives the
// error.
func tryCopy(to, from []byte) (succeeded bool) {
	before := debug.SetPanicOnFault(true)
	defer func() {
		debug.SetPanicOnFault(before)
		succeeded = recover() == nil
	}()
	copy(to, from)
	return true
}

func (w *window) countOverwrite(fd int) {
	w.overwrites++
	if w.overwrites != overwritesForWindow {
		return
	}
	// unix.Mmap keeps the addresses in a map, which could change the order of the nodes' maps.
	address, err := unix.MmapPtr(fd, 0, nil, windowSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err == nil {
		w.memory = unsafe.Slice((*byte)(address), windowSize)
	}
}

func (w *window) close() {
	if w.memory != nil {
		_ = unix.MunmapPtr(unsafe.Pointer(&w.memory[0]), windowSize) // The range is valid.
		w.memory = nil
	}
}
