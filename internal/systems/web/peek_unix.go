//go:build unix

package web

import (
	"errors"
	"net"
	"syscall"
)

const canPeek = true

// isQuiet reports whether the other side has neither sent anything nor closed the connection. It does not wait. It may
// consume a byte, so a connection that is not quiet must be closed.
func isQuiet(connection *net.TCPConn) bool {
	raw, err := connection.SyscallConn()
	if err != nil {
		return false
	}
	var result error
	err = raw.Read(func(descriptor uintptr) (isDone bool) {
		_, result = syscall.Read(int(descriptor), make([]byte, 1))
		return true
	})
	return err == nil && errors.Is(result, syscall.EAGAIN)
}
