//go:build !linux

package ssh

import "net"

// acknowledge does nothing: TCP_QUICKACK exists only on Linux.
func acknowledge(net.Conn) {}
