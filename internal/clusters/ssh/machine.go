package ssh

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/clusters/ssh/openssh"
)

// Machine is a host with an SSH server.
type Machine struct {
	Node    string
	Address string // host name or IP address, without port
	Port    uint   // of sshd
	User    string
	HostKey ssh.HostKeyCallback // required: see Pinned
	// KeyAlgorithms are the algorithms of host keys, in the order of preference; empty means all.
	// Without them a host with several keys may present an unknown one.
	KeyAlgorithms []string
	// Bound is the address that the node binds. The zero value means that the host's addresses decide.
	Bound netip.Addr
	// Through is the jump host from which Address is reached; nil means this machine.
	Through *Gateway
	// Stream replaces sshd; nil: the machine has one. Address then only names the machine, and Bound is required.
	Stream *Stream
	// Movable is true if the address may change: see [Cluster.Reconnect]. Clients then use tunnels, which follow it.
	Movable bool

	alias    string           // the name by which the user knows it; may be empty
	settings openssh.Settings // the user's keys and proxy command
}

func (m Machine) endpoint() string {
	if m.Stream != nil {
		return m.Address
	}
	return net.JoinHostPort(m.Address, strconv.Itoa(int(m.Port)))
}

// title names the machine in messages: by the user's alias, if it has one, and by its endpoint.
func (m Machine) title() string {
	if !m.hasAlias() {
		return m.endpoint()
	}
	return m.alias + " at " + m.endpoint()
}

func (m Machine) hasAlias() bool { return m.alias != "" && !strings.EqualFold(m.alias, m.Address) }

// route identifies the machine: the same private address may exist behind two jump hosts.
func (m Machine) route() string {
	switch {
	case m.Through != nil:
		return m.endpoint() + " through " + m.Through.machine.route()
	case m.settings.ProxyCommand != "":
		return fmt.Sprintf("%s through the command %q", m.endpoint(), m.settings.ProxyCommand)
	}
	return m.endpoint()
}

// HostSyntax is the form of an element of Options.Hosts.
const HostSyntax = "[user@]host[:port][=address]"

// CheckHost returns an error if a text does not have the form [HostSyntax].
func CheckHost(text string) error {
	_, _, err := parseHost(text)
	return err
}

// plainName matches names that are neither options for ssh nor syntax for the shell of a proxy command.
var plainName = lazy.Compile(`^[\pL\pN_.:][\pL\pN_.:@+\\-]*$`)

func parseHost(s string) (d openssh.Destination, bound netip.Addr, err error) {
	s, address, translated := strings.Cut(strings.TrimSpace(s), "=")
	if translated {
		bound, err = netip.ParseAddr(strings.Trim(address, "[]"))
		if err != nil || bound.IsUnspecified() {
			return d, bound, fmt.Errorf("%q after the =: want the IP address that the node binds, without a port", address)
		}
	}
	at := strings.LastIndexByte(s, '@')
	d.User, d.Host = s[:max(at, 0)], s[at+1:]
	if host, port, err := net.SplitHostPort(d.Host); err == nil {
		number, err := strconv.ParseUint(port, 10, 16)
		if err != nil || number == 0 {
			return d, bound, fmt.Errorf("port %q: want a number from 1 to 65535", port)
		}
		d.Host, d.Port = host, uint(number)
	}
	d.Host = strings.TrimSuffix(strings.TrimPrefix(d.Host, "["), "]") // an IPv6 address without port
	if !plainName.MatchString(d.Host) || at >= 0 && !plainName.MatchString(d.User) ||
		strings.Contains(d.Host, ":") && net.ParseIP(d.Host) == nil {
		return d, bound, errors.New("want " + HostSyntax)
	}
	return d, bound.Unmap(), nil
}
