// Package docker runs a cluster in containers that run sshd and nothing else. Apart from that it is
// a cluster of hosts that are reached over SSH, with keys for this run only. With [Options].Agent
// the containers are of any image, and are reached through the engine instead.
//
// Everything that this package creates has labels and a name with the run's ID, and it never
// changes anything else.
package docker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"
	"golang.org/x/crypto/ssh"
	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/clusters/remains"
	hosts "github.com/capsize-raft/capsize/internal/clusters/ssh"
)

// Options configure a cluster.
type Options struct {
	Run   string // the run's ID, part of all names
	Image string
	Nodes int
	Ports []clusters.Port
	// Disks gives the containers what the agent's file system needs: /dev/fuse, and the capability
	// to mount (CAP_SYS_ADMIN). If the engine's machine has no such device, they start without it.
	Disks     bool
	Preflight hosts.Preflight
	// Say prints the progress if the default image has to be built. It may be nil.
	Say func(format string, args ...any)
	// Agent is set for an image without sshd. It returns the command line of the agent, whose program is a static one
	// on this machine. Each host gets it under the name "agent".
	Agent func(context.Context, clusters.Platform) ([]string, error)
	// Names makes the cluster a [clusters.Readdresser].
	Names bool
	// Aliases are further host names, each with the node to which it leads.
	Aliases map[string]string
}

// Labels of everything that this package creates.
const (
	labelOurs    = "capsize"
	labelRun     = "capsize.run"
	labelCluster = "capsize.cluster" // distinguishes clusters of runs with the same ID
	labelChecker = "capsize.checker" // the process that created it: see remains.Owner
)

// An engine that shares its processors with dozens of busy nodes needs more than half a minute to
// start a container.
const (
	createLimit            = 2 * time.Minute
	createInterruptedLimit = 10 * time.Second // the same after ctx has ended
	removeLimit            = time.Minute
	removeInterruptedLimit = 10 * time.Second // the same after ctx has ended
	sshdLimit              = time.Minute      // from a container's start until its sshd answers
	engineLimit            = 15 * time.Second // for a request to the engine
)

// maxRetransmitInterval limits the time after a partition until TCP retransmits.
const maxRetransmitInterval = "net.ipv4.tcp_rto_max_ms"

// Cluster is a cluster of containers.
type Cluster struct {
	*hosts.Cluster
	options Options
	id      string // unique for each cluster
	sysctl  string // set in containers if their kernel supports it
	engine  *engine
	network string
	nodes   []*node
	key     ssh.Signer // only in memory, for this run
	// published is true if this machine reaches the containers only at published ports of their sshd.
	published bool
	image     *userImage // nil if the containers run sshd

	mu     sync.Mutex // held while an address changes
	subnet netip.Prefix
	newest netip.Addr // the address that Readdress has assigned last
}

// Machines returns the addresses of the nodes' SSH servers, in order, and the key, for additional
// connections.
func (c *Cluster) Machines() ([]hosts.Machine, ssh.Signer) {
	machines := lists.Map(c.nodes, c.machine)
	return machines, c.key
}

// Describe names the container of a node, and says how the checker reaches it.
func (c *Cluster) Describe(name string) string {
	n := c.nodes[slices.Index(c.Nodes(), name)]
	if c.image != nil {
		return "container " + n.container + ", docker exec"
	}
	return "container " + n.container + ", " + c.Cluster.Describe(name)
}

func (c *Cluster) machine(n *node) hosts.Machine {
	m := hosts.Machine{
		Node: n.name, Address: n.address, Port: 22, User: "root", HostKey: hosts.Pinned(n.hostKey), Movable: c.options.Names,
	}
	m.Bound, _ = netip.ParseAddr(n.address) // without it the container's addresses decide
	if c.image != nil {
		m.Address, m.Stream = n.container, c.streamTo(n)
	} else if c.published {
		m.Address, m.Port, m.Through = c.engine.machine, n.publishedPort, c.engine.gateway
	}
	return m
}

// New creates a network and one container for each node, in parallel, and connects to them. If it
// fails or ctx ends, it removes everything that it created.
func New(ctx context.Context, options Options) (*Cluster, error) {
	return newCluster(ctx, options, maxRetransmitInterval)
}

func newCluster(ctx context.Context, options Options, sysctl string) (*Cluster, error) {
	if options.Nodes < 1 {
		return nil, fmt.Errorf("docker cluster: %d nodes: want at least one", options.Nodes)
	}
	engine, err := connect(ctx)
	if err != nil {
		return nil, err
	}
	c := &Cluster{options: options, id: newID(), sysctl: sysctl, engine: engine}
	c.published = engine.gateway != nil || engine.isPodman()
	if err := c.create(ctx); err != nil {
		const subject = "docker cluster: "
		if !strings.HasPrefix(err.Error(), subject) { // The errors of package ssh name the cluster already.
			err = fmt.Errorf(subject+"%w", err)
		}
		err = errors.Join(err, c.remove(ctx))
		return nil, errors.Join(err, engine.Close())
	}
	return c, nil
}

// Engine returns the engine's name and version.
func (c *Cluster) Engine(context.Context) string {
	if c.engine.isPodman() {
		return "Podman " + c.engine.version.Version
	}
	return "Docker " + c.engine.version.Version
}

