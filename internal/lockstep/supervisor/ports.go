//go:build linux && amd64

package supervisor

import (
	"net/netip"
	"slices"
	"strconv"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file does for ports what the kernel would do with a random key or with a real timer.

// listener is an address on which a socket of TCP has listened.
type listener struct {
	address netip.AddrPort
	reuse
	// heldUntil is the end of TIME_WAIT for the last connection that this side has closed first.
	heldUntil int64
}

// reuse has the options SO_REUSEADDR and SO_REUSEPORT of a socket.
type reuse struct{ ofAddress, ofPort bool }

func (s socket) reuse() reuse {
	return reuse{s.option(unix.SOL_SOCKET, unix.SO_REUSEADDR) != 0, s.option(unix.SOL_SOCKET, unix.SO_REUSEPORT) != 0}
}

func overlaps(a, b netip.AddrPort) bool {
	return a.Port() == b.Port() && (a.Addr() == b.Addr() || a.Addr().IsUnspecified() || b.Addr().IsUnspecified())
}

// addListener records a socket that listens now. The newest one for an address is the last.
func (n *network) addListener(s socket) {
	added := &listener{address: s.local, reuse: s.reuse()}
	for _, old := range slices.Backward(n.listeners) {
		if overlaps(old.address, added.address) && (old.address != added.address || old.reuse != added.reuse) {
			break
		}
		if old.address == added.address {
			return
		}
	}
	n.listeners = append(n.listeners, added)
}

// watchConnection lets the supervisor learn when the server closes a connection that a client is about to open. The
// kernel keeps no socket in TIME_WAIT here, because that would end in real time. An epoll set does not keep the socket
// of the client open, and reports nothing if the client closes first.
func (n *network) watchConnection(client socket, to netip.AddrPort) {
	for i, l := range slices.Backward(n.listeners) {
		if !overlaps(l.address, to) {
			continue
		}
		if n.closings == 0 {
			n.closings, _ = unix.EpollCreate1(unix.EPOLL_CLOEXEC) // without it, no port is held
		}
		event := unix.EpollEvent{Events: unix.EPOLLRDHUP | unix.EPOLLONESHOT, Fd: int32(i)}
		_ = unix.EpollCtl(n.closings, unix.EPOLL_CTL_ADD, client.fd, &event) // the program may call connect again
		return
	}
}

// noticeClosings must be called between a call of a server and the next one of its client.
func (n *network) noticeClosings(now int64) {
	const timeWait = int64(60 * time.Second)
	var events [16]unix.EpollEvent
	for count := len(events); n.closings > 0 && count == len(events); {
		result, _, _ := unix.RawSyscall6(unix.SYS_EPOLL_WAIT, uintptr(n.closings), uintptr(unsafe.Pointer(&events)),
			uintptr(len(events)), 0, 0, 0)
		count = max(int(result), 0)
		for _, event := range events[:count] {
			if event.Events == unix.EPOLLRDHUP { // a reset, or an earlier shutdown by the client, adds EPOLLHUP
				n.listeners[event.Fd].heldUntil = now + timeWait
			}
		}
	}
}

// isHeld reports whether a connection in TIME_WAIT keeps a socket from binding an address (see ip(7)).
func (n *network) isHeld(s socket, address netip.AddrPort, now int64) bool {
	return slices.ContainsFunc(n.listeners, func(l *listener) bool {
		if l.heldUntil <= now || !overlaps(l.address, address) || !isTCP(s.fd) {
			return false
		}
		isOnlyIPv6 := address.Addr().Is6() && s.option(unix.IPPROTO_IPV6, unix.IPV6_V6ONLY) != 0
		if l.address.Addr().Is4() && isOnlyIPv6 {
			return false
		}
		own := s.reuse()
		return !(own.ofAddress && l.ofAddress) && !(own.ofPort && l.ofPort)
	})
}

// portGroup has the sockets that share an address by SO_REUSEPORT. The kernel would choose among them by a hash with a
// random key, so they get a program that chooses by the port of the sender.
type portGroup struct {
	address  netip.AddrPort
	protocol int
	members  []member
	// size is the number of sockets among which the program chooses.
	size int
}

// member is a socket of a [portGroup]. A copy would keep it open, so the supervisor remembers where it was.
type member struct {
	name       string // see [process.nameOf]
	descriptor uint64
}

// join records that a socket has begun to receive on its address, if it is one of a protocol. fd is the supervisor's
// copy of the descriptor.
func (n *network) join(fd int, descriptor uint64, protocol int) {
	s, ok := socketOf(fd)
	if !ok || !s.reuse().ofPort || protocolOf(fd) != protocol {
		return
	}
	i := slices.IndexFunc(n.groups, func(g *portGroup) bool { return g.address == s.local && g.protocol == protocol })
	if i < 0 {
		i = len(n.groups)
		n.groups = append(n.groups, &portGroup{address: s.local, protocol: protocol})
	}
	group := n.groups[i]
	added := member{"socket:[" + strconv.FormatUint(statusOf(s.fd).Ino, 10) + "]", descriptor}
	if !slices.ContainsFunc(group.members, func(m member) bool { return m.name == added.name }) {
		group.members = append(group.members, added)
	}
	group.size = 1 // which is right whatever the other members do, until [network.balance] counts them
	group.attach(s.fd)
}

// balance adapts the programs of a protocol to the sockets that are still open, before something is sent to them. The
// kernel would use its hash if a program chose a socket that is gone.
func (n *network) balance(processes []*process, protocol int, port uint16) {
	for _, group := range n.groups {
		if group.protocol != protocol || port != 0 && port != group.address.Port() || len(group.members) < 2 {
			continue
		}
		var holder *process
		group.members = slices.DeleteFunc(group.members, func(m member) bool {
			i := slices.IndexFunc(processes, func(p *process) bool { return !p.isDying && p.nameOf(m.descriptor) == m.name })
			if i >= 0 {
				holder = processes[i]
			}
			return i < 0
		})
		if holder == nil || group.size == len(group.members) {
			continue
		}
		group.size = len(group.members)
		own := holder.copyDescriptor(int(group.members[group.size-1].descriptor))
		group.attach(own)
		closeDescriptor(own)
	}
}

// attach gives the group of a socket its program, which is described in socket(7).
func (g *portGroup) attach(fd int) {
	const header = 1<<32 - 0x100000 // SKF_NET_OFF
	const ipv4Size, ipv6Size, goldenRatio = 20, 40, 0x9e3779b1
	program := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: header},
		{Code: unix.BPF_JMP | unix.BPF_JGE, K: 6 << 4, Jt: 2}, // the version of IP
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: header + ipv4Size},
		{Code: unix.BPF_JMP | unix.BPF_JA, K: 1},
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: header + ipv6Size},
		{Code: unix.BPF_ALU | unix.BPF_MUL, K: goldenRatio},
		{Code: unix.BPF_ALU | unix.BPF_RSH, K: 16},
		{Code: unix.BPF_ALU | unix.BPF_MUL, K: uint32(g.size)},
		{Code: unix.BPF_ALU | unix.BPF_RSH, K: 16},
		{Code: unix.BPF_RET | unix.BPF_A},
	}
	attached := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
	_ = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF, &attached) // or the hash remains
}

// prepareDatagram gives a socket of UDP that is about to send a port, if it has none.
func (n *network) prepareDatagram(processes []*process, fd int) {
	if protocolOf(fd) != unix.IPPROTO_UDP {
		return
	}
	if s, ok := socketOf(fd); ok {
		n.ensurePort(s, netip.Addr{})
	}
	n.balance(processes, unix.IPPROTO_UDP, 0)
}
