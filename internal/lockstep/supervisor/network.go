//go:build linux && amd64

package supervisor

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// This file chooses the ports of sockets, where the kernel would choose random ones, and applies a [guest.Network].

type network struct {
	guest.Network
	lastPort int
	// bound has the addresses that hosts have bound.
	bound     map[netip.AddrPort]bool
	listeners []*listener
	// closings is the epoll set of [network.watchConnection], or 0.
	closings int
	groups   []*portGroup
	// options has the values of the [keptOptions] that programs have set. The kernel checks and rounds each of them on the
	// socket sample, which is never connected.
	options map[socketOption][]byte
	sample  int
}

// The range from which Linux takes the ports of sockets that ask for none.
const (
	firstPort = 32768
	portCount = 28232
)

// useNetwork answers [guest.SetNetwork].
func (s *supervisor) useNetwork(t *thread, address uint64, size int64) bool {
	const maxSize = 16 << 20
	text := make([]byte, min(max(size, 0), maxSize))
	t.Read(address, text)
	if json.Unmarshal(text, &s.network.Network) != nil {
		return t.fail(unix.EINVAL)
	}
	s.network.bound = make(map[netip.AddrPort]bool)
	return t.answer(0)
}

// assignHost finds the host of a process that begins a program. The programs of the caller itself belong to none.
func (s *supervisor) assignHost(t *thread) {
	p := t.process
	if p.file == s.root.file {
		p.host = netip.Addr{}
		return
	}
	dir := t.Link("cwd") + "/"
	for _, host := range s.network.Hosts {
		if !p.host.IsValid() && strings.HasPrefix(dir, host.Directory+"/") {
			p.host = host.Address
		}
	}
}

// loopbackOf returns the address that stands for 127.0.0.1 on a host.
func loopbackOf(host netip.Addr) netip.Addr {
	parts := host.As4()
	parts[0] = 127
	return netip.AddrFrom4(parts)
}

// socket is the supervisor's copy of a socket of IPv4 or IPv6.
type socket struct {
	fd     int
	isIPv6 bool
	// local is the address to which it is bound. Its port is 0 if there is none.
	local netip.AddrPort
}

// socketOf reports false for a descriptor that is no socket of IPv4 or IPv6.
func socketOf(fd int) (_ socket, ok bool) {
	own, _ := unix.Getsockname(fd) // the kernel reports a descriptor that is no socket
	switch own := own.(type) {
	case *unix.SockaddrInet4:
		return socket{fd, false, netip.AddrPortFrom(netip.AddrFrom4(own.Addr), uint16(own.Port))}, true
	case *unix.SockaddrInet6:
		return socket{fd, true, netip.AddrPortFrom(netip.AddrFrom16(own.Addr).Unmap(), uint16(own.Port))}, true
	}
	return socket{}, false
}

// borrowSocket returns the socket and the address of a call of bind or connect. It reports false for any other family,
// and for an address that is too short.
func (t *thread) borrowSocket() (_ socket, asked netip.AddrPort, ok bool) {
	asked, ok = t.loadAddress(t.Arg(1))
	if !ok || int32(t.Arg(2)) < unix.SizeofSockaddrInet4 {
		return socket{}, asked, false
	}
	s, ok := socketOf(t.borrow(t.Arg(0), 0))
	return s, asked, ok && (s.isIPv6 || asked.Addr().Is4())
}

// The offsets in struct sockaddr_in and struct sockaddr_in6.
const portOffset, ipv4Offset, ipv6Offset = 2, 4, 8

// loadAddress reads a socket address. An address of IPv4 within IPv6 is returned as one of IPv4.
func (t *thread) loadAddress(at uint64) (netip.AddrPort, bool) {
	raw := t.Load[[ipv6Offset + 16]byte](at)
	port := binary.BigEndian.Uint16(raw[portOffset:])
	switch binary.NativeEndian.Uint16(raw[:]) {
	case unix.AF_INET:
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(raw[ipv4Offset:])), port), true
	case unix.AF_INET6:
		return netip.AddrPortFrom(netip.AddrFrom16([16]byte(raw[ipv6Offset:])).Unmap(), port), true
	}
	return netip.AddrPort{}, false
}

func (s socket) address(ip netip.Addr, port int) unix.Sockaddr {
	if s.isIPv6 {
		return &unix.SockaddrInet6{Addr: ip.As16(), Port: port}
	}
	return &unix.SockaddrInet4{Addr: ip.As4(), Port: port}
}

func (s socket) option(level, name int) int {
	value, _ := unix.GetsockoptInt(s.fd, level, name) // an option that the socket lacks is off
	return value
}

// bindTo binds a socket to a port, or with 0 to the next free one, and returns that.
func (n *network) bindTo(s socket, ip netip.Addr, port int) (int, error) {
	if port != 0 {
		return port, unix.Bind(s.fd, s.address(ip, port))
	}
	for range portCount {
		n.lastPort = (n.lastPort + 1) % portCount
		if err := unix.Bind(s.fd, s.address(ip, firstPort+n.lastPort)); err != unix.EADDRINUSE {
			return firstPort + n.lastPort, err
		}
	}
	return 0, unix.EADDRINUSE
}

// ensurePort binds a socket that has no port, to an address or with zero to all. Otherwise the kernel would choose one.
func (n *network) ensurePort(s socket, ip netip.Addr) {
	if s.local.Port() != 0 {
		return
	}
	if !ip.IsValid() && s.isIPv6 {
		ip = netip.IPv6Unspecified()
	} else if !ip.IsValid() {
		ip = netip.IPv4Unspecified()
	}
	_, _ = n.bindTo(s, ip, 0) // the call of the program reports what is wrong with the socket
}

