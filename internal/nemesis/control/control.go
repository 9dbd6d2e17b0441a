// Package control talks to the agents, one on each node: it starts them, sends requests, keeps their leases, and
// reports what is lost. [Controller.Probe] finds out which nodes and clients reach each other.
//
// The agents do the work on the nodes (package agent). When the controller disappears, each undoes what it did.
package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// Controller has a session with the agent of each node. When it ends, by Close or because this program dies, the agents
// heal everything that they did.
//
// Its methods may be called concurrently.
type Controller struct {
	cluster   clusters.Cluster
	options   Options
	agents    map[string]*slot
	lifetime  context.Context    // of the attached sessions
	cancel    context.CancelFunc // ends the attached sessions
	blocking  sync.Mutex         // Blocks and Shapes follow one another on all nodes
	cut       []faultspec.Pair   // of the last Block; guarded by blocking
	probes    atomic.Uint64      // see Probes
	tcp       bool               // probes also use TCP
	following sync.WaitGroup     // see followAddresses
}

// slot has the session of a node, which [Controller.Readdress] replaces.
type slot struct {
	atomic.Pointer[session]
	turn *semaphore.Weighted // a request holds 1, and a replacement all of it
}

const wholeTurn = 1 << 20

// Options say how to start the agents, and what to call when they report something.
type Options struct {
	Run string // the run's id
	// Argv returns the agent's command line on a node.
	Argv func(node string) []string
	// Attach, if not nil, begins a session with an agent that runs already, and replaces Argv.
	Attach func() (io.ReadWriteCloser, error)
	// StopOnExpiry makes agents that lose their controller kill the processes that they started. Agents whose link
	// proxies make the partitions always do: the proxies end with the agent, and the nodes could not reach each other.
	StopOnExpiry bool
	// OnExit is called when a process exits without a signal from its agent, OnLost with a [*LostError] when an agent
	// or a part of it is lost. They must not call the Controller, and must not block, except for OnLost if the agent
	// itself is lost. Either may be nil.
	OnExit func(node string, exit agent.Exited)
	OnLost func(node string, err error)
	// OnStart is called before a process is started on a node. It may be nil.
	OnStart func(node string)
	// OnStop is called before a process is asked to exit, and may return another way to ask it. It may be nil.
	OnStop func(ctx context.Context, node string) *clusters.Stop

	// Port is the name of the port at which nodes reach each other. On clusters without links their addresses follow
	// from it. Empty means "peer".
	Port string
	// ClientPorts are the names of the ports at which the checker's clients reach the system. Where partitions are made
	// in the kernel, clients cannot be cut without them. Clusters with links have links for clients instead.
	ClientPorts []string
	// ProbePort is the agents' port for probes, on clusters without links; 0 means [ProbePort].
	ProbePort int
	Lease     time.Duration // silence after which agents heal; 0 means 5 s
	Ping      time.Duration // how often leases are renewed; 0 means 1 s
}

const (
	abandonLimit = 10 * time.Second
	answerTime   = 50 * time.Millisecond // for an answer to arrive before its deadline
	resolveLimit = 5 * time.Second
)

func (o Options) withDefaults() Options {
	o.Port = cmp.Or(o.Port, "peer")
	o.ProbePort = cmp.Or(o.ProbePort, faultspec.ProbePort)
	o.Lease = cmp.Or(o.Lease, 5*time.Second)
	o.Ping = cmp.Or(o.Ping, time.Second)
	if o.OnExit == nil {
		o.OnExit = func(string, agent.Exited) {}
	}
	if o.OnLost == nil {
		o.OnLost = func(string, error) {}
	}
	return o
}

// Connect starts an agent on every node of the cluster, in parallel. After an error none is left. The agents run until
// Close, also if ctx ends after Connect has returned.
func Connect(ctx context.Context, cluster clusters.Cluster, options Options) (*Controller, error) {
	c := &Controller{cluster: cluster, options: options.withDefaults(), agents: make(map[string]*slot)}
	c.lifetime, c.cancel = context.WithCancel(context.WithoutCancel(ctx))
	release := context.AfterFunc(ctx, c.cancel)
	var mu sync.Mutex
	err := c.everywhere(func(node string) error {
		s, err := c.attach(ctx, node)
		if err != nil {
			return fmt.Errorf("start the agent on %s: %w", node, err)
		}
		mu.Lock()
		defer mu.Unlock()
		c.agents[node] = &slot{turn: semaphore.NewWeighted(wholeTurn)}
		c.agents[node].Store(s)
		return nil
	})
	if err == nil && !slices.ContainsFunc(c.Nodes(), func(node string) bool { return c.Mechanism(node) != "nftables" }) {
		err = c.followAddresses(ctx, c.lifetime)
		c.tcp = err == nil && !c.udpArrives(ctx)
	}
	if !release() && err == nil {
		err = fmt.Errorf("start the agents: %w", context.Cause(ctx))
	}
	if err != nil {
		for _, s := range c.agents {
			err = errors.Join(err, c.giveUp(s.Load()))
		}
		c.cancel()
		c.following.Wait()
		return nil, err
	}
	return c, nil
}

