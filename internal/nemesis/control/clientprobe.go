package control

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// clientProber probes the links between clients and nodes from this machine, where the clients are.
type clientProber interface {
	// address returns where a node's agent sends its probes of clients; empty if it sends none.
	address(node string) string
	// send begins a round.
	send(nonce uint64) error
	// collect adds the results of the round to found, which has those of the nodes.
	collect(nonce uint64, expected func(faultspec.Pair) bool, found *Probed)
	close()
}

// clientProber returns the prober for this kind of cluster.
func (c *Controller) clientProber(ctx context.Context) (clientProber, error) {
	linked := make(map[string]string)
	for _, node := range c.Nodes() {
		for _, link := range c.cluster.Links(node) {
			if link.From == clusters.Client && linked[node] == "" {
				linked[node] = link.Listen
			}
		}
	}
	if len(linked) > 0 {
		return newDatagrams(linked)
	}
	if len(c.options.ClientPorts) == 0 {
		return nil, errors.New("clients cannot be probed: the cluster has neither links nor ports for them")
	}
	return newConnections(ctx, c), nil
}

const (
	datagramCopies = 3 // of a probe: one may be lost to a full buffer
	datagramLimit  = time.Second
	maxDatagram    = 512
)

// datagrams probe link proxies, which treat datagrams like the connections of clients.
type datagrams struct {
	sockets map[string]*net.UDPConn // connected to each node's link
	work    sync.WaitGroup          // a reader for each

	mu      sync.Mutex
	arrived map[string]uint64 // the last nonce from each node
}

func newDatagrams(linked map[string]string) (*datagrams, error) {
	d := &datagrams{sockets: make(map[string]*net.UDPConn), arrived: make(map[string]uint64)}
	for node, address := range linked {
		socket, err := net.Dial("udp", address)
		if err != nil {
			d.close()
			return nil, fmt.Errorf("probe the link from clients to %s: %w", node, err)
		}
		d.sockets[node] = socket.(*net.UDPConn)
		d.work.Go(func() { d.receive(node, socket) })
	}
	return d, nil
}

func (d *datagrams) receive(node string, socket net.Conn) {
	buffer := make([]byte, maxDatagram)
	for {
		n, err := socket.Read(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue // nothing listens at the link; send gets the same error
		}
		if nonce, from, err := agent.DecodeProbe(buffer[:n]); err == nil && from == node {
			d.mu.Lock()
			d.arrived[node] = nonce
			d.mu.Unlock()
		}
	}
}

func (d *datagrams) address(node string) string {
	if socket := d.sockets[node]; socket != nil {
		return socket.LocalAddr().String()
	}
	return ""
}

func (d *datagrams) send(nonce uint64) error {
	datagram := agent.EncodeProbe(nonce, clusters.Client)
	for node, socket := range d.sockets {
		if err := socket.SetWriteDeadline(time.Now().Add(datagramLimit)); err != nil {
			return err
		}
		for range datagramCopies {
			if _, err := socket.Write(datagram); err != nil {
				return fmt.Errorf("probe from clients to %s: %w", node, err)
			}
		}
	}
	return nil
}

func (d *datagrams) collect(nonce uint64, _ func(faultspec.Pair) bool, found *Probed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for node, last := range d.arrived {
		if last == nonce {
			found.Arrived[faultspec.Pair{From: node, To: clusters.Client}] = true
		}
	}
}

func (d *datagrams) close() {
	for _, socket := range d.sockets {
		_ = socket.Close() // datagrams that were sent still arrive
	}
	d.work.Wait()
}

// connections probe where partitions are made in the kernel. The link of clients to a node is open if a connection to
// each of the system's client ports is established or refused, since both take a packet in each direction. It is cut if
// nothing comes back, and the node has counted what it dropped. That needs no other port of the node, and sends nothing
// to the system.
type connections struct {
	nodes     []string
	addresses map[string][]string
	connect   func(ctx context.Context, address string) (net.Conn, error)
	ctx       context.Context // ends the dials
	cancel    context.CancelFunc
	work      sync.WaitGroup // the dials: one a round for each address

	mu      sync.Mutex
	reached map[string]bool // addresses
}

func newConnections(ctx context.Context, c *Controller) *connections {
	p := &connections{nodes: c.Nodes(), addresses: make(map[string][]string), reached: make(map[string]bool)}
	p.ctx, p.cancel = context.WithCancel(ctx)
	p.connect = func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	if tunneler, ok := c.cluster.(clusters.Tunneler); ok {
		p.connect = tunneler.DialClient
	}
	for _, node := range p.nodes {
		for _, port := range c.options.ClientPorts {
			address := c.cluster.Dial(clusters.Client, node, port)
			if c.cluster.Kind() == "netns" { // a tunnel that follows the node would accept every connection
				address = c.cluster.Listen(node, port)
			}
			p.addresses[node] = append(p.addresses[node], address)
		}
	}
	return p
}

func (p *connections) address(string) string { return "" }

// send dials the addresses that were not reached before. The dials of earlier rounds continue, since the link may be
// slow.
func (p *connections) send(uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, node := range p.nodes {
		for _, address := range p.addresses[node] {
			if !p.reached[address] {
				p.work.Go(func() { p.dial(address) })
			}
		}
	}
	return nil
}

func (p *connections) dial(address string) {
	ctx, cancel := context.WithTimeout(p.ctx, probeTime)
	defer cancel()
	c, err := p.connect(ctx, address)
	if err == nil {
		_ = c.Close() // nothing was sent
	}
	if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.reached[address] = true
	}
}

// collect decides by the connections, and by what the nodes have dropped.
func (p *connections) collect(_ uint64, expected func(faultspec.Pair) bool, found *Probed) {
	p.mu.Lock()
	defer p.mu.Unlock()
	found.Unexplained = nil
	for _, node := range p.nodes {
		request, answer := faultspec.Pair{From: clusters.Client, To: node}, faultspec.Pair{From: node, To: clusters.Client}
		some, all := false, true
		for _, address := range p.addresses[node] {
			some, all = some || p.reached[address], all && p.reached[address]
		}
		// Over an open link all ports must be reached, over a cut one none.
		isOpen := expected(request) && expected(answer)
		leaks := some && !isOpen
		if all || leaks {
			found.Arrived[request], found.Arrived[answer] = true, true
			continue
		}
		switch {
		case !expected(request):
			found.Unprobed[answer] = expected(answer) // without a request there is no answer
			if found.Dropped[request] == 0 {
				found.Unexplained = append(found.Unexplained, request)
			}
		case !expected(answer):
			// The dropped answers prove that requests arrived.
			found.Arrived[request] = found.Dropped[answer] > 0
			if found.Dropped[answer] == 0 {
				found.Unexplained = append(found.Unexplained, answer)
			}
		}
	}
}

func (p *connections) close() {
	p.cancel()
	p.work.Wait()
}
