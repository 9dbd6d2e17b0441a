//go:build !linux

package links

import (
	"io"
	"net"
)

func newSocket(conn *net.TCPConn) io.ReadWriter { return conn }