// answerWith gives a call the result of the supervisor's own.
func (t *thread) answerWith(err error) bool {
	errno, _ := err.(unix.Errno)
	return t.fail(errno)
}

func (s *supervisor) bind(t *thread) bool {
	socket, asked, ok := t.borrowSocket()
	host, ip := t.process.host, asked.Addr()
	if !ok {
		return true
	}
	if host.IsValid() {
		switch {
		case socket.option(unix.SOL_SOCKET, unix.SO_TYPE) == unix.SOCK_DGRAM && asked.Port() != 0:
			return unsupported("bind for UDP while each node has its own address", "let it use only TCP")(s, t)
		case ip.Is6() && (!ip.IsUnspecified() || socket.option(unix.IPPROTO_IPV6, unix.IPV6_V6ONLY) != 0):
			return t.fail(unix.EADDRNOTAVAIL) // a host has no address of IPv6
		case ip.IsUnspecified():
			ip = host
		case ip.IsLoopback():
			ip = loopbackOf(host)
		}
	}
	if s.network.isHeld(socket, netip.AddrPortFrom(ip, asked.Port()), s.now) {
		return t.fail(unix.EADDRINUSE)
	}
	if !host.IsValid() && asked.Port() != 0 { // the kernel checks the privileges of the program itself
		result, hasStopped := s.perform(t, unix.SYS_BIND)
		if hasStopped && result == 0 {
			s.network.join(socket.fd, t.Arg(0), unix.IPPROTO_UDP)
		}
		return hasStopped
	}
	port, err := s.network.bindTo(socket, ip, int(asked.Port()))
	if err != nil {
		return t.answerWith(err)
	}
	if host.IsValid() {
		s.network.bound[netip.AddrPortFrom(ip, uint16(port))] = true
	}
	s.network.join(socket.fd, t.Arg(0), unix.IPPROTO_UDP)
	return t.answer(0)
}

func (s *supervisor) connect(t *thread) bool {
	socket, asked, ok := t.borrowSocket()
	if !ok {
		return true
	}
	route, err := s.network.routeTo(t.process.host, asked)
	if err != nil && socket.option(unix.SOL_SOCKET, unix.SO_TYPE) == unix.SOCK_STREAM {
		s.giveUp(fmt.Errorf("%s %w", t.process.name, err))
		return false
	}
	s.network.ensurePort(socket, route.Source)
	protocol := protocolOf(socket.fd)
	s.network.balance(s.processes, protocol, route.Actual.Port())
	if protocol == unix.IPPROTO_TCP {
		s.network.watchConnection(socket, route.Actual)
	}
	if route.Actual == asked {
		return true
	}
	// On loopback this does not wait, even if the socket blocks.
	return t.answerWith(unix.Connect(socket.fd, socket.address(route.Actual.Addr(), int(route.Actual.Port()))))
}

// routeTo returns where a connection of a host leads. It is an error if that is another host without a proxy, because
// no partition would cut the connection.
func (n *network) routeTo(host netip.Addr, asked netip.AddrPort) (guest.Route, error) {
	for _, route := range n.Routes {
		if route.From == host && route.Asked == asked {
			return route, nil
		}
	}
	direct := guest.Route{Actual: asked}
	ip := asked.Addr()
	if !host.IsValid() || ip.Is6() {
		return direct, nil
	}
	if ip.IsLoopback() || ip.IsUnspecified() {
		for _, own := range []netip.Addr{loopbackOf(host), host} {
			if address := netip.AddrPortFrom(own, asked.Port()); n.bound[address] {
				return guest.Route{Actual: address}, nil
			}
		}
		return direct, nil
	}
	direct.Source = host
	if ip != host && slices.ContainsFunc(n.Hosts, func(other guest.Host) bool { return other.Address == ip }) {
		return direct, fmt.Errorf("connects to the port %d of another node, where the supervisor could not cut it off: "+
			"add that port to the key ports of the system file, or test it with real processes", asked.Port())
	}
	return direct, nil
}

// namePeer hides the proxy from getpeername.
func (s *supervisor) namePeer(t *thread) bool {
	host := t.process.host
	if !host.IsValid() {
		return true
	}
	if !s.finishCall(t) {
		return false
	}
	at := t.Arg(1)
	peer, ok := t.loadAddress(at)
	for _, route := range s.network.Routes {
		if !ok || t.Result() != 0 || route.From != host || route.Actual != peer {
			continue
		}
		offset := uint64(ipv4Offset)
		if t.Load[uint16](at) == unix.AF_INET6 {
			offset = ipv6Offset + 12 // where IPv6 has an address of IPv4
		}
		t.Write(at+portOffset, binary.BigEndian.AppendUint16(nil, route.Asked.Port()))
		t.Write(at+offset, route.Asked.Addr().AsSlice())
	}
	return true
}

// listen lengthens the queue of a socket, because the kernel repeats in real time what does not fit into it.
func (s *supervisor) listen(t *thread) bool {
	const longestQueue = 4096
	fd := t.borrow(t.Arg(0), 0)
	if socket, ok := socketOf(fd); ok && isTCP(fd) {
		s.network.ensurePort(socket, netip.Addr{})
	}
	result, hasStopped := s.perform(t, unix.SYS_LISTEN, t.Arg(0), longestQueue)
	if socket, ok := socketOf(fd); ok && hasStopped && result == 0 {
		s.network.addListener(socket)
		s.network.join(fd, t.Arg(0), unix.IPPROTO_TCP)
	}
	return hasStopped
}
