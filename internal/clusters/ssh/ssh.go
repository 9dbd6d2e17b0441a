// Package ssh runs a cluster on existing hosts that are reached over SSH. It always verifies host
// keys. Every operation has a time limit, also if a host freezes: the library's own timeouts do not
// cover the handshake and silent connections.
package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/clusters/tunnel"
)

// root is the default directory for all runs on a host.
const root = "/var/lib/capsize"

// New connects to all hosts, removes what killed runs left there, runs the preflight, and creates
// the run's directory on each host.
func New(ctx context.Context, options Options) (*Cluster, error) {
	machines, err := options.machines(ctx)
	if err != nil {
		return nil, err
	}
	return Connect(ctx, ConnectOptions{
		Run: options.Run, Kind: "ssh", Machines: machines, Ports: options.Ports,
		Dir: options.Dir, Keep: options.Keep, Preflight: options.Preflight, Clean: true,
	})
}

// ConnectOptions configure a cluster of machines.
type ConnectOptions struct {
	Run      string
	Kind     string // the result of Cluster.Kind
	Machines []Machine
	Key      ssh.Signer // nil means the user's keys
	Ports    []clusters.Port
	Dir      string // absolute, on the hosts; empty means /var/lib/capsize/<run>
	Keep     bool   // keep the run's directory on the hosts
	// Patience is the time that a starting machine may take until its sshd responds. 0: only one
	// attempt.
	Patience  time.Duration
	Preflight Preflight
	Clean     bool // remove what killed runs left next to Dir
}

// Cluster is a set of hosts reached over SSH.
type Cluster struct {
	options ConnectOptions
	nodes   []string
	// tunnels use the agents' connections, so a lost tunnel is a lost host, and no evidence against the system.
	tunnels map[nodePort]*tunnel.Tunnel

	mu    sync.RWMutex // Reconnect replaces a host
	hosts map[string]*host
}

type nodePort struct{ node, port string }

// Connect connects to all machines in parallel and creates the run's directory on each. If the
// directory exists, Connect returns an error, because the directory belongs to another run. After
// an error nothing is left on the machines.
func Connect(ctx context.Context, options ConnectOptions) (*Cluster, error) {
	options.Dir = cmp.Or(options.Dir, path.Join(root, options.Run))
	if err := options.check(); err != nil {
		return nil, fmt.Errorf("%s cluster: %w", options.Kind, err)
	}
	c := &Cluster{options: options, hosts: make(map[string]*host), tunnels: make(map[nodePort]*tunnel.Tunnel)}
	c.options.Keep = false // until all machines are connected
	for _, machine := range options.Machines {
		c.nodes = append(c.nodes, machine.Node)
		c.hosts[machine.Node] = newHost(machine, options.Dir)
		c.hosts[machine.Node].keep = options.Keep
	}
	err := c.preflight(ctx)
	if err == nil {
		err = c.everyHost(func(h *host) error { return h.prepare(ctx) })
	}
	if err == nil {
		err = c.openTunnels()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s cluster: %w", options.Kind, err), c.Close(context.WithoutCancel(ctx)))
	}
	c.options.Keep = options.Keep
	return c, nil
}

func (o ConnectOptions) check() error {
	if len(o.Machines) == 0 {
		return errors.New("no hosts (--hosts)")
	}
	if !path.IsAbs(o.Dir) || path.Clean(o.Dir) != o.Dir || path.Dir(o.Dir) == "/" {
		return fmt.Errorf("directory %q on the hosts: want an absolute path with at least two elements", o.Dir)
	}
	if o.Run == "" || strings.Contains(o.Run, "/") {
		return fmt.Errorf("run id %q: want a name", o.Run)
	}
	seen := make(map[string]string)
	for _, m := range o.Machines {
		address := m.route()
		if other, twice := seen[address]; twice {
			return fmt.Errorf("%s and %s are the same host, %s: want one host for each node", other, m.Node, address)
		}
		seen[address] = m.Node
		if m.HostKey == nil && m.Stream == nil {
			return fmt.Errorf("%s: no expected host key", m.Node)
		}
	}
	return nil
}

