//go:build linux

package kernel

import (
	"context"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/hooks"
	"github.com/capsize-raft/capsize/simulation/network"
)

// Network gives IP addresses to the hosts of a simulated network.
//
// Programs are told where their peers are by an address, or only by a port on localhost. Both work: each host has an
// address of its own, and localhost means the host that has the port.
type Network struct {
	links *network.Network
	hosts []string

	mu        sync.Mutex
	owners    map[int]string // by port: the host that has listened at it last
	listened  map[string]bool
	ephemeral int
}

// NewNetwork returns the network of the named hosts.
func NewNetwork(links *network.Network, hosts []string) *Network {
	const firstEphemeral = 40000
	return &Network{
		links: links, hosts: hosts, owners: make(map[int]string), listened: make(map[string]bool), ephemeral: firstEphemeral,
	}
}

// IP returns the address of a host, or nil for an unknown name.
func (n *Network) IP(host string) net.IP {
	if at := slices.Index(n.hosts, host); at >= 0 {
		return net.IPv4(127, 0, 1, byte(at+1))
	}
	return nil
}

// route returns the host that another one reaches at an address, or "".
func (n *Network) route(from string, to *net.TCPAddr) string {
	if at := slices.IndexFunc(n.hosts, func(host string) bool { return n.IP(host).Equal(to.IP) }); at >= 0 {
		return n.hosts[at]
	}
	if to.IP != nil && !to.IP.IsLoopback() && !to.IP.IsUnspecified() {
		return ""
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if owner, taken := n.owners[to.Port]; taken && !n.listened[from+":"+strconv.Itoa(to.Port)] {
		return owner
	}
	return from
}

// port returns the port that a host gets if it asks for one, or for any by 0.
func (n *Network) port(host string, port int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if port == 0 {
		port = n.ephemeral
		n.ephemeral++
	}
	n.owners[port], n.listened[host+":"+strconv.Itoa(port)] = host, true
	return port
}

// address converts an address of the simulated network, in which the dialling side has the number of the connection.
func (n *Network) address(simulated net.Addr) net.Addr {
	const firstOutgoing, outgoing = 50000, 15000
	host, port, _ := strings.Cut(simulated.String(), ":")
	digits, dials := strings.CutPrefix(port, "from-")
	number, _ := strconv.Atoi(digits) // Listen has chosen it
	if dials {
		number = firstOutgoing + number%outgoing
	}
	return &net.TCPAddr{IP: n.IP(host), Port: number}
}

// Lookup resolves localhost and the names of the hosts. It returns nil for other names.
func (p *Process) Lookup(host string) net.IP {
	if strings.EqualFold(host, "localhost") {
		return net.IPv4(127, 0, 0, 1)
	}
	return p.host.network.IP(host)
}

// Dial connects to an address.
func (p *Process) Dial(ctx context.Context, to *net.TCPAddr) (net.Conn, error) {
	left := hooks.Leave()
	host := p.host.network.route(p.host.name, to)
	left.Enter()
	if host == "" {
		p.Refuse("a connection to " + to.IP.String() + ", which is no node,")
		return nil, os.NewSyscallError("connect", syscall.ENETUNREACH)
	}
	c, err := p.sockets.DialContext(ctx, "tcp", host+":"+strconv.Itoa(to.Port))
	if err != nil {
		return nil, err
	}
	return conn{c.(stream), p.host.network.address(c.LocalAddr()), to}, nil
}

// Listen listens at a port of the host, whichever IP address the program names.
func (p *Process) Listen(at *net.TCPAddr) (net.Listener, error) {
	defer hooks.Leave().Enter()
	bound := &net.TCPAddr{IP: at.IP, Port: p.host.network.port(p.host.name, at.Port)}
	if bound.IP == nil {
		bound.IP = net.IPv6unspecified
	}
	l, err := p.sockets.Listen(strconv.Itoa(bound.Port))
	if err != nil {
		return nil, err
	}
	return listener{l, p.host.network, bound}, nil
}

type listener struct {
	*network.Listener
	network *Network
	address net.Addr
}

func (l listener) Addr() net.Addr { return l.address }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return conn{c.(stream), l.network.address(c.LocalAddr()), l.network.address(c.RemoteAddr())}, nil
}

var _ interface{ SetDeadline(time.Time) error } = listener{} // the overlay needs it

type stream interface {
	net.Conn
	CloseWrite() error
}

// conn is a connection with IP addresses.
type conn struct {
	stream
	local, remote net.Addr
}

func (c conn) LocalAddr() net.Addr  { return c.local }
func (c conn) RemoteAddr() net.Addr { return c.remote }
