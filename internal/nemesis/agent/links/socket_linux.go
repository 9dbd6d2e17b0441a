package links

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// maxStreak is the number of reads in a row that may find data without the knowledge of Go's scheduler.
const maxStreak = 8

// socket reads and writes a connection without announcing its system calls to Go's scheduler, which is safe because
// they never block. A proxy is idle between two messages, and the first announced call after an idle time wakes the
// runtime's monitor thread, which costs more than relaying the message.
//
// That thread also preempts goroutines, so a socket that never has to wait wakes it with an ordinary read.
type socket struct {
	conn   *net.TCPConn
	raw    syscall.RawConn
	streak int // reads since the last wait or ordinary read
}

// newSocket returns the connection for one reader and one writer at a time. Its deadlines still apply.
func newSocket(conn *net.TCPConn) io.ReadWriter {
	raw, err := conn.SyscallConn()
	if err != nil {
		return conn // its reads and writes fail too
	}
	return &socket{conn: conn, raw: raw}
}

// Read implements io.Reader.
func (s *socket) Read(b []byte) (int, error) {
	if s.streak == maxStreak || len(b) == 0 {
		s.streak = 0
		return s.conn.Read(b)
	}
	var n int
	var errno syscall.Errno
	err := s.raw.Read(func(fd uintptr) (done bool) {
		n, errno = transfer(syscall.SYS_READ, fd, b)
		if errno == syscall.EAGAIN {
			s.streak = 0
		}
		return errno != syscall.EAGAIN
	})
	s.streak++
	switch {
	case err != nil:
		return 0, err
	case errno != 0:
		return 0, os.NewSyscallError("read", errno)
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// Write implements io.Writer.
func (s *socket) Write(b []byte) (int, error) {
	var written int
	var errno syscall.Errno
	err := s.raw.Write(func(fd uintptr) (done bool) {
		for errno = 0; errno == 0 && written < len(b); {
			var n int
			n, errno = transfer(syscall.SYS_WRITE, fd, b[written:])
			written += n
		}
		return errno != syscall.EAGAIN
	})
	if err == nil && errno != 0 {
		err = os.NewSyscallError("write", errno)
	}
	return written, err
}

// transfer calls read(2) or write(2) with a buffer that is not empty.
func transfer(call, fd uintptr, b []byte) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
		if errno == 0 {
			return int(n), 0
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}
