//go:build linux

package kernel

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/simulation/network"
)

// Network gives IP addresses to the hosts of a simulated network.
//
// Programs are told where their peers are by an address, or only by a port on localhost. Both work: each host has an
// address of its own, and localhost means the host that has the port.
type Network struct {
	links    *network.Network
	names    []string
	survived sync.Map // the texts of the refusals that a process has survived

	mu        sync.Mutex
	hosts     map[string]*Host
	moves     map[string]byte      // by host: how often it has got another address, modulo 256
	users     map[binding][]string // the hosts that have bound a port, the latest last
	ephemeral int                  // ports that were chosen so far

	nameless atomic.Pointer[[]string] // see HideNames
	// recorder is nil unless the test is repeated to find the code of its failure.
	recorder *Recorder
}

// The ports of sockets that ask for any, and of those that dial.
const (
	firstEphemeral = 40000
	firstOutgoing  = 50000
	outgoingPorts  = 15000
)

// nobody is the host at an address that a node has given up. It never answers.
const nobody = "nobody"

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// NewNetwork returns the network of the named hosts.
func NewNetwork(links *network.Network, hosts []string) *Network {
	links.Process(nobody).PowerOff()
	return &Network{
		links: links, names: hosts, hosts: make(map[string]*Host), moves: make(map[string]byte),
		users: make(map[binding][]string),
	}
}

func (n *Network) add(h *Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[h.name] = h
}

func (n *Network) host(name string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.hosts[name]
}

// IP returns the address of a host, or nil for an unknown name.
func (n *Network) IP(host string) net.IP {
	if ip := n.address(host); ip.IsValid() {
		return net.IP(ip.AsSlice()).To16()
	}
	return nil
}

func (n *Network) address(host string) netip.Addr {
	at := slices.Index(n.names, host)
	if at < 0 {
		return netip.Addr{}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return netip.AddrFrom4([4]byte{127, n.moves[host], 1, byte(at + 1)})
}

// Readdress gives a host another address. It must have no process. Only the host of the clients still reaches it at its
// former addresses, as in a real run.
func (n *Network) Readdress(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.moves[host]++
}

// ownerOf returns the host that has an address, or has had it. The address of a host is 127.MOVES.1.NUMBER, where the
// hosts are numbered from 1.
func (n *Network) ownerOf(address netip.Addr) (host string, found bool) {
	ip := address.As16()
	subnet := ip[14]
	number := int(ip[15])
	if subnet != 1 || number < 1 || number > len(n.names) {
		return "", false
	}
	return n.names[number-1], true
}

// route returns the host that another one reaches at an address with a kind of socket, or "".
func (n *Network) route(from string, kind int, to netip.AddrPort) string {
	if !to.Addr().IsLoopback() && !to.Addr().IsUnspecified() {
		return ""
	}
	if host, found := n.ownerOf(to.Addr()); found {
		if n.address(host) == to.Addr() || from == clusters.Client {
			return host
		}
		return nobody
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	users := n.users[binding{kind: kind, port: to.Port()}]
	if len(users) == 0 || slices.Contains(users, from) {
		return from
	}
	return users[len(users)-1]
}

// source returns the IP address that a host has for another one.
func (n *Network) source(from, to string) netip.Addr {
	if from == to {
		return loopback
	}
	return n.address(from)
}

// anyPort returns another port each time, so that localhost can mean its host.
func (n *Network) anyPort() uint16 {
	n.mu.Lock()
	defer n.mu.Unlock()
	port := firstEphemeral + n.ephemeral%(firstOutgoing-firstEphemeral)
	n.ephemeral++
	return uint16(port)
}

// noteUser notes that a host has bound a port.
func (n *Network) noteUser(host string, b binding) {
	n.mu.Lock()
	defer n.mu.Unlock()
	others := slices.DeleteFunc(n.users[b], func(user string) bool { return user == host })
	n.users[b] = append(others, host)
}

// dialler returns the host and the port of the side of a connection that has dialled. Its address in the simulated
// network has the number of the connection.
func dialler(simulated net.Addr) (host string, port uint16) {
	host, digits, _ := strings.Cut(simulated.String(), ":from-")
	number, _ := strconv.Atoi(digits) // package network has written it
	return host, uint16(firstOutgoing + number%outgoingPorts)
}

// Lookup resolves localhost and the names of the hosts. It returns nil for other names.
func (p *Process) Lookup(host string) net.IP {
	if strings.EqualFold(host, "localhost") {
		return net.IPv4(127, 0, 0, 1)
	}
	nameless := p.host.network.nameless.Load()
	if nameless != nil && slices.Contains(*nameless, p.host.name) && host != p.host.name {
		return nil
	}
	return p.host.network.IP(host)
}

// HideNames keeps exactly these hosts from resolving the names of the others.
func (n *Network) HideNames(hosts []string) { n.nameless.Store(&hosts) }

// The numbers of a host's interfaces.
const (
	loopbackIndex = 1
	ethernetIndex = 2
)

// Interfaces returns the network interface with an index, or all for 0.
func (p *Process) Interfaces(index int) []net.Interface {
	const up = net.FlagUp | net.FlagRunning
	all := []net.Interface{
		{Index: loopbackIndex, MTU: 65536, Name: "lo", Flags: up | net.FlagLoopback},
		{
			Index: ethernetIndex, MTU: 1500, Name: "eth0", Flags: up | net.FlagBroadcast | net.FlagMulticast,
			HardwareAddr: append(net.HardwareAddr{2, 0}, p.host.network.IP(p.host.name).To4()...),
		},
	}
	return slices.DeleteFunc(all, func(one net.Interface) bool { return index != 0 && one.Index != index })
}

// InterfaceAddrs returns the addresses of an interface, or of all for nil.
func (p *Process) InterfaceAddrs(of *net.Interface) (addresses []net.Addr) {
	if of == nil || of.Index == loopbackIndex {
		addresses = append(addresses, &net.IPNet{IP: net.IPv4(127, 0, 0, 1), Mask: net.CIDRMask(8, 32)})
	}
	if of == nil || of.Index == ethernetIndex {
		addresses = append(addresses, &net.IPNet{IP: p.host.network.IP(p.host.name), Mask: net.CIDRMask(24, 32)})
	}
	return addresses
}
