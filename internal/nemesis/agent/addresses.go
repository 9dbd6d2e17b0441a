package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"
)

// maxAddresses is the number of addresses that a host reports. Partitions drop packets from further addresses at the
// sender.
const maxAddresses = 32

// Addresses asks for the addresses of the host, and sets the aliases of all nodes. An alias is an address of one host
// besides that of its [Peer]: a floating address, an IPv6 privacy address, the address of a second interface. Active
// and later network faults cover the aliases.
type Addresses struct {
	Aliases map[netip.Addr]string `json:"aliases,omitempty"` // to the node
}

// AddressesReply answers Addresses.
type AddressesReply struct {
	Own []netip.Addr `json:"own,omitempty"`
}

func (r *Addresses) validate() error {
	if len(r.Aliases) > maxPeers*maxAddresses {
		return fmt.Errorf("addresses: %d aliases, want at most %d", len(r.Aliases), maxPeers*maxAddresses)
	}
	if _, empty := r.Aliases[netip.Addr{}]; empty {
		return errors.New("addresses: an alias is empty")
	}
	return nil
}

func (r Addresses) handle(a *agent, _ uint64) (AddressesReply, error) {
	own, err := hostAddresses()
	if err != nil {
		return AddressesReply{}, err
	}
	maps.DeleteFunc(r.Aliases, func(alias netip.Addr, node string) bool {
		return alias == controllerAddress() || node != a.hello.Node && slices.Contains(own, alias)
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, peer := range a.peers {
		delete(r.Aliases, peer.address())
	}
	if f, ok := a.barrier.(kernelBarrier); ok && a.ctx.Err() == nil && !maps.Equal(r.Aliases, a.aliases) {
		if err = errors.Join(f.alias(r.Aliases), a.packets.alias(r.Aliases)); err == nil {
			a.aliases = r.Aliases
		}
	}
	return AddressesReply{own[:min(len(own), maxAddresses)]}, err
}

// Moved tells the agent that another node has a new address. Faults of the network apply to it after the next Block and
// Shape.
type Moved struct {
	Node string `json:"node"`
	Peer Peer   `json:"peer"`
}

func (m Moved) handle(a *agent, _ uint64) (struct{}, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, known := a.peers[m.Node]
	if linked := len(a.hello.Links) > 0; !known || m.Node == a.hello.Node || !linked && !m.Peer.address().IsValid() {
		return struct{}{}, fmt.Errorf("move %q to %q: want another node, and an IP address", m.Node, m.Peer.Address)
	}
	a.peers = maps.Clone(a.peers)
	a.peers[m.Node] = m.Peer
	err := a.packets.move(m.Node, m.Peer.address(), a.aliases)
	if f, ok := a.barrier.(kernelBarrier); ok {
		err = errors.Join(err, f.move(m.Node, m.Peer.address()))
	}
	return struct{}{}, err
}

// Resolve looks up a host name as a program on this host would.
type Resolve struct {
	Name string `json:"name"`
}

// ResolveReply answers Resolve.
type ResolveReply struct {
	Addresses []string `json:"addresses"`
}

const resolveTimeout = 3 * time.Second

func (r Resolve) handle(a *agent, _ uint64) (ResolveReply, error) {
	ctx, cancel := context.WithTimeout(a.ctx, resolveTimeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(ctx, r.Name)
	return ResolveReply{addresses}, err
}

// address returns the peer's address as packets have it; the zero address if there is none.
func (p Peer) address() netip.Addr {
	address, _ := netip.ParseAddr(p.Address)
	return address.Unmap().WithZone("")
}

// hostAddresses returns the addresses from which this host can send to others. The order puts the link-local addresses
// of IPv6 last, of which a host with containers has many.
func hostAddresses() ([]netip.Addr, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list the host's addresses: %w", err)
	}
	var own []netip.Addr
	for _, one := range all {
		if prefix, err := netip.ParsePrefix(one.String()); err == nil && !prefix.Addr().IsLoopback() {
			own = append(own, prefix.Addr())
		}
	}
	slices.SortFunc(own, netip.Addr.Compare)
	return slices.Compact(own), nil
}
