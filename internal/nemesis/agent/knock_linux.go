package agent

import (
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// knock sends the first segment of a TCP connection, once. The peer's filter counts the segment. A whole connection
// would take both directions, and so could not prove that a one-way partition leaves the other direction open.
func knock(from netip.Addr, to netip.AddrPort) error {
	domain, remote := socketAddress(to)
	socket, err := unix.Socket(domain, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open a TCP socket: %w", err)
	}
	defer func() { _ = unix.Close(socket) }() // ends the retransmissions
	if from.IsValid() {
		_, local := socketAddress(netip.AddrPortFrom(from, 0))
		if err := unix.Bind(socket, local); err != nil {
			return fmt.Errorf("bind a TCP socket to %s: %w", from, err)
		}
	}
	err = unix.Connect(socket, remote)
	if err != nil && !errors.Is(err, unix.EINPROGRESS) && !errors.Is(err, unix.ECONNREFUSED) {
		return fmt.Errorf("connect to %s: %w", to, err)
	}
	return nil
}

func socketAddress(at netip.AddrPort) (domain int, address unix.Sockaddr) {
	if ip := at.Addr().Unmap(); ip.Is4() {
		return unix.AF_INET, &unix.SockaddrInet4{Addr: ip.As4(), Port: int(at.Port())}
	}
	return unix.AF_INET6, &unix.SockaddrInet6{Addr: at.Addr().As16(), Port: int(at.Port())}
}
