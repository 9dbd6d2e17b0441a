//go:build linux

package kernel

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nodes/calls"
	"github.com/capsize-raft/capsize/internal/simulation/network"
)

// socket is a TCP, UDP or Unix socket. streams.go and datagrams.go have what differs between the kinds.
type socket struct {
	process       *Process
	description   *description
	family, kind  int
	options       map[option]int32
	binding       binding
	local, remote address
	state         socketState
	failure       syscall.Errno // that the next call reports

	cancelDial func()            // while a TCP socket is connecting
	listener   *network.Listener // of a listening TCP socket
	backlog    []accepted        // of a listening Unix socket
	connection connection        // of a connected stream
	inbox      []datagram
	inboxSize  int     // in bytes
	peer       *socket // of a connected Unix socket for datagrams
	peerID     int     // of the process at the other end of a Unix socket
}

type socketState int

const (
	unconnected socketState = iota
	listening
	connecting
	connected
	closed
)

// option is the level and the name of an option of a socket.
type option struct{ level, name int }

// typeFlags are the flags that socket(2) and accept4(2) combine with the kind.
const typeFlags = unix.SOCK_NONBLOCK | unix.SOCK_CLOEXEC

func (p *Process) newSocket(family, kindAndFlags int) *socket {
	s := &socket{process: p, family: family, kind: kindAndFlags &^ typeFlags, options: make(map[option]int32)}
	s.description = newDescription(s, unix.O_RDWR|kindAndFlags&unix.SOCK_NONBLOCK)
	return s
}

// isKnownProtocol reports whether a kind of socket exists with a protocol, of which 0 is the default.
func isKnownProtocol(kind, protocol int) bool {
	switch kind {
	case unix.SOCK_STREAM:
		return protocol == 0 || protocol == unix.IPPROTO_TCP
	case unix.SOCK_DGRAM:
		return protocol == 0 || protocol == unix.IPPROTO_UDP
	}
	return false
}

func (p *Process) socket(family, kindAndFlags, protocol int) (int, error) {
	kind := kindAndFlags &^ typeFlags
	knownFamily := family == unix.AF_INET || family == unix.AF_INET6 || family == unix.AF_UNIX
	if !knownFamily || !isKnownProtocol(kind, protocol) {
		return 0, p.refuse(fmt.Sprintf("a socket of family %d, type %d and protocol %d", family, kind, protocol))
	}
	return p.install(p.newSocket(family, kindAndFlags).description)
}

func (p *Process) socketPair(c *call) error {
	if c.int(0) != unix.AF_UNIX {
		return syscall.EOPNOTSUPP
	}
	one := p.newSocket(unix.AF_UNIX, c.int(1))
	other := p.newSocket(unix.AF_UNIX, c.int(1))
	one.peerID = p.id
	other.peerID = p.id
	switch one.kind {
	case unix.SOCK_STREAM:
		first, second := newLocalConnections()
		one.attach(first)
		other.attach(second)
	case unix.SOCK_DGRAM:
		one.connectPeer(other)
		other.connectPeer(one)
	default:
		return p.refuse(fmt.Sprintf("a pair of sockets of type %d", one.kind))
	}
	return p.installPair(c, 3, one.description, other.description)
}

func isSocketCall(trap uintptr) bool {
	switch trap {
	case unix.SYS_BIND, unix.SYS_LISTEN, unix.SYS_ACCEPT, unix.SYS_ACCEPT4, unix.SYS_CONNECT, unix.SYS_SHUTDOWN,
		unix.SYS_GETSOCKNAME, unix.SYS_GETPEERNAME, unix.SYS_SETSOCKOPT, unix.SYS_GETSOCKOPT, unix.SYS_SENDTO,
		unix.SYS_RECVFROM, unix.SYS_SENDMSG, unix.SYS_RECVMSG:
		return true
	}
	return false
}