// attach starts one agent and sends the first request. ctx bounds only that, not the session.
func (c *Controller) attach(ctx context.Context, node string) (*session, error) {
	ctx, cancel := context.WithTimeout(ctx, agent.StartLimit)
	defer cancel()
	hello, err := c.hello(ctx, node)
	if err != nil {
		return nil, err
	}
	// The context of Attach can end the session later, so it is not ctx. A timer bounds Attach instead.
	attaching, giveUp := context.WithCancel(c.lifetime)
	late := time.AfterFunc(agent.StartLimit, giveUp)
	stream, err := c.open(attaching, node)
	if !late.Stop() && err == nil {
		err = errors.Join(context.DeadlineExceeded, stream.Close())
	}
	if err != nil {
		giveUp()
		return nil, err
	}
	s := newSession(node, stream)
	lost := func(err *LostError) { c.options.OnLost(node, err) }
	s.answered(time.Now())
	s.mu.Lock()
	s.leaving = true // until it has answered, its end is an error of Connect and no loss
	s.mu.Unlock()
	s.begin(func(e agent.Exited) { c.options.OnExit(node, e) }, lost)
	reply, err := call(ctx, s, hello)
	if err == nil && reply.Version != agent.Version {
		err = fmt.Errorf("unexpected answer to hello: %+v", reply)
	}
	if err != nil {
		return nil, errors.Join(err, c.giveUp(s))
	}
	s.mu.Lock()
	s.mechanism, s.leaving = reply.Links, false
	err = s.err
	s.mu.Unlock()
	if err != nil {
		return nil, errors.Join(err, c.giveUp(s))
	}
	s.ping(c.options.Ping, c.options.Lease, lost)
	return s, nil
}

// open returns the connection to a new session.
func (c *Controller) open(ctx context.Context, node string) (io.ReadWriteCloser, error) {
	if c.options.Attach != nil {
		return c.options.Attach()
	}
	return c.cluster.Host(node).Attach(ctx, c.options.Argv(node))
}

// giveUp ends a session that could not be established.
func (c *Controller) giveUp(s *session) error {
	ctx, cancel := context.WithTimeout(context.Background(), abandonLimit)
	defer cancel()
	return s.abandon(ctx)
}

// hello returns an agent's first request: the name of its node, and how that node reaches the others.
func (c *Controller) hello(ctx context.Context, node string) (agent.Hello, error) {
	h := agent.Hello{
		Version: agent.Version, Run: c.options.Run, Node: node, Dir: c.cluster.Host(node).Dir(),
		Peers: make(map[string]agent.Peer), Links: c.cluster.Links(node), Lease: c.options.Lease,
		StopOnExpiry: c.options.StopOnExpiry, HostClock: c.cluster.Kind() == "ssh",
		WithoutSSH: c.cluster.Kind() == "netns",
	}
	_, h.Container = c.cluster.(clusters.Imager)
	if tunneler, ok := c.cluster.(clusters.Tunneler); ok {
		h.LocalClients = tunneler.Tunneled(node)
	}
	if bridged, ok := c.cluster.(interface{ ClientAddress() netip.Addr }); ok {
		h.Clients = bridged.ClientAddress()
	}
	if c.cluster.Kind() == "local" {
		h.Opposite = oppositeLinks(c.cluster, node)
	}
	linked := false
	for _, to := range c.cluster.Nodes() {
		h.Peers[to] = agent.Peer{}
		for _, link := range c.cluster.Links(to) {
			linked = true
			if link.From == node {
				h.Peers[to] = agent.Peer{Probe: link.Listen}
			}
		}
	}
	if linked {
		h.StopOnExpiry = true
		return h, nil
	}
	return h, c.addresses(ctx, &h)
}

