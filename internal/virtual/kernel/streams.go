//go:build linux

package kernel

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// connection is one end of a stream that never waits. Package network documents the methods.
type connection interface {
	Watch(readable, writable func())
	Receive(now time.Time, b []byte, peek bool) (int, error)
	Send(now time.Time, b []byte) (int, error)
	ReadableAt(now time.Time) time.Time
	WritableAt(now time.Time) time.Time
	CloseRead() error
	CloseWrite() error
	Close() error
}

// tcpConnection is a connection of package network.
type tcpConnection interface {
	connection
	WatchArrivals(expected func(at time.Time))
	SetKeepAliveConfig(config net.KeepAliveConfig) error
	SetUserTimeout(timeout time.Duration)
	Abort()
}

// accepted is a connection that a listening socket has received.
type accepted struct {
	connection    connection
	local, remote address
	peerID        int // 0 for TCP
}

// maxBacklog is the number of connections that wait at a Unix socket. More are refused.
const maxBacklog = 4096

func (s *socket) listen() error {
	switch {
	case s.kind != unix.SOCK_STREAM:
		return syscall.EOPNOTSUPP
	case s.state == listening:
		return nil
	case s.state != unconnected, s.family == unix.AF_UNIX && s.binding == binding{}:
		return syscall.EINVAL
	case s.family == unix.AF_UNIX:
		s.state = listening
		return nil
	}
	if err := s.bindAnyPort(); err != nil {
		return err
	}
	listener, err := s.process.sockets.Listen(strconv.Itoa(int(s.binding.port)))
	if err != nil {
		return err
	}
	listener.Watch(s.description.readable.happen)
	s.listener = listener
	s.state = listening
	return nil
}

// bindAnyPort binds an Internet socket, unless the program has done that.
func (s *socket) bindAnyPort() error {
	if s.binding != (binding{}) {
		return nil
	}
	return s.bind(address{ip: netip.AddrPortFrom(netip.IPv6Unspecified(), 0)})
}

func (s *socket) hasPending() bool {
	return len(s.backlog) > 0 || s.listener != nil && s.listener.Ready()
}

func (s *socket) accept(flags int) (*socket, error) {
	var next accepted
	err := s.process.retry(s.description, reading, 0, func() (err error) {
		next, err = s.takePending()
		return err
	})
	if err != nil {
		return nil, err
	}
	child := s.process.newSocket(s.family, s.kind|flags)
	maps.Copy(child.options, s.options)
	child.local = next.local
	child.remote = next.remote
	child.peerID = next.peerID
	child.attach(next.connection)
	return child, nil
}

func (s *socket) takePending() (accepted, error) {
	switch {
	case s.state != listening:
		return accepted{}, syscall.EINVAL
	case !s.hasPending():
		return accepted{}, syscall.EAGAIN
	case s.family == unix.AF_UNIX:
		next := s.backlog[0]
		s.backlog = s.backlog[1:]
		return next, nil
	}
	c, err := s.listener.Accept()
	if err != nil {
		return accepted{}, err
	}
	h := s.process.host
	peer, port := dialler(c.RemoteAddr())
	local := s.local
	if local.ip.Addr().IsUnspecified() {
		local.ip = netip.AddrPortFrom(h.network.source(h.name, peer), local.ip.Port())
	}
	from := h.network.source(peer, h.name)
	if local.ip.Addr().Is6() {
		from = netip.IPv6Loopback()
	}
	return accepted{c.(tcpConnection), local, address{ip: netip.AddrPortFrom(from, port)}, 0}, nil
}

// attach makes the socket one end of a connection.
func (s *socket) attach(c connection) {
	c.Watch(s.description.readable.happen, s.description.writable.happen)
	if tcp, isTCP := c.(tcpConnection); isTCP {
		tcp.WatchArrivals(s.description.readable.happenBy)
	}
	s.connection = c
	s.state = connected
	s.applyOptions()
}

