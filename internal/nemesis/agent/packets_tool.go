package agent

import (
	"context"
	"fmt"
	"hash/fnv"
	"net/netip"
	"os"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/links"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/packets"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

const maxTableName = 120

// packetTool degrades the network between nodes. In the kernel it acts on what this node receives from its peers, by
// their addresses; on a cluster with links, on what passes the links to this node.
type packetTool struct {
	node   string
	peers  map[string]netip.Addr
	known  map[string]bool // names of all nodes
	shaper *packets.Shaper // nil if there is none
	proxy  *links.Proxy    // nil without links
	why    error           // why there is neither

	mu   sync.Mutex // there is one Shape at a time
	last uint64     // the ID of the latest Shape
}

func newPacketTool(h *Hello, barrier barrier) *packetTool {
	p := &packetTool{node: h.Node, peers: make(map[string]netip.Addr), known: make(map[string]bool)}
	for name := range h.Peers {
		p.known[name] = true
	}
	if proxied, ok := barrier.(*proxyBarrier); ok {
		p.proxy = proxied.proxy
		return p
	}
	used := make(map[netip.Addr]string)
	for name, peer := range h.Peers {
		address, err := netip.ParseAddr(peer.Address)
		if err != nil {
			p.why = fmt.Errorf("the address %q of %s is no IP address, which identifies its packets", peer.Address, name)
			return p
		}
		address = address.Unmap()
		if other, shared := used[address]; shared {
			p.why = fmt.Errorf("%s and %s share the address %s, so their packets cannot be distinguished", min(name, other),
				max(name, other), address)
			return p
		}
		used[address], p.peers[name] = name, address
	}
	p.shaper, p.why = packets.Open(tableName(h.Run, h.Node+"_packets"), controllerAddress(), seedOf(h))
	return p
}

// seedOf returns the seed of the random numbers on this node.
func seedOf(h *Hello) uint64 {
	seed := fnv.New64a()
	_, _ = seed.Write([]byte(h.Run + "/" + h.Node)) // writing to a hash never fails
	return seed.Sum64()
}

// controllerAddress returns the address of the controller's session, which must not be affected. sshd provides it;
// without sshd there is no such session.
func controllerAddress() netip.Addr {
	first, _, _ := strings.Cut(os.Getenv("SSH_CONNECTION"), " ")
	address, _ := netip.ParseAddr(first)
	return address.Unmap().WithZone("")
}

// tableName returns a valid identifier for the run and the node.
func tableName(run, node string) string {
	name := files.SafeName("capsize_"+run+"_"+node, "", '_')
	return name[max(0, len(name)-maxTableName):] // the end distinguishes nodes and uses
}

// onStreams has the abilities on links, or why they are missing.
var onStreams = map[string]faultspec.Ability{
	faultspec.PacketDelay: {How: "link proxies"},
	faultspec.PacketRate:  {How: "link proxies"},
	faultspec.PacketReset: {How: "link proxies"},
	faultspec.PacketLoss:  {How: "link proxies: lost data of a stream arrives as late as after a retransmission by TCP"},
	faultspec.PacketCorrupt: {
		How: "link proxies: corrupted data of a stream fails its checksum, and arrives late like lost data",
	},
	faultspec.PacketDuplicate: {
		Why:  "links transport streams, which have no duplicates: use a cluster of containers or hosts",
		Lack: faultspec.ClusterLacks,
	},
	faultspec.PacketReorder: {
		Why:  "links transport streams, which keep their order: use jitter, or a cluster of containers or hosts",
		Lack: faultspec.ClusterLacks,
	},
	faultspec.PacketGarble: {How: "link proxies"},
}

func (p *packetTool) survey(context.Context) []faultspec.Ability {
	var abilities []faultspec.Ability
	for _, name := range []string{
		faultspec.PacketDelay, faultspec.PacketLoss, faultspec.PacketDuplicate, faultspec.PacketReorder,
		faultspec.PacketCorrupt, faultspec.PacketRate, faultspec.PacketReset,
		faultspec.PacketGarble,
	} {
		ability := faultspec.Ability{}
		switch {
		case p.proxy != nil:
			ability = onStreams[name]
		case name == faultspec.PacketReset:
			ability.Why = "only link proxies reset connections: use a local cluster, and no one-address"
			ability.Lack = faultspec.ClusterLacks
		case name == faultspec.PacketGarble:
			ability.Why = "only link proxies change the data of a stream: use a local cluster, and no one-address"
			ability.Lack = faultspec.ClusterLacks
		case p.shaper != nil && name == faultspec.PacketDuplicate && p.shaper.CheckDuplicates() != nil:
			ability.Why = p.shaper.CheckDuplicates().Error()
		case p.shaper != nil:
			ability.How = p.shaper.How()
		default:
			ability.Why = p.why.Error()
		}
		ability.Name = name
		abilities = append(abilities, ability)
	}
	return abilities
}

// shape handles the request with that ID.
func (p *packetTool) shape(id uint64, pairs []faultspec.ShapedPair) (ShapeReply, error) {
	for _, pair := range pairs {
		for _, name := range []string{pair.From, pair.To} {
			if !p.known[name] {
				return ShapeReply{}, fmt.Errorf("shape %s to %s: unknown node %q", pair.From, pair.To, name)
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if id < p.last {
		return ShapeReply{}, fmt.Errorf("shape: overtaken by request %d", p.last)
	}
	var reply ShapeReply
	var err error
	switch {
	case p.proxy != nil:
		reply, err = p.shapeStreams(pairs)
	case p.shaper != nil:
		reply, err = p.shapePackets(pairs)
	case len(pairs) > 0:
		return ShapeReply{}, fmt.Errorf("shape %d pairs: %w", len(pairs), p.why)
	}
	if err == nil {
		p.last = id
	}
	return reply, err
}

func (p *packetTool) shapePackets(pairs []faultspec.ShapedPair) (ShapeReply, error) {
	shapes := make(map[netip.Addr]faultspec.Shape)
	for _, pair := range pairs {
		if pair.To == p.node {
			shapes[p.peers[pair.From]] = pair.Shape
		}
	}
	if err := p.shaper.Set(shapes); err != nil {
		return ShapeReply{}, err
	}
	reply := ShapeReply{}
	counts := p.shaper.Counts()
	for name, address := range p.peers {
		if count, shaped := counts[address]; shaped {
			reply.Counts = append(reply.Counts, ShapedCount{faultspec.Pair{From: name, To: p.node}, count})
		}
	}
	unread, err := p.shaper.Unread()
	if unread > 0 {
		reply.Counts = append(reply.Counts, ShapedCount{faultspec.Pair{To: p.node}, faultspec.Count{Unread: unread}})
	}
	return reply, err
}

// move replaces the address of a peer, whose counts begin anew: see [Moved].
func (p *packetTool) move(node string, address netip.Addr, aliases map[netip.Addr]string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peers[node] = address
	return p.alias(aliases)
}

// alias replaces the aliases of all nodes: see [Addresses].
func (p *packetTool) alias(aliases map[netip.Addr]string) error {
	if p.shaper == nil {
		return nil
	}
	sources := make(map[netip.Addr]netip.Addr)
	for alias, node := range aliases {
		sources[alias] = p.peers[node]
	}
	return p.shaper.Alias(sources)
}

func (p *packetTool) shapeStreams(pairs []faultspec.ShapedPair) (ShapeReply, error) {
	shapes := make(map[faultspec.Pair]faultspec.Shape)
	for _, pair := range pairs {
		if pair.Shape.Duplicate > 0 || pair.Shape.Reorder > 0 {
			return ShapeReply{}, fmt.Errorf("shape %s to %s: %s", pair.From, pair.To, onStreams[faultspec.PacketReorder].Why)
		}
		shapes[pair.Pair] = pair.Shape
	}
	p.proxy.ShapeStreams(shapes)
	reply := ShapeReply{}
	for pair, count := range p.proxy.Counts() {
		reply.Counts = append(reply.Counts, ShapedCount{pair, count})
	}
	return reply, nil
}

func (p *packetTool) started(context.Context, clusters.Process, *tree.Program) error { return nil }

func (p *packetTool) heal(context.Context) error {
	if p.proxy != nil {
		p.proxy.ShapeStreams(nil)
	}
	if p.shaper != nil {
		return p.shaper.Close()
	}
	return nil
}
