package agent

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/links"
)

// barrier cuts directed pairs of nodes, as far as this node can.
type barrier interface {
	// block replaces the pairs that are cut, in one step, and returns what was dropped before. If a pair of this node
	// cannot be cut it changes nothing.
	block(pairs []faultspec.Pair) ([]Dropped, error)
	// dropped returns what was dropped since the last block.
	dropped() ([]Dropped, error)
	// clients returns why clients cannot be cut from the node, or nil.
	clients() error
	// answer sends a probe to an address of clients, through the barrier.
	answer(address string, datagram []byte) error
	// used returns the nodes that have ever connected over a link; nothing without links.
	used() []string
	// close restores all pairs and releases the resources.
	close() error
}

// kernelBarrier is a barrier that identifies nodes by their addresses.
type kernelBarrier interface {
	// alias replaces the aliases of all nodes: see [Addresses].
	alias(aliases map[netip.Addr]string) error
	// move replaces the address of a peer: see [Moved].
	move(node string, address netip.Addr) error
	// knocked returns how many probes over TCP have ever arrived from each peer.
	knocked() (map[string]uint64, error)
	// renew keeps the cut from expiring. It must be called once in each lease.
	renew() error
	// leftover returns the table that would outlive a killed agent; "" for none.
	leftover() string
}

// newBarrier returns the barrier that works on this node, and its name: "proxy", "nftables", or "none: why".
func newBarrier(h *Hello, arrived *arrivals) (barrier, string, error) {
	if len(h.Links) > 0 {
		proxy, err := links.Listen(h.Links, seedOf(h), arrived.note)
		if err != nil {
			return nil, "", err
		}
		proxy.Relay(h.Opposite, func(datagram []byte) bool { return bytes.HasPrefix(datagram, probeMagic) })
		return &proxyBarrier{node: h.Node, proxy: proxy}, "proxy", nil
	}
	addressed := false
	for _, peer := range h.Peers {
		addressed = addressed || peer.Address != ""
	}
	if !addressed {
		return noBarrier{
			"the cluster has neither links nor addresses of peers",
		}, "none: the cluster has neither links nor addresses of peers", nil
	}
	filter, err := newFilter(h.Run, h)
	if err != nil {
		return noBarrier{err.Error()}, "none: " + err.Error(), nil
	}
	return filter, "nftables", nil
}

// proxyBarrier cuts the links to this node in their proxies.
type proxyBarrier struct {
	node  string
	proxy *links.Proxy
}

func (b *proxyBarrier) block(pairs []faultspec.Pair) ([]Dropped, error) {
	for _, pair := range pairs {
		if (pair.From == b.node || pair.To == b.node) && !b.proxy.Serves(pair.From, pair.To) {
			return nil, fmt.Errorf("block %s to %s: %s serves no link between them", pair.From, pair.To, b.node)
		}
	}
	return inPairs(b.proxy.Block(pairs)), nil
}

func (b *proxyBarrier) dropped() ([]Dropped, error) { return inPairs(b.proxy.Held()), nil }

func inPairs(amounts map[faultspec.Pair]uint64) (dropped []Dropped) {
	for pair, amount := range amounts {
		dropped = append(dropped, Dropped{pair, amount})
	}
	return dropped
}

func (b *proxyBarrier) clients() error {
	if !b.proxy.Serves(clusters.Client, b.node) {
		return errors.New("the cluster has no link from clients to this node")
	}
	return nil
}

func (b *proxyBarrier) answer(address string, datagram []byte) error {
	for range ProbeCopies {
		if err := b.proxy.Answer(clusters.Client, address, datagram); err != nil {
			return err
		}
	}
	return nil
}

func (b *proxyBarrier) used() []string { return b.proxy.Used() }

func (b *proxyBarrier) close() error {
	_, err := b.block(nil)
	return errors.Join(err, b.proxy.Close())
}

// noBarrier is for nodes where nothing can be cut.
type noBarrier struct{ why string }

func (b noBarrier) block(pairs []faultspec.Pair) ([]Dropped, error) {
	if len(pairs) > 0 {
		return nil, fmt.Errorf("block: partitions do not work here: %s", b.why)
	}
	return nil, nil
}

func (noBarrier) dropped() ([]Dropped, error)   { return nil, nil }
func (b noBarrier) clients() error              { return errors.New(b.why) }
func (b noBarrier) answer(string, []byte) error { return errors.New(b.why) }
func (noBarrier) used() []string                { return nil }
func (noBarrier) close() error                  { return nil }