func (s *socket) perform(c *call) (int, error) {
	switch c.trap {
	case unix.SYS_BIND, unix.SYS_CONNECT:
		at, err := parseAddress(s.family, c.buffer(1))
		switch {
		case err != nil:
			return 0, err
		case c.trap == unix.SYS_BIND:
			return 0, s.bind(at)
		case s.kind == unix.SOCK_DGRAM:
			return 0, s.connectDatagrams(at)
		}
		return 0, s.connectStream(at)
	case unix.SYS_LISTEN:
		return 0, s.listen()
	case unix.SYS_ACCEPT, unix.SYS_ACCEPT4:
		next, err := s.accept(c.int(3) & typeFlags)
		if err != nil {
			return 0, err
		}
		storeSized(c.pointer(1), (*uint32)(c.pointer(2)), next.remote.raw(s.family))
		return s.process.install(next.description)
	case unix.SYS_SHUTDOWN:
		return 0, s.shutdown(c.int(1))
	case unix.SYS_GETSOCKNAME:
		storeSized(c.pointer(1), (*uint32)(c.pointer(2)), s.local.raw(s.family))
	case unix.SYS_GETPEERNAME:
		if s.state != connected {
			return 0, syscall.ENOTCONN
		}
		storeSized(c.pointer(1), (*uint32)(c.pointer(2)), s.remote.raw(s.family))
	case unix.SYS_SETSOCKOPT:
		s.setOption(option{c.int(1), c.int(2)}, c.buffer(3))
	case unix.SYS_GETSOCKOPT:
		length := (*uint32)(c.pointer(4))
		value := s.option(option{c.int(1), c.int(2)}, int(*length))
		storeSized(c.pointer(3), length, value)
	case unix.SYS_SENDTO:
		return s.sendTo(c.buffer(1), c.buffer(4), c.int(3))
	case unix.SYS_RECVFROM:
		got, err := s.receiveFrom(c.buffer(1), c.int(3))
		if err == nil {
			storeSized(c.pointer(4), (*uint32)(c.pointer(5)), got.from)
		}
		return got.size, err
	case unix.SYS_SENDMSG:
		return s.sendMessage((*unix.Msghdr)(c.pointer(1)), c.int(2))
	case unix.SYS_RECVMSG:
		return s.receiveMessage((*unix.Msghdr)(c.pointer(1)), c.int(2))
	}
	return 0, nil
}

func (s *socket) receive(b []byte) (int, error) {
	switch {
	case len(b) == 0:
		return 0, nil
	case s.kind == unix.SOCK_STREAM:
		return s.receiveStream(b, false)
	}
	next, err := s.nextDatagram(false)
	return copy(b, next.data), err
}

func (s *socket) send(b []byte) (int, error) {
	switch {
	case s.kind == unix.SOCK_DGRAM:
		return s.sendDatagram(b, nil)
	case s.state != connected:
		return 0, s.unconnectedError(syscall.EPIPE)
	}
	s.process.host.network.recorder.noteData(calls.Sent, s, b)
	return s.connection.Send(time.Now(), b)
}

// sendTo sends data. to is a struct sockaddr, or empty.
func (s *socket) sendTo(b, to []byte, flags int) (int, error) {
	const simulated = unix.MSG_DONTWAIT | unix.MSG_NOSIGNAL | unix.MSG_MORE | unix.MSG_EOR | unix.MSG_CONFIRM
	if flags&^simulated != 0 {
		return 0, s.process.refuse(fmt.Sprintf("sending with the flags %#x", flags))
	}
	if s.kind == unix.SOCK_STREAM || len(to) == 0 {
		return s.process.write(s.description, b, flags)
	}
	at, err := parseAddress(s.family, to)
	if err != nil {
		return 0, err
	}
	return s.sendDatagram(b, &at)
}

func (s *socket) sendMessage(message *unix.Msghdr, flags int) (int, error) {
	if message.Controllen > 0 {
		return 0, s.process.refuse("a message with ancillary data")
	}
	data := gather(unsafe.Slice(message.Iov, message.Iovlen))
	return s.sendTo(data, unsafe.Slice(message.Name, message.Namelen), flags)
}

// received describes what receiveFrom has copied.
type received struct {
	size      int
	from      []byte // a struct sockaddr, or empty
	truncated bool
}

func (s *socket) receiveFrom(b []byte, flags int) (got received, err error) {
	peek := flags&unix.MSG_PEEK != 0
	if flags&^(unix.MSG_PEEK|unix.MSG_DONTWAIT|unix.MSG_CMSG_CLOEXEC) != 0 {
		return got, s.process.refuse(fmt.Sprintf("receiving with the flags %#x", flags))
	}
	err = s.process.retry(s.description, reading, flags, func() error {
		if s.kind == unix.SOCK_STREAM {
			got.size, err = s.receiveStream(b, peek)
			return err
		}
		next, err := s.nextDatagram(peek)
		got = received{size: copy(b, next.data), truncated: len(next.data) > len(b)}
		if next.from != (address{}) {
			got.from = next.from.raw(s.family)
		}
		return err
	})
	return got, err
}

