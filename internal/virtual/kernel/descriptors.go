//go:build linux

package kernel

import (
	"errors"
	"fmt"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// object is what a descriptor refers to: a file, a device, a socket or a pipe. The caller holds the host's lock.
type object interface {
	// receive and send return EAGAIN if they would have to wait, and the object is then [pollable]. They must not keep b,
	// which can be in the stack.
	receive(b []byte) (int, error)
	send(b []byte) (int, error)
	close()
}

// description is an open object, which several descriptors can share (see open(2)).
type description struct {
	object             object
	flags              int // the access mode and the status flags
	references         int // descriptors, and calls that use it
	closed             bool
	readable, writable event // the object may have become that
}

func newDescription(o object, flags int) *description {
	const kept = unix.O_ACCMODE | unix.O_APPEND | unix.O_NONBLOCK | unix.O_SYNC | unix.O_DIRECT
	return &description{object: o, flags: flags & kept, references: 1}
}

func (d *description) canRead() bool  { return d.flags&unix.O_ACCMODE != unix.O_WRONLY }
func (d *description) canWrite() bool { return d.flags&unix.O_ACCMODE != unix.O_RDONLY }

// release ends a reference.
func (d *description) release() {
	d.references--
	if d.references == 0 {
		d.close()
	}
}

func (d *description) close() {
	if d.closed {
		return
	}
	d.closed = true
	d.object.close()
	d.readable.happen()
	d.writable.happen()
}

const (
	// firstDescriptor is above the descriptors of the real process. A goroutine that uses a simulated one outside of its
	// process therefore gets EBADF, instead of a file of the simulation.
	firstDescriptor = 1 << 20
	maxDescriptors  = 1 << 16 // of a process; more fail with EMFILE
)

// install gives the caller's reference to the lowest free descriptor.
func (p *Process) install(d *description) (int, error) {
	if len(p.descriptors) >= maxDescriptors {
		d.release()
		return 0, syscall.EMFILE
	}
	fd := firstDescriptor
	for p.descriptors[fd] != nil {
		fd++
	}
	p.descriptors[fd] = d
	return fd, nil
}

// installPair installs two descriptions, and stores their descriptors at an argument.
func (p *Process) installPair(c *call, i int, first, second *description) error {
	if len(p.descriptors)+2 > maxDescriptors {
		return syscall.EMFILE
	}
	one, _ := p.install(first) // there is room
	other, _ := p.install(second)
	store(c, i, [2]int32{int32(one), int32(other)})
	return nil
}

// sysDup2 is the number of dup2 on amd64. arm64 has only dup3.
const sysDup2 = 33

// callWithDescriptor makes a system call that creates a descriptor without a path, or whose first argument is one.
func (p *Process) callWithDescriptor(c *call) (int, error) {
	switch c.trap {
	case unix.SYS_PIPE2:
		return 0, p.pipe(c)
	case unix.SYS_SOCKET:
		return p.socket(c.int(0), c.int(1), c.int(2))
	case unix.SYS_SOCKETPAIR:
		return 0, p.socketPair(c)
	case unix.SYS_COPY_FILE_RANGE, unix.SYS_SENDFILE, unix.SYS_SPLICE:
		return 0, p.refuseOptional(c.trap)
	case unix.SYS_READ, unix.SYS_WRITE, unix.SYS_READV, unix.SYS_WRITEV, unix.SYS_CLOSE, unix.SYS_DUP, unix.SYS_DUP3,
		unix.SYS_FCNTL, unix.SYS_FSTAT, unix.SYS_FSTATFS, unix.SYS_IOCTL:
	default:
		if !isFileCall(c.trap) && !isSocketCall(c.trap) && (runtime.GOARCH != "amd64" || c.trap != sysDup2) {
			return 0, errOtherCall
		}
	}
	d := p.descriptors[c.int(0)]
	if d == nil {
		return 0, syscall.EBADF
	}
	d.references++ // another goroutine can close the descriptor while this call waits
	defer d.release()
	return p.callWithDescription(c, d)
}

func (p *Process) callWithDescription(c *call, d *description) (int, error) {
	switch c.trap {
	case unix.SYS_READ:
		return p.read(d, c.buffer(1))
	case unix.SYS_WRITE:
		return p.write(d, c.buffer(1), 0)
	case unix.SYS_READV:
		all := gather(c.vector(1))
		n, err := p.read(d, all)
		scatter(c.vector(1), all[:n])
		return n, err
	case unix.SYS_WRITEV:
		return p.write(d, gather(d.writableAtOnce(c.vector(1))), 0)
	case unix.SYS_CLOSE:
		delete(p.descriptors, c.int(0))
		d.release()
		return 0, nil
	case unix.SYS_DUP:
		d.references++
		return p.install(d)
	case unix.SYS_DUP3, sysDup2:
		return p.duplicateAs(d, c.int(1))
	case unix.SYS_FCNTL:
		return p.control(c, d)
	case unix.SYS_FSTAT:
		stat, err := d.stat()
		store(c, 1, stat)
		return 0, err
	case unix.SYS_FSTATFS:
		store(c, 1, fileSystem)
		return 0, nil
	case unix.SYS_IOCTL:
		if c.args[1] == unix.TCGETS || c.args[1] == unix.TIOCGWINSZ { // nothing is a terminal
			return 0, syscall.ENOTTY
		}
		return 0, p.refuseWith(syscall.ENOTTY, fmt.Sprintf("the ioctl %#x", c.args[1]))
	}
	if isSocketCall(c.trap) {
		s, isSocket := d.object.(*socket)
		if !isSocket {
			return 0, syscall.ENOTSOCK
		}
		return s.perform(c)
	}
	if f, isFile := d.object.(*file); isFile {
		return f.perform(c)
	}
	return 0, fileCallError(c.trap, d.object)
}

func (p *Process) read(d *description, b []byte) (n int, err error) {
	if !d.canRead() {
		return 0, syscall.EBADF
	}
	err = p.retry(d, reading, 0, func() error {
		n, err = d.object.receive(b)
		return err
	})
	return n, err
}

// write writes all of b if the description is blocking. flags are those of send(2).
func (p *Process) write(d *description, b []byte, flags int) (sent int, err error) {
	if !d.canWrite() {
		return 0, syscall.EBADF
	}
	_, canWait := d.object.(pollable)
	err = p.retry(d, writing, flags, func() error {
		n, err := d.object.send(b[sent:])
		sent += n
		if err == nil && canWait && sent < len(b) {
			return syscall.EAGAIN
		}
		return err
	})
	if sent > 0 && canWait {
		return sent, nil
	}
	return sent, err
}

// maxSend is at least what a socket or a pipe accepts without waiting.
const maxSend = 1 << 20

// writableAtOnce leaves out the buffers that a write cannot reach because it must not wait. A server offers its whole
// backlog in each call, so copying all of it would take quadratic time.
func (d *description) writableAtOnce(vector []unix.Iovec) []unix.Iovec {
	if _, canWait := d.object.(pollable); !canWait || d.flags&unix.O_NONBLOCK == 0 {
		return vector
	}
	size := 0
	for i, buffer := range vector {
		if size > maxSend {
			return vector[:i]
		}
		size += int(buffer.Len)
	}
	return vector
}

// retry repeats an attempt that returns EAGAIN, unless the description or the flags of the call forbid waiting.
func (p *Process) retry(d *description, dir direction, flags int, attempt func() error) error {
	for {
		err := attempt()
		if !errors.Is(err, syscall.EAGAIN) || d.flags&unix.O_NONBLOCK != 0 || flags&unix.MSG_DONTWAIT != 0 {
			return err
		}
		if err := p.waitFor(d, dir, func() bool { return false }); err != nil {
			return err
		}
	}
}

func (p *Process) duplicateAs(d *description, fd int) (int, error) {
	if fd < 0 {
		return 0, syscall.EBADF
	}
	d.references++
	if replaced := p.descriptors[fd]; replaced != nil {
		replaced.release()
	}
	p.descriptors[fd] = d
	return fd, nil
}

// control makes the system call fcntl.
func (p *Process) control(c *call, d *description) (int, error) {
	const settable = unix.O_APPEND | unix.O_NONBLOCK | unix.O_DIRECT
	switch c.int(1) {
	case unix.F_DUPFD, unix.F_DUPFD_CLOEXEC:
		d.references++
		return p.install(d)
	case unix.F_GETFD:
		return unix.FD_CLOEXEC, nil // no process executes another program
	case unix.F_SETFD:
		return 0, nil
	case unix.F_GETFL:
		return d.flags, nil
	case unix.F_SETFL:
		d.flags = d.flags&^settable | c.int(2)&settable
		return 0, nil
	case unix.F_GETPIPE_SZ, unix.F_SETPIPE_SZ:
		end, isPipe := d.object.(pipeEnd)
		if !isPipe {
			return 0, syscall.EBADF
		}
		if c.int(1) == unix.F_SETPIPE_SZ {
			end.buffer.capacity = min(max(c.int(2), pageSize), maxPipeSize)
		}
		return end.buffer.capacity, nil
	case unix.F_GETLK, unix.F_SETLK, unix.F_SETLKW, unix.F_OFD_GETLK, unix.F_OFD_SETLK, unix.F_OFD_SETLKW:
		f, isFile := d.object.(*file)
		if !isFile {
			return 0, syscall.EBADF
		}
		return 0, f.lockRange(c.int(1), (*unix.Flock_t)(c.pointer(2)))
	}
	return 0, p.refuse("this command of fcntl")
}

// device discards what is written to it.
type device struct{ read func(b []byte) int }

func (d device) receive(b []byte) (int, error) { return d.read(b), nil }
func (device) send(b []byte) (int, error)      { return len(b), nil }
func (device) close()                          {}

func readNothing([]byte) int { return 0 }

func readZeros(b []byte) int {
	clear(b)
	return len(b)
}

// device returns what a path means if it is no file, or nil.
func (p *Process) device(path string) object {
	switch path {
	case "/dev/null", "/dev/stdin":
		return device{read: readNothing}
	case "/dev/zero":
		return device{read: readZeros}
	case "/dev/random", "/dev/urandom":
		return device{read: p.host.readRandom}
	case "/dev/stdout", "/dev/stderr":
		return output{p}
	}
	return nil
}