// oppositeLinks returns the link in the other direction for each link to a node, or a zero one. The links of a pair are
// in the order of their ports in both directions.
func oppositeLinks(cluster clusters.Cluster, node string) []clusters.Link {
	back := make(map[string][]clusters.Link)
	for _, other := range cluster.Nodes() {
		back[other] = lists.Filter(cluster.Links(other), func(l clusters.Link) bool { return l.From == node })
	}
	opposite := make([]clusters.Link, len(cluster.Links(node)))
	for i, link := range cluster.Links(node) {
		if remaining := back[link.From]; len(remaining) > 0 {
			opposite[i] = remaining[0]
			back[link.From] = remaining[1:]
		}
	}
	return opposite
}

// addresses adds the addresses under which the node's kernel sees its peers, and the ports of clients.
func (c *Controller) addresses(ctx context.Context, h *agent.Hello) error {
	for _, name := range c.options.ClientPorts {
		_, port, err := net.SplitHostPort(c.cluster.Listen(h.Node, name))
		if err != nil {
			return fmt.Errorf("find the %s port: %w", name, err)
		}
		number, err := strconv.Atoi(port)
		if err != nil {
			return fmt.Errorf("find the %s port: %w", name, err)
		}
		h.ClientPorts = append(h.ClientPorts, number)
	}
	if len(h.Peers) == 1 && len(h.ClientPorts) == 0 {
		return nil // a single node needs no address
	}
	families := make(map[bool]string) // a node of each, by whether it is IPv4
	for _, to := range c.cluster.Nodes() {
		address := c.cluster.Listen(to, c.options.Port)
		if to != h.Node {
			address = c.cluster.Dial(h.Node, to, c.options.Port)
		}
		ip, err := addressOf(ctx, address)
		if err != nil {
			return fmt.Errorf("find the address of %s: %w", to, err)
		}
		families[net.ParseIP(ip).To4() != nil] = to
		h.Peers[to] = agent.Peer{Address: ip, Probe: net.JoinHostPort(ip, strconv.Itoa(c.options.ProbePort))}
	}
	if len(families) == 2 {
		return fmt.Errorf("%s has an IPv4 address and %s an IPv6 address, so packets between them cannot be attributed: "+
			"use addresses of one family for all hosts", families[true], families[false])
	}
	return nil
}

// addressOf returns the IP address in a host:port.
func addressOf(ctx context.Context, address string) (string, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, resolveLimit)
	defer cancel()
	ips, err := net.DefaultResolver.LookupHost(ctx, host) // returns an IP address unchanged
	if err != nil {
		return "", err
	}
	return ips[0], nil
}

// Nodes returns the nodes' names, in order.
func (c *Controller) Nodes() []string { return c.cluster.Nodes() }

// Mechanism returns how partitions are made on a node: "nftables", "proxy", or "none: why".
func (c *Controller) Mechanism(node string) string { return c.agents[node].Load().mechanism }

// Survey returns the abilities of each node.
func (c *Controller) Survey(ctx context.Context) (map[string][]faultspec.Ability, error) {
	replies, err := CallAll(ctx, c, agent.Survey{})
	abilities := make(map[string][]faultspec.Ability)
	for node, reply := range replies {
		abilities[node] = reply.Abilities
	}
	return abilities, err
}

// Start starts a process on a node, or restarts it after it has ended.
func (c *Controller) Start(ctx context.Context, node string, process clusters.Process) error {
	if c.options.OnStart != nil {
		c.options.OnStart(node)
	}
	_, err := Call(ctx, c, node, agent.Start{Process: process})
	return err
}

// Signal sends a signal ("kill", "term", "stop", "cont") to a process, and returns when it has taken effect. The error
// is [ErrEnded] if the process had already exited. "term" takes as long as the process; ctx bounds it.
func (c *Controller) Signal(ctx context.Context, node, process, signal string) (agent.SignalReply, error) {
	request := agent.Signal{Process: process, Signal: signal}
	if signal != "term" {
		return Call(ctx, c, node, request)
	}
	if c.options.OnStop != nil {
		request.Stop = c.options.OnStop(ctx, node)
	}
	if end, bounded := ctx.Deadline(); bounded { // so that the agent can report why it took too long
		request.Limit = max(time.Until(end)-answerTime, time.Millisecond)
	}
	return callWithin(ctx, c, node, request, 0)
}

// Run runs a command on a node, in the directory of a process that was started there, and returns its exit status and
// output. ctx bounds its duration, or [agent.MaxRun] if it has no deadline.
func (c *Controller) Run(ctx context.Context, node, process string, argv []string) (agent.RunReply, error) {
	limit := agent.MaxRun
	if end, bounded := ctx.Deadline(); bounded {
		limit = max(min(agent.MaxLongRun, time.Until(end)-answerTime), time.Millisecond)
	}
	return callWithin(ctx, c, node, agent.Run{Process: process, Argv: argv, Limit: limit}, 0)
}

