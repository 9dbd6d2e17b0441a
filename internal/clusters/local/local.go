// Package local runs a cluster as processes on this machine, without containers. Each host is a
// directory. Each node listens on loopback, and every directed link, between two nodes or from the
// checker's clients to a node, uses a user-space proxy that an agent runs. That needs no root, but
// a system whose nodes can be given a separate address for each peer. For other systems each node
// has a network namespace with its own address, and partitions are made in the kernel.
package local

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/clusters/tunnel"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// Options configure a cluster.
type Options struct {
	Run      string // the run's ID
	Dir      string // absolute; each host gets a directory below it
	Nodes    int
	Ports    []clusters.Port
	BasePort int  // the first port to use; 0: choose free ones
	Keep     bool // keep the hosts' directories when the cluster is closed
	// Namespaces gives each node its own address instead of proxies, and uses the ports' own
	// numbers. That needs root.
	Namespaces bool
	// Names makes a cluster with namespaces a [clusters.Readdresser].
	Names bool
	// DirectClients leaves out the proxies of the clients, which then cannot be cut off.
	DirectClients bool
}

// Cluster is a cluster on this machine.
type Cluster struct {
	options Options
	nodes   []string
	hosts   map[string]*host
	links   map[string][]clusters.Link
	dial    map[link]string
	release func()   // releases the reserved ports
	network *network // nil without namespaces
	made    []string // created directories, outermost first
	tunnels []*tunnel.Tunnel

	mu     sync.RWMutex // guards listen and the addresses of network, which Readdress changes
	listen map[endpoint]string
	hidden map[string]bool // see HideNames; mu guards it too
}

type endpoint struct{ node, port string }

type link struct{ from, to, port string }

// New creates the hosts' directories and chooses the ports. It starts nothing. If a host's
// directory exists, New returns an error, because the directory belongs to someone else.
func New(options Options) (*Cluster, error) {
	if !filepath.IsAbs(options.Dir) {
		return nil, fmt.Errorf("local cluster: directory %q is not absolute", options.Dir)
	}
	if options.Nodes < 1 {
		return nil, fmt.Errorf("local cluster: %d nodes: want at least one", options.Nodes)
	}
	c := &Cluster{
		options: options, hosts: make(map[string]*host), listen: make(map[endpoint]string),
		links: make(map[string][]clusters.Link), dial: make(map[link]string),
	}
	for i := range options.Nodes {
		c.nodes = append(c.nodes, fmt.Sprintf("n%d", i+1))
	}
	assign := c.assignPorts
	if options.Namespaces && guest.IsSupervised() {
		assign = c.assignSupervised
	} else if options.Namespaces {
		assign = c.assignAddresses
	}
	err := assign()
	if err == nil {
		err = c.makeDirs()
	}
	if err == nil && c.HostName(c.nodes[0]) != "" {
		err = c.assignNames()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("local cluster: %w", err), c.releaseNetwork(), c.removeDirs())
	}
	return c, nil
}

// assignAddresses gives each node its own address.
func (c *Cluster) assignAddresses() (err error) {
	c.network, err = newNetwork(c.options.Run, c.nodes)
	if err != nil {
		return err
	}
	c.listenAtAddresses()
	return nil
}

func (c *Cluster) listenAtAddresses() {
	for _, port := range c.options.Ports {
		for i, node := range c.nodes {
			c.listen[endpoint{node, port.Name}] = net.JoinHostPort(c.network.addresses[i], strconv.Itoa(port.Number))
		}
	}
}

// releaseNetwork releases the ports or removes the namespaces.
func (c *Cluster) releaseNetwork() error {
	for _, t := range c.tunnels {
		t.Close()
	}
	if c.release != nil {
		c.release()
	}
	if c.network != nil {
		return c.network.close()
	}
	return nil
}