func (s *socket) connectStream(to address) error {
	switch {
	case s.state == connecting:
		return syscall.EALREADY
	case s.state != unconnected:
		return syscall.EISCONN
	case s.family == unix.AF_UNIX:
		return s.connectLocal(to)
	}
	h := s.process.host
	peer := h.network.route(h.name, s.kind, to.ip)
	if peer == "" {
		return s.process.refuseWith(syscall.ENETUNREACH, "a connection to "+to.ip.Addr().String()+", which is no node,")
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.cancelDial = cancel
	s.state = connecting
	s.remote = to
	go s.dial(ctx, peer)
	if s.description.flags&unix.O_NONBLOCK != 0 {
		return syscall.EINPROGRESS
	}
	if err := s.process.waitFor(s.description, writing, func() bool { return s.state != connecting }); err != nil {
		return err
	}
	if s.state != connected {
		return s.unconnectedError(syscall.ECONNABORTED)
	}
	return nil
}

// dial connects a TCP socket. Closing the socket ends it.
func (s *socket) dial(ctx context.Context, peer string) {
	h := s.process.host
	c, err := s.process.sockets.DialContext(ctx, "tcp", peer+":"+strconv.Itoa(int(s.remote.ip.Port())))
	h.mu.Lock()
	defer h.mu.Unlock()
	s.cancelDial()
	switch {
	case s.state == closed && err == nil:
		_ = c.Close() // it returns nil
	case s.state == closed:
	case err != nil:
		s.state = unconnected
		s.failure = syscall.ECONNABORTED
		if errno, isErrno := errors.AsType[syscall.Errno](err); isErrno {
			s.failure = errno
		}
	default:
		_, port := dialler(c.LocalAddr())
		from := h.network.source(h.name, peer)
		if s.remote.ip.Addr().Is6() {
			from = netip.IPv6Loopback()
		}
		s.local = address{ip: netip.AddrPortFrom(from, port)}
		s.attach(c.(tcpConnection))
	}
	s.description.readable.happen()
	s.description.writable.happen()
}

func (s *socket) connectLocal(to address) error {
	server, err := s.findLocal(to)
	switch {
	case err != nil:
		return err
	case server.state != listening:
		return syscall.ECONNREFUSED
	case len(server.backlog) >= maxBacklog:
		return s.process.refuse("a connection to a Unix socket with a full backlog")
	}
	own, other := newLocalConnections()
	server.backlog = append(server.backlog, accepted{other, server.local, s.local, s.process.id})
	server.description.readable.happen()
	s.remote = server.local
	s.peerID = server.process.id
	s.attach(own)
	return nil
}

// unconnectedError returns the error of a call that needs a connection.
func (s *socket) unconnectedError(usual syscall.Errno) error {
	switch {
	case s.state == connecting:
		return syscall.EAGAIN
	case s.failure != 0:
		return s.takeFailure()
	}
	return usual
}

func (s *socket) receiveStream(b []byte, peek bool) (int, error) {
	switch {
	case s.state != connected:
		return 0, s.unconnectedError(syscall.ENOTCONN)
	case len(b) == 0:
		return 0, nil
	}
	n, err := s.connection.Receive(time.Now(), b, peek)
	s.process.host.network.recorder.noteData(calls.Received, s, b[:n])
	return withoutEOF(n, err)
}

func (s *socket) shutdown(how int) error {
	switch {
	case how < unix.SHUT_RD || how > unix.SHUT_RDWR:
		return syscall.EINVAL
	case s.state != connected:
		return syscall.ENOTCONN
	case s.kind != unix.SOCK_STREAM:
		return s.process.refuse("the shutdown of a socket for datagrams")
	}
	if how != unix.SHUT_WR {
		_ = s.connection.CloseRead() // it returns nil
	}
	if how != unix.SHUT_RD {
		return s.connection.CloseWrite()
	}
	return nil
}

// closeStream releases what a stream has in its state. None of the Close methods returns an error.
func (s *socket) closeStream() {
	switch c, isTCP := s.connection.(tcpConnection); {
	case s.state == connecting:
		s.cancelDial()
	case s.listener != nil:
		_ = s.listener.Close()
	case isTCP && s.options[resetAtClose] != 0:
		c.Abort()
	case s.connection != nil:
		_ = s.connection.Close()
	}
	for _, waiting := range s.backlog {
		_ = waiting.connection.Close()
	}
}
