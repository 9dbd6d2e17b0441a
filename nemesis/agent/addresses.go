package agent

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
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
	for _, peer := range a.hello.Peers {
		delete(r.Aliases, peer.address())
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if f, ok := a.barrier.(kernelBarrier); ok && a.ctx.Err() == nil && !maps.Equal(r.Aliases, a.aliases) {
		if err = errors.Join(f.alias(r.Aliases), a.packets.alias(r.Aliases)); err == nil {
			a.aliases = r.Aliases
		}
	}
	return AddressesReply{own[:min(len(own), maxAddresses)]}, err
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
