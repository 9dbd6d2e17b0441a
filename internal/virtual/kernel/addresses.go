//go:build linux

package kernel

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// address is the address of a socket. The zero value means that it has none.
type address struct {
	ip   netip.AddrPort // an IPv4 address is never mapped to IPv6
	path string         // of a Unix socket; an abstract name begins with a zero byte
}

func (a address) isAbstract() bool { return strings.HasPrefix(a.path, "\x00") }

// parseAddress reads a struct sockaddr that is given to a socket of a family.
func parseAddress(family int, raw []byte) (address, error) {
	if len(raw) < 2 {
		return address{}, syscall.EINVAL
	}
	given := int(binary.NativeEndian.Uint16(raw))
	var ip netip.Addr
	switch {
	case given != family && (given != unix.AF_INET || family != unix.AF_INET6):
		return address{}, syscall.EAFNOSUPPORT
	case given == unix.AF_UNIX:
		path := raw[2:]
		if end := bytes.IndexByte(path, 0); end > 0 {
			path = path[:end]
		}
		return address{path: string(path)}, nil
	case given == unix.AF_INET && len(raw) >= unix.SizeofSockaddrInet4:
		ip = netip.AddrFrom4([4]byte(raw[4:]))
	case given == unix.AF_INET6 && len(raw) >= unix.SizeofSockaddrInet6:
		ip = netip.AddrFrom16([16]byte(raw[8:])).Unmap()
	default:
		return address{}, syscall.EINVAL
	}
	return address{ip: netip.AddrPortFrom(ip, binary.BigEndian.Uint16(raw[2:]))}, nil
}

// raw returns the struct sockaddr that a socket of a family reports.
func (a address) raw(family int) []byte {
	raw := binary.NativeEndian.AppendUint16(make([]byte, 0, unix.SizeofSockaddrInet6), uint16(family))
	if family == unix.AF_UNIX {
		raw = append(raw, a.path...)
		if a.path != "" && !a.isAbstract() {
			raw = append(raw, 0)
		}
		return raw
	}
	raw = binary.BigEndian.AppendUint16(raw, a.ip.Port())
	ip := a.ip.Addr().As16()
	if family == unix.AF_INET6 {
		raw = raw[:unix.SizeofSockaddrInet6]
		copy(raw[8:], ip[:])
		return raw
	}
	return append(raw, ip[12:]...)[:unix.SizeofSockaddrInet4]
}

// storeSized writes a result to a buffer of the caller, and its full length to where the buffer's length is.
func storeSized(buffer unsafe.Pointer, length *uint32, result []byte) {
	if buffer != nil {
		copy(unsafe.Slice((*byte)(buffer), *length), result)
		*length = uint32(len(result))
	}
}

// binding is what a socket occupies on its host: a port, an abstract name or a file.
type binding struct {
	kind int // of a port or an abstract name: SOCK_STREAM or SOCK_DGRAM
	port uint16
	name string
	file *inode
}

// bind gives a socket its local address. A port belongs to the whole host, whichever IP address the program names.
func (s *socket) bind(at address) error {
	h := s.process.host
	if s.binding != (binding{}) {
		return syscall.EINVAL
	}
	b := binding{kind: s.kind}
	switch {
	case s.family != unix.AF_UNIX:
		b.port = at.ip.Port()
		for b.port == 0 || at.ip.Port() == 0 && h.bound[b] != nil {
			b.port = h.network.anyPort()
		}
		at.ip = netip.AddrPortFrom(at.ip.Addr(), b.port)
	case at.path == "":
		return s.process.refuse("a Unix socket that is bound without a name")
	case at.isAbstract():
		b.name = at.path
	default:
		node, err := s.process.createSocketFile(at.path)
		if err != nil {
			return err
		}
		b = binding{file: node}
	}
	if other := h.bound[b]; other != nil {
		return s.conflict(other, at)
	}
	if b.port != 0 {
		h.network.noteUser(h.name, b)
	}
	h.bound[b] = s
	s.binding = b
	s.local = at
	return nil
}

// conflict returns the error for an address that another socket has. Linux lets some sockets share a port.
func (s *socket) conflict(other *socket, at address) error {
	one, another := at.ip.Addr(), other.local.ip.Addr()
	reusePort := option{unix.SOL_SOCKET, unix.SO_REUSEPORT}
	onlyIPv6 := option{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}
	switch {
	case s.family == unix.AF_UNIX:
		return syscall.EADDRINUSE
	case one != another && !one.IsUnspecified() && !another.IsUnspecified(),
		s.family != other.family && s.options[onlyIPv6]+other.options[onlyIPv6] != 0,
		s.options[reusePort] != 0 && other.options[reusePort] != 0:
		return s.process.refuseWith(syscall.EADDRINUSE, "a second socket at one port")
	}
	return syscall.EADDRINUSE
}

// findLocal returns the Unix socket at an address.
func (s *socket) findLocal(at address) (*socket, error) {
	b := binding{kind: s.kind, name: at.path}
	if !at.isAbstract() {
		node, err := s.process.findInode(at.path)
		if err != nil {
			return nil, err
		}
		b = binding{file: node}
	}
	switch found := s.process.host.bound[b]; {
	case found == nil:
		return nil, syscall.ECONNREFUSED
	case found.kind != s.kind:
		return nil, syscall.EPROTOTYPE
	default:
		return found, nil
	}
}
