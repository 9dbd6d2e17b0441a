//go:build linux

package kernel

import (
	"bytes"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// datagram is a message of UDP or of a Unix socket.
type datagram struct {
	data []byte
	from address
}

const (
	maxUDPSize = 65507 // bytes of data in an IPv4 packet
	// datagramOverhead is about what Linux counts for each datagram besides its data. It bounds the number of empty ones.
	datagramOverhead = 768
)

// connectDatagrams sets the default destination. Programs connect to any address to learn their own, so only sending
// needs a node there.
func (s *socket) connectDatagrams(to address) error {
	if s.family == unix.AF_UNIX {
		peer, err := s.findLocal(to)
		if err != nil {
			return err
		}
		s.connectPeer(peer)
		return nil
	}
	if err := s.bindAnyPort(); err != nil {
		return err
	}
	s.local = s.sourceFor(to.ip)
	s.remote = to
	s.state = connected
	return nil
}

func (s *socket) connectPeer(peer *socket) {
	s.peer = peer
	s.remote = peer.local
	s.state = connected
}

// sourceFor returns the address that the datagrams of a bound socket to a destination come from.
func (s *socket) sourceFor(to netip.AddrPort) address {
	h := s.process.host
	ip := h.network.address(h.name)
	switch {
	case !s.local.ip.Addr().IsUnspecified():
		return s.local
	case to.Addr() == loopback || to.Addr().IsUnspecified():
		ip = loopback
	case to.Addr() == netip.IPv6Loopback():
		ip = netip.IPv6Loopback()
	}
	return address{ip: netip.AddrPortFrom(ip, s.local.ip.Port())}
}

// sendDatagram sends to an address, or for nil to that of a connected socket.
func (s *socket) sendDatagram(b []byte, to *address) (int, error) {
	var err error
	switch {
	case to == nil && s.state != connected:
		err = syscall.EDESTADDRREQ
	case s.failure != 0:
		err = s.takeFailure()
	case s.family == unix.AF_UNIX:
		err = s.sendLocal(b, to)
	case to == nil:
		err = s.sendUDP(b, s.remote.ip)
	default:
		err = s.sendUDP(b, to.ip)
	}
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

func (s *socket) sendLocal(b []byte, to *address) (err error) {
	peer := s.peer
	if to != nil {
		peer, err = s.findLocal(*to)
	}
	switch {
	case err != nil:
		return err
	case peer.state == closed:
		return syscall.ECONNREFUSED
	case len(b) > socketBuffer:
		return syscall.EMSGSIZE
	case !peer.deliver(datagram{bytes.Clone(b), s.local}):
		return s.process.refuse("waiting for room at a Unix socket for datagrams")
	}
	return nil
}

func (s *socket) sendUDP(b []byte, to netip.AddrPort) error {
	if len(b) > maxUDPSize {
		return syscall.EMSGSIZE
	}
	if err := s.bindAnyPort(); err != nil {
		return err
	}
	h := s.process.host
	name := h.network.route(h.name, s.kind, to)
	if name == "" {
		return s.process.refuseWith(syscall.ENETUNREACH, "a datagram to "+to.Addr().String()+", which is no node,")
	}
	peer := h.network.host(name)
	if peer == nil {
		return nil
	}
	message := datagram{bytes.Clone(b), s.sourceFor(to)}
	for _, took := range h.network.links.Datagram(h.name, peer.name, len(b)) {
		time.AfterFunc(took, func() {
			if !peer.receiveUDP(h.name, to.Port(), message) {
				s.rejectedBy(peer)
			}
		})
	}
	return nil
}

// receiveUDP delivers a datagram from a host. It reports whether a socket was there for it.
func (h *Host) receiveUDP(from string, port uint16, message datagram) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.bound[binding{kind: unix.SOCK_DGRAM, port: port}]
	if s == nil {
		return false
	}
	if s.state == connected {
		if s.remote.ip.Port() != message.from.ip.Port() || h.network.route(h.name, s.kind, s.remote.ip) != from {
			return false
		}
		message.from = s.remote
	}
	s.deliver(message) // UDP drops what does not fit
	return true
}

// rejectedBy sends back the ICMP message that a port is unreachable. Only a connected socket reports it.
func (s *socket) rejectedBy(peer *Host) {
	h := s.process.host
	for _, took := range h.network.links.Datagram(peer.name, h.name, 0) {
		time.AfterFunc(took, func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			if s.state == connected {
				s.failure = syscall.ECONNREFUSED
				s.description.readable.happen()
			}
		})
	}
}

// deliver reports whether the socket had room for a datagram.
func (s *socket) deliver(message datagram) bool {
	if s.inboxSize > int(s.intOption(option{unix.SOL_SOCKET, unix.SO_RCVBUF})) {
		return false
	}
	s.inbox = append(s.inbox, message)
	s.inboxSize += len(message.data) + datagramOverhead
	s.description.readable.happen()
	return true
}

func (s *socket) nextDatagram(peek bool) (datagram, error) {
	switch {
	case s.failure != 0:
		return datagram{}, s.takeFailure()
	case len(s.inbox) == 0:
		return datagram{}, syscall.EAGAIN
	}
	next := s.inbox[0]
	if !peek {
		s.inbox = s.inbox[1:]
		s.inboxSize -= len(next.data) + datagramOverhead
	}
	return next, nil
}
