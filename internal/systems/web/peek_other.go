//go:build !unix

package web

import "net"

// canPeek is false because a socket cannot be read without waiting here, so the transport sends all requests.
const canPeek = false

func isQuiet(*net.TCPConn) bool { return false }
