package links

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

const (
	maxDatagram = 64 << 10
	// maxSenders is the number of sockets of a link for answers. With one more the oldest is closed, so a program may
	// open a socket for each request.
	maxSenders = 128
)

// relay is how a link passes on the datagrams of the system.
type relay struct {
	isProbe func([]byte) bool
	// twin is the address of the link in the opposite direction, and peer is its target. They are zero if it is unknown.
	twin, peer netip.AddrPort
}

// sender is an address from which datagrams have come, with the socket that represents it to the target.
type sender struct {
	address netip.AddrPort
	socket  net.Conn
}

// Relay lets the links pass on all datagrams but probes to their targets, and the answers back.
//
// Many programs tell their peers apart by the source of a datagram. So one that a node sends from its own port arrives
// from the address at which the receiver reaches that node. This needs opposite, which has the link in the other
// direction for each of those that [Listen] got; its proxy must relay too. Other datagrams arrive from a port of the
// proxy, as behind a NAT.
func (p *Proxy) Relay(opposite []clusters.Link, isProbe func(datagram []byte) bool) {
	for i, l := range p.links {
		r := &relay{isProbe: isProbe}
		if i < len(opposite) {
			r.twin, _ = netip.ParseAddrPort(opposite[i].Listen) // a link of the clients has no opposite
			r.peer, _ = netip.ParseAddrPort(opposite[i].Target)
		}
		l.relay.Store(r)
	}
}

// receive is the UDP twin. A datagram that cannot be sent is lost, as anywhere on a network.
func (l *link) receive() {
	buffer := make([]byte, maxDatagram)
	defer l.closeSenders()
	for {
		n, source, err := l.udp.ReadFromUDPAddrPort(buffer)
		if err != nil {
			if !wait.Sleep(l.proxy.ctx, acceptPause) {
				return
			}
			continue
		}
		source = netip.AddrPortFrom(source.Addr().Unmap(), source.Port())
		payload := bytes.Clone(buffer[:n])
		r := l.relay.Load()
		switch {
		case r == nil || r.isProbe(payload):
			l.pass(l.forward, n, func() { l.proxy.datagram(l.From, payload) })
		case source == r.twin: // it has passed the gate there, and is to come from this address
			_, _ = l.udp.WriteToUDPAddrPort(payload, r.peer)
		case source == r.peer:
			l.used.Store(true)
			l.pass(l.forward, n, func() { _, _ = l.udp.WriteToUDPAddrPort(payload, r.twin) })
		default:
			l.used.Store(true)
			if socket, err := l.socketOf(source); err == nil {
				l.pass(l.forward, n, func() { _, _ = socket.Write(payload) })
			}
		}
	}
}

// pass hands on a datagram in its time, unless its direction is cut now or then.
func (l *link) pass(direction, size int, hand func()) {
	isCut := func() bool {
		now := l.proxy.gates.Load()
		if now.cut[direction] {
			now.held[direction].Add(uint64(size))
		}
		return now.cut[direction]
	}
	if isCut() {
		return
	}
	l.deliver(direction, size, &l.late, func() {
		if !isCut() {
			hand()
		}
	})
}

// socketOf returns the socket that represents a source to the target.
func (l *link) socketOf(source netip.AddrPort) (net.Conn, error) {
	if i := slices.IndexFunc(l.senders, func(s sender) bool { return s.address == source }); i >= 0 {
		known := l.senders[i]
		l.senders = append(slices.Delete(l.senders, i, i+1), known)
		return known.socket, nil
	}
	socket, err := net.Dial("udp", l.Target)
	if err != nil {
		return nil, err
	}
	if len(l.senders) == maxSenders {
		_ = l.senders[0].socket.Close() // nothing waits to be sent
		l.senders = slices.Delete(l.senders, 0, 1)
	}
	added := sender{source, socket}
	l.senders = append(l.senders, added)
	l.proxy.work.Go(func() { l.returnAnswers(added) })
	return socket, nil
}

// returnAnswers passes what the target sends to a socket back to its sender, until the socket is closed.
func (l *link) returnAnswers(s sender) {
	buffer := make([]byte, maxDatagram)
	for {
		n, err := s.socket.Read(buffer)
		if errors.Is(err, syscall.ECONNREFUSED) { // the target was down when a datagram arrived
			continue
		}
		if err != nil {
			return
		}
		payload := bytes.Clone(buffer[:n])
		l.pass(l.reverse, n, func() { _, _ = l.udp.WriteToUDPAddrPort(payload, s.address) })
	}
}

func (l *link) closeSenders() {
	for _, s := range l.senders {
		_ = s.socket.Close() // nothing waits to be sent
	}
}