// assignPorts assigns a port to each port of each node, and one to each directed link. Clients'
// links lead to the ports at which nodes do not connect to each other. If there is no peer port,
// nodes connect to the same ports as clients.
func (c *Cluster) assignPorts() (err error) {
	var requests []portRequest
	for _, port := range c.options.Ports {
		for _, node := range c.nodes {
			requests = append(requests, portRequest{what: fmt.Sprintf("the %s port of %s", port.Name, node),
				assign: func(address string) {
					c.listen[endpoint{node, port.Name}] = address
				}})
		}
	}
	shared := !slices.ContainsFunc(c.options.Ports, func(p clusters.Port) bool { return p.Peer })
	for _, port := range c.options.Ports {
		for _, to := range c.nodes {
			senders := []string{clusters.Client}
			if port.Peer {
				senders = c.nodes
			} else if shared || port.Shared {
				senders = append(senders, c.nodes...)
			}
			for _, from := range senders {
				isDirect := from == clusters.Client && c.options.DirectClients
				if from == to || isDirect {
					continue
				}
				requests = append(requests, c.linkRequest(from, to, port.Name))
			}
		}
	}
	c.release, err = choosePorts(requests, c.options.BasePort)
	return err
}

// linkRequest returns the request for the port of a proxy, which the sender of its link then dials.
func (c *Cluster) linkRequest(from, to, port string) portRequest {
	return portRequest{what: fmt.Sprintf("the link from %s to %s", from, to), assign: func(address string) {
		c.dial[link{from, to, port}] = address
		c.links[to] = append(c.links[to], clusters.Link{
			From: from, To: to, Listen: address, Target: c.listen[endpoint{to, port}],
		})
	}}
}

func (c *Cluster) hostDir(node string) string { return filepath.Join(c.options.Dir, node) }

// makeDirs creates the hosts' directories and records which ones.
func (c *Cluster) makeDirs() error {
	if _, err := os.Stat(c.options.Dir); errors.Is(err, os.ErrNotExist) {
		if err := os.MkdirAll(c.options.Dir, 0o755); err != nil {
			return err
		}
		c.made = append(c.made, c.options.Dir)
	}
	for _, node := range c.nodes {
		dir := c.hostDir(node)
		if err := os.Mkdir(dir, 0o755); err != nil {
			return fmt.Errorf("create the directory of %s: %w", node, err)
		}
		c.made = append(c.made, dir)
		c.hosts[node] = &host{name: node, dir: dir}
		if c.network != nil {
			c.hosts[node].enter = c.network.enter(node)
		}
	}
	return nil
}

// removeDirs removes what makeDirs created. It removes the common directory only if it is empty:
// other files there are not ours.
func (c *Cluster) removeDirs() error {
	var problems []error
	for _, dir := range slices.Backward(c.made) {
		if dir == c.options.Dir {
			_ = os.Remove(dir) // not empty: see above
		} else {
			problems = append(problems, os.RemoveAll(dir))
		}
	}
	return errors.Join(problems...)
}

// Kind returns "local", or "netns" if each node has a network namespace.
func (c *Cluster) Kind() string {
	if c.network != nil {
		return "netns"
	}
	return "local"
}

// Nodes returns n1 to nN.
func (c *Cluster) Nodes() []string { return c.nodes }

// Host returns a node's host.
func (c *Cluster) Host(node string) clusters.Host {
	h, ok := c.hosts[node]
	if !ok {
		panic("local cluster: no node " + node)
	}
	return h
}

// Listen returns the address that a node's process binds.
func (c *Cluster) Listen(node, port string) string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	address, ok := c.listen[endpoint{node, port}]
	if !ok {
		panic("local cluster: no port " + port + " of node " + node)
	}
	return address
}

// Dial returns the address of the link from a node or the clients to a node; without a link, the
// address that the process binds.
func (c *Cluster) Dial(from, to, port string) string {
	if address, ok := c.dial[link{from, to, port}]; ok {
		return address
	}
	return c.Listen(to, port)
}

// Links returns the links that a node's agent must run.
func (c *Cluster) Links(to string) []clusters.Link { return c.links[to] }

// Close ends the attached programs and removes the hosts' directories, unless they are to be kept.
func (c *Cluster) Close(ctx context.Context) error {
	hosts := slices.Collect(maps.Values(c.hosts))
	closeErr := wait.ForEach(hosts, func(h *host) error { return h.sessions.Close() })
	problems := []error{closeErr}
	ctx, cancel := clusters.WithGrace(ctx, removeInterruptedLimit, removeLimit)
	defer cancel()
	problems = append(problems, withTimeout(ctx, removeLimit, func(context.Context) error { return c.releaseNetwork() }))
	if !c.options.Keep {
		err := withTimeout(ctx, removeLimit, func(context.Context) error { return c.removeDirs() })
		if err != nil {
			err = fmt.Errorf("remove the hosts' directories below %s: %w; checker clean removes them", c.options.Dir, err)
		}
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}