func (s *socket) receiveMessage(message *unix.Msghdr, flags int) (int, error) {
	vector := unsafe.Slice(message.Iov, message.Iovlen)
	all := gather(vector)
	got, err := s.receiveFrom(all, flags)
	if err != nil {
		return 0, err
	}
	scatter(vector, all[:got.size])
	storeSized(unsafe.Pointer(message.Name), &message.Namelen, got.from)
	message.Controllen = 0
	message.Flags = int32(flags & unix.MSG_CMSG_CLOEXEC)
	if got.truncated {
		message.Flags |= unix.MSG_TRUNC
	}
	return got.size, nil
}

func (s *socket) readyAt(dir direction, now time.Time) time.Time {
	switch {
	case s.kind == unix.SOCK_DGRAM:
		return nowIf(dir == writing || len(s.inbox) > 0 || s.failure != 0, now)
	case s.state == listening:
		return nowIf(dir == reading && s.hasPending(), now)
	case s.state != connected:
		return nowIf(s.state != connecting, now)
	case dir == reading:
		return s.connection.ReadableAt(now)
	}
	return s.connection.WritableAt(now)
}

// takeFailure returns an error that no call has reported yet, or 0.
func (s *socket) takeFailure() syscall.Errno {
	failure := s.failure
	s.failure = 0
	return failure
}

func (s *socket) close() {
	s.closeStream()
	s.state = closed
	delete(s.process.host.bound, s.binding)
}

// The options that have an effect. All others are only remembered.
var (
	keepAlive         = option{unix.SOL_SOCKET, unix.SO_KEEPALIVE}
	keepAliveIdle     = option{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}
	keepAliveInterval = option{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL}
	keepAliveCount    = option{unix.IPPROTO_TCP, unix.TCP_KEEPCNT}
	userTimeout       = option{unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT} // in milliseconds
	resetAtClose      = option{unix.SOL_SOCKET, unix.SO_LINGER}         // 1 if lingering is on and its time is 0
)

var optionDefaults = map[option]int32{
	keepAliveIdle: 7200, keepAliveInterval: 75, keepAliveCount: 9,
	{unix.SOL_SOCKET, unix.SO_RCVBUF}: socketBuffer, {unix.SOL_SOCKET, unix.SO_SNDBUF}: socketBuffer,
}

func (s *socket) setOption(o option, raw []byte) {
	var words [8]byte
	copy(words[:], raw)
	value := int32(binary.NativeEndian.Uint32(words[:]))
	switch o {
	case resetAtClose:
		if binary.NativeEndian.Uint32(words[4:]) != 0 {
			value = 0
		}
	case option{unix.SOL_SOCKET, unix.SO_RCVBUF}, option{unix.SOL_SOCKET, unix.SO_SNDBUF}:
		value *= 2 // as Linux does, for its bookkeeping
	}
	s.options[o] = value
	s.applyOptions()
}

func (s *socket) intOption(o option) int32 {
	if value, isSet := s.options[o]; isSet {
		return value
	}
	return optionDefaults[o]
}

// option returns the value of an option, for a caller whose buffer has a size.
func (s *socket) option(o option, size int) []byte {
	value := s.intOption(o)
	switch o {
	case option{unix.SOL_SOCKET, unix.SO_ERROR}:
		value = int32(s.takeFailure())
	case option{unix.SOL_SOCKET, unix.SO_TYPE}:
		value = int32(s.kind)
	case option{unix.SOL_SOCKET, unix.SO_DOMAIN}:
		value = int32(s.family)
	case option{unix.SOL_SOCKET, unix.SO_PEERCRED}:
		credentials := unix.Ucred{Pid: int32(s.peerID), Uid: uint32(os.Getuid()), Gid: uint32(os.Getgid())}
		raw, _ := binary.Append(nil, binary.NativeEndian, credentials) // it has a fixed size
		return raw
	}
	raw := make([]byte, max(size, 4))
	binary.NativeEndian.PutUint32(raw, uint32(value))
	return raw[:size]
}

func (s *socket) applyOptions() {
	if c, isTCP := s.connection.(tcpConnection); isTCP {
		c.SetUserTimeout(time.Duration(s.intOption(userTimeout)) * time.Millisecond)
		_ = c.SetKeepAliveConfig(net.KeepAliveConfig{ // it returns nil
			Enable: s.intOption(keepAlive) != 0, Count: int(s.intOption(keepAliveCount)),
			Idle:     time.Duration(s.intOption(keepAliveIdle)) * time.Second,
			Interval: time.Duration(s.intOption(keepAliveInterval)) * time.Second,
		})
	}
}
