package ssh

import (
	"net"

	"golang.org/x/sys/unix"
)

// acknowledge sends a delayed TCP acknowledgement now. On a connection without a session, as to a
// jump host, sshd leaves Nagle's algorithm on, and a client's answer would wait 40 ms for the
// acknowledgement of the previous answer.
func acknowledge(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil { // an error costs only time
			_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) })
		}
	}
}
