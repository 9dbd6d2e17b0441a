//go:build unix

package net

import (
	"context"
	"os"
	"runtime"
	"syscall"
	"time"
)

// capsizeSocket is a simulated connection or listener. It lies below TCPConn and TCPListener, since programs assert
// these types.
type capsizeSocket interface {
	Close() error
	SetDeadline(time.Time) error
}

// capsizeOpen listens or dials for a simulated program.
func capsizeOpen(ctx context.Context, network string, family int, local, remote sockaddr) (*netFD, error) {
	system := runtime.CapsizeValue().(capsizeNetwork)
	var socket capsizeSocket
	var err error
	if to, ok := remote.(*TCPAddr); ok && to != nil {
		if socket, err = system.Dial(ctx, to); err != nil && ctx.Err() != nil {
			err = mapErr(ctx.Err())
		}
	} else if at, ok := local.(*TCPAddr); ok {
		var listener Listener
		listener, err = system.Listen(at)
		socket, _ = listener.(capsizeSocket)
	} else {
		runtime.CapsizeCurrent().Refuse("a socket of the network " + network)
		err = os.NewSyscallError("socket", syscall.EPROTONOSUPPORT)
	}
	if err != nil {
		return nil, capsizeCause(err)
	}
	return capsizeFD(socket, network, family), nil
}

func capsizeFD(socket capsizeSocket, network string, family int) *netFD {
	// The results of newFD differ between the releases of Go.
	fd := &netFD{family: family, sotype: syscall.SOCK_STREAM, net: network}
	fd.pfd.Sysfd = -1
	switch socket := socket.(type) {
	case Conn:
		fd.laddr, fd.raddr, fd.isConnected = socket.LocalAddr(), socket.RemoteAddr(), true
	case Listener:
		fd.laddr = socket.Addr()
	}
	fd.capsize = socket
	return fd
}

// capsizeCause removes the description of an operation, which the callers add again.
func capsizeCause(err error) error {
	if described, ok := err.(*OpError); ok {
		return described.Err
	}
	return err
}

func capsizeCount(n int, err error) (int, error) { return n, capsizeCause(err) }

func (fd *netFD) capsizeConn() Conn { return fd.capsize.(Conn) }

func (fd *netFD) capsizeAccept() (*netFD, error) {
	conn, err := fd.capsize.(Listener).Accept()
	if err != nil {
		return nil, capsizeCause(err)
	}
	return capsizeFD(conn, fd.net, fd.family), nil
}

func (fd *netFD) capsizeShutdown(how int) error {
	if how == syscall.SHUT_RD {
		return nil // the other side does not notice it
	}
	return fd.capsize.(interface{ CloseWrite() error }).CloseWrite()
}

func (fd *netFD) capsizeWriteBuffers(buffers *Buffers) (int64, error) {
	var all []byte
	for _, b := range *buffers {
		all = append(all, b...)
	}
	n, err := fd.Write(all)
	buffers.consume(int64(n))
	return int64(n), err
}