func (c *Cluster) create(ctx context.Context) error {
	find := c.findImage
	if c.options.Agent != nil {
		find = c.readImage
	}
	err := find(ctx)
	if err != nil {
		return err
	}
	if _, c.key, err = newKey(); err != nil {
		return err
	}
	if err := c.createNetwork(ctx); err != nil {
		return err
	}
	if err := c.fixSubnet(ctx); err != nil {
		return err
	}
	authorized := ssh.MarshalAuthorizedKey(c.key.PublicKey())
	group, groupCtx := errgroup.WithContext(ctx)
	for i := range c.options.Nodes {
		n := &node{name: fmt.Sprintf("n%d", i+1)}
		n.container = c.prefix() + "-" + n.name
		c.nodes = append(c.nodes, n)
		group.Go(func() error { return c.createNode(groupCtx, n, authorized) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return c.connectHosts(ctx)
}

func (c *Cluster) prefix() string { return "capsize-" + c.options.Run }

func (c *Cluster) labels() map[string]string {
	return map[string]string{labelOurs: "true", labelRun: c.options.Run, labelCluster: c.id, labelChecker: remains.Owner()}
}

// createNetwork creates a bridge for this cluster alone. If this machine reaches the containers, the
// bridge has no route to other networks. Engines publish no ports of such a network.
func (c *Cluster) createNetwork(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	finishing, cancel := finishCreate(ctx)
	defer cancel()
	options := network.CreateOptions{Driver: "bridge", Internal: !c.published, Labels: c.labels()}
	if c.subnet.IsValid() {
		options.IPAM = &network.IPAM{Config: []network.IPAMConfig{{Subnet: c.subnet.String()}}}
	}
	made, err := c.engine.NetworkCreate(finishing, c.prefix(), options)
	if err != nil {
		return fmt.Errorf("create network %s: %w", c.prefix(), explain(err))
	}
	if c.network = made.ID; c.published || hasBridge(made.ID) {
		return nil
	}
	if err := c.engine.NetworkRemove(finishing, made.ID); err != nil {
		return fmt.Errorf("replace network %s: %w", c.prefix(), err)
	}
	c.published = true
	return c.createNetwork(ctx)
}

// explain adds to an error of the engine what the user can do. The engine has no error type for
// missing subnets, and its text differs between versions 20 and 27.
func explain(err error) error {
	switch text := err.Error(); {
	case strings.Contains(text, "catatonit"):
		return fmt.Errorf("the engine has no init program for containers: %w; install catatonit", err)
	case errdefs.IsConflict(err), strings.Contains(text, "already exists"):
		return fmt.Errorf("the name is in use: %w; another run has this id, or a killed one left it (checker clean "+
			"removes that)", err)
	case strings.Contains(text, "non-overlapping IPv4 address pool"), strings.Contains(text, "predefined address pools"):
		return fmt.Errorf("the engine has no subnet left: %w; remove unused networks (checker clean, docker network "+
			"prune), or give it more in default-address-pools", err)
	}
	return err
}

// late adds the time limit to the error if it was exceeded.
func late(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the engine took longer than %s: %w", createLimit, err)
	}
	return err
}

// finishCreate returns a context that lets a request to the engine finish after ctx has ended: an
// interrupted request may still create something after the cleanup.
func finishCreate(ctx context.Context) (context.Context, context.CancelFunc) {
	return clusters.WithGrace(ctx, createInterruptedLimit, createLimit)
}

// connectHosts waits until every sshd answers with the expected host key, or a container ends.
func (c *Cluster) connectHosts(ctx context.Context) error {
	machines, key := c.Machines()
	watched, stop := context.WithCancelCause(ctx)
	var watch errgroup.Group
	for _, n := range c.nodes {
		watch.Go(func() error {
			if err := c.waitForExit(watched, n); err != nil {
				stop(err)
			}
			return nil
		})
	}
	options := hosts.ConnectOptions{
		Run: c.options.Run, Kind: "docker", Machines: machines, Key: key, Ports: c.options.Ports, Patience: sshdLimit,
		Preflight: c.options.Preflight,
		Keep:      true, // the files are removed with the containers
	}
	if c.image != nil {
		options.Dir = nodeDir
	}
	cluster, err := hosts.Connect(watched, options)
	stop(nil)
	_ = watch.Wait() // errors were passed to stop
	c.Cluster = cluster
	if dial := new(net.OpError); c.published && errors.As(err, &dial) && dial.Op == "dial" {
		return fmt.Errorf("%w; this machine reaches neither the containers nor their published ports: use "+
			"DOCKER_HOST=ssh://… for a remote engine, and --network host for a checker in a container", err)
	}
	return err
}

// Close ends the sessions and removes the containers and the network.
func (c *Cluster) Close(ctx context.Context) error {
	return errors.Join(c.Cluster.Close(ctx), c.remove(ctx), c.engine.Close())
}

// remove removes what create created. It searches by label, because an interrupted request may have
// created something without returning its ID. It has some time also after ctx has ended.
func (c *Cluster) remove(ctx context.Context) error {
	ctx, cancel := clusters.WithGrace(ctx, removeInterruptedLimit, removeLimit)
	defer cancel()
	if _, err := removeLabelled(ctx, c.engine, labelCluster+"="+c.id, all); err != nil {
		return fmt.Errorf("%w; checker clean removes the rest", err)
	}
	return nil
}