// Block cuts exactly these pairs, on all nodes in parallel. It returns what the cut before has dropped of each pair, in
// packets or bytes, depending on the mechanism. After an error some nodes may have made the change.
func (c *Controller) Block(ctx context.Context, pairs []faultspec.Pair) (map[faultspec.Pair]uint64, error) {
	c.blocking.Lock()
	defer c.blocking.Unlock()
	c.cut = pairs
	replies, err := CallAll(ctx, c, agent.Block{Pairs: pairs})
	dropped := make(map[faultspec.Pair]uint64)
	for _, reply := range replies {
		add(dropped, reply.Dropped)
	}
	return dropped, err
}

// Linked reports whether any node has ever connected to another over the link between them. Otherwise faults of links
// have no effect. It is true on clusters without links, where the kernel cuts.
func (c *Controller) Linked(ctx context.Context) (bool, error) {
	links := 0
	for _, node := range c.Nodes() {
		for _, link := range c.cluster.Links(node) {
			if link.From != clusters.Client {
				links++
			}
		}
	}
	if links == 0 {
		return true, nil
	}
	replies, err := CallAll(ctx, c, agent.Linked{})
	for _, reply := range replies {
		if slices.ContainsFunc(reply.From, func(from string) bool { return from != clusters.Client }) {
			return true, err
		}
	}
	return false, err
}

// Shape delays, drops or changes the packets of exactly these pairs, on all nodes in parallel. It returns what was
// counted of each pair since the agents began. After an error some nodes may have made the change.
func (c *Controller) Shape(
	ctx context.Context, pairs []faultspec.ShapedPair,
) (map[faultspec.Pair]faultspec.Count, error) {
	c.blocking.Lock()
	defer c.blocking.Unlock()
	replies, err := CallAll(ctx, c, agent.Shape{Pairs: pairs})
	counts := make(map[faultspec.Pair]faultspec.Count)
	for _, reply := range replies {
		for _, one := range reply.Counts {
			counts[one.Pair] = counts[one.Pair].Add(one.Count)
		}
	}
	return counts, err
}

// add adds the counts of one agent to those of others: with link proxies, what a node sends is held back by the agents
// of the receivers, and what it answers by its own.
func add(sum map[faultspec.Pair]uint64, dropped []agent.Dropped) {
	for _, d := range dropped {
		sum[d.Pair] += d.Amount
	}
}

// Close makes all agents heal what they did, stop the processes that they started, and exit. It returns when they have,
// or when ctx ends.
func (c *Controller) Close(ctx context.Context) error {
	err := c.everywhere(func(node string) error {
		s := c.agents[node].Load()
		return errors.Join(s.bye(ctx, func(err *LostError) { c.options.OnLost(node, err) }), s.abandon(ctx))
	})
	c.cancel()
	c.following.Wait()
	return err
}

// Call sends a request that is answered within [requestLimit].
func Call[A any](ctx context.Context, c *Controller, node string, r agent.Request[A]) (A, error) {
	return callWithin(ctx, c, node, r, requestLimit)
}

// CallAll is like [Call] for all nodes in parallel. It returns the answers of those nodes whose request has succeeded.
func CallAll[A any](ctx context.Context, c *Controller, r agent.Request[A]) (map[string]A, error) {
	var mu sync.Mutex
	answers := make(map[string]A)
	err := c.everywhere(func(node string) error {
		answer, err := Call(ctx, c, node, r)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			answers[node] = answer
		}
		return err
	})
	return answers, err
}

// callWithin sends a request, and waits for the answer for a limit, unless that is 0. While the node's agent is being
// replaced, it first waits for the new one.
func callWithin[A any](
	ctx context.Context, c *Controller, node string, r agent.Request[A], limit time.Duration,
) (answer A, err error) {
	s := c.agents[node]
	if err := s.turn.Acquire(ctx, 1); err != nil {
		return answer, AgentError{fmt.Errorf("agent on %s: no answer: %w", node, err)}
	}
	defer s.turn.Release(1)
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	return call(ctx, s.Load(), r)
}

// everywhere calls do for all nodes in parallel.
func (c *Controller) everywhere(do func(node string) error) error { return wait.ForEach(c.Nodes(), do) }

// HasLostAgent reports whether the connection to some agent has broken. A nil controller has no agents.
func (c *Controller) HasLostAgent() bool {
	if c == nil {
		return false
	}
	for _, agent := range c.agents {
		if agent.Load().isBroken() {
			return true
		}
	}
	return false
}