// openTunnels opens the tunnels to the nodes that clients do not reach directly.
func (c *Cluster) openTunnels() error {
	for _, node := range lists.Filter(c.nodes, c.Tunneled) {
		for _, port := range c.options.Ports {
			t, err := tunnel.Open(func(ctx context.Context) (net.Conn, error) {
				h := c.host(node)
				return h.forward(ctx, joinPort(h.bound, port.Number))
			})
			if err != nil {
				return c.host(node).errorf("open a tunnel for clients: %w", err)
			}
			c.tunnels[nodePort{node, port.Name}] = t
		}
	}
	return nil
}

// Reconnect replaces the connection to a node that has another address now, Bound. The run's directory must still be
// there, and clients must use tunnels. The programs that were attached to the node must have been closed.
func (c *Cluster) Reconnect(ctx context.Context, machine Machine) error {
	old, h := c.host(machine.Node), newHost(machine, c.options.Dir)
	_ = old.disconnect() // its other end is gone
	if err := errors.Join(h.connect(ctx, c.options), errors.Join(h.problems...)); err != nil {
		return errors.Join(err, h.disconnect())
	}
	h.bound, h.made, h.attached = machine.Bound, old.made, old.attached
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hosts[machine.Node] = h
	return nil
}

// everyHost runs a function for all hosts in parallel, and returns all errors.
func (c *Cluster) everyHost(do func(*host) error) error {
	return wait.ForEach(c.nodes, func(node string) error { return do(c.host(node)) })
}

// Kind returns "ssh", or the kind from the options.
func (c *Cluster) Kind() string { return c.options.Kind }

// Describe says how the checker reaches the host of a node, as in "SSH to root@192.0.2.1:22".
func (c *Cluster) Describe(node string) string {
	m := c.host(node).machine
	return "SSH to " + m.User + "@" + m.route()
}

// Nodes returns n1 to nN.
func (c *Cluster) Nodes() []string { return c.nodes }

// Host returns a node's host.
func (c *Cluster) Host(node string) clusters.Host { return c.host(node) }

func (c *Cluster) host(node string) *host {
	c.mu.RLock()
	defer c.mu.RUnlock()
	h, ok := c.hosts[node]
	if !ok {
		panic(c.options.Kind + " cluster: no node " + node)
	}
	return h
}

// Listen returns the port's number at the address that the preflight has chosen for the node.
func (c *Cluster) Listen(node, port string) string {
	return joinPort(c.host(node).bound, c.number(port))
}

func (c *Cluster) number(port string) int {
	at := slices.IndexFunc(c.options.Ports, func(p clusters.Port) bool { return p.Name == port })
	if at < 0 {
		panic(c.options.Kind + " cluster: no port " + port)
	}
	return c.options.Ports[at].Number
}

// Dial returns the same as Listen for nodes, because partitions are made in the hosts' kernels.
// Clients may get a tunnel or a translated address.
func (c *Cluster) Dial(from, to, port string) string {
	h, number := c.host(to), c.number(port)
	switch {
	case from != clusters.Client:
		return joinPort(h.bound, number)
	case c.Tunneled(to):
		return c.tunnels[nodePort{to, port}].Near
	}
	return joinPort(h.direct, number)
}

// Tunneled implements [clusters.Tunneler].
func (c *Cluster) Tunneled(node string) bool { return !c.host(node).direct.IsValid() }

// DialClient implements [clusters.Tunneler].
func (c *Cluster) DialClient(ctx context.Context, address string) (net.Conn, error) {
	for _, t := range c.tunnels {
		if t.Near == address {
			return t.Dial(ctx)
		}
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// Links returns nil.
func (c *Cluster) Links(string) []clusters.Link { return nil }

// Close ends the attached programs, removes the run's directories, unless they are to be kept, and
// disconnects. A host that does not respond delays it by some seconds and is named in the error;
// the other hosts are cleaned nevertheless.
func (c *Cluster) Close(ctx context.Context) error {
	for _, t := range c.tunnels {
		defer t.Close()
	}
	return c.everyHost(func(h *host) error {
		problems := []error{h.sessions.Close()}
		if !c.options.Keep {
			problems = append(problems, h.removeDir(ctx))
		}
		return errors.Join(append(problems, h.disconnect())...)
	})
}
