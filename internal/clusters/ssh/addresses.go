package ssh

import (
	"net/netip"
	"slices"
	"strings"
)

// chooseAddresses sets the address that each node binds, and returns the hosts that have one.
func chooseAddresses(hosts []*host) (chosen []*host) {
	candidates := make(map[*host][]netip.Addr)
	for _, h := range hosts {
		candidates[h] = h.candidates(hosts)
	}
	for _, h := range hosts {
		own := candidates[h]
		if len(own) == 0 {
			h.reject("the host has no address that the other hosts lack (%s): connect the hosts by a network, in Vagrant "+
				"a private_network, or name the address with --hosts HOST=ADDRESS", h.listAddresses())
			continue
		}
		// A network of all hosts is better than the one at which SSH arrives.
		shared := slices.IndexFunc(own, func(address netip.Addr) bool {
			network, _ := h.networkOf(address)
			outside := func(o *host) bool { return !slices.ContainsFunc(candidates[o], network.Contains) }
			return !slices.ContainsFunc(hosts, outside)
		})
		h.bound = own[max(shared, 0)]
		twin := slices.IndexFunc(chosen, func(o *host) bool { return o.bound == h.bound })
		switch {
		case h.machine.Bound.IsValid() && h.facts.has("address") && !h.hasAddress(h.bound):
			h.reject("the node cannot bind %s, because the host has only the addresses %s", h.bound, h.listAddresses())
		case twin >= 0:
			h.reject("the node would bind %s, like %s: want one address for each node", h.bound, chosen[twin].machine.Node)
		case len(chosen) > 0 && chosen[0].bound.Is4() != h.bound.Is4():
			h.reject("the node would bind %s, and %s binds %s: name addresses of one family with --hosts HOST=ADDRESS",
				h.bound, chosen[0].machine.Node, chosen[0].bound)
		default:
			chosen = append(chosen, h)
		}
	}
	return chosen
}

// candidates returns the addresses that a node may bind, the most likely first. An address that
// several hosts have is none, such as VirtualBox's 10.0.2.15 or that of Docker's bridge.
func (h *host) candidates(hosts []*host) (found []netip.Addr) {
	if h.machine.Bound.IsValid() {
		return []netip.Addr{h.machine.Bound}
	}
	another := func(has func(*host) bool) bool {
		return slices.ContainsFunc(hosts, func(o *host) bool { return o != h && has(o) })
	}
	arrival := h.arrival()
	if arrival.IsValid() && !another(func(o *host) bool {
		return o.arrival() == arrival || arrival.IsLoopback() && !o.arrival().IsLoopback()
	}) {
		found = append(found, arrival)
		if arrival == h.reached || arrival.String() == h.machine.Address {
			return found // the user has named this address
		}
	}
	for _, ipv4 := range []bool{true, false} {
		for _, network := range h.networks() {
			address := network.Addr()
			if address.Is4() == ipv4 && address.IsGlobalUnicast() &&
				!another(func(o *host) bool { return o.hasAddress(address) }) {
				found = append(found, address)
			}
		}
	}
	return found
}

// sessionEnds returns the addresses of the SSH connection as sshd sees them, if sshd reports them.
func (h *host) sessionEnds() (client, server netip.Addr) {
	if words := strings.Fields(h.account.one("connection")); len(words) == 4 {
		client, _ = netip.ParseAddr(words[0]) // "UNKNOWN" without a socket
		server, _ = netip.ParseAddr(words[2])
	}
	return client.Unmap(), server.Unmap()
}

// arrival returns the address at which SSH arrives, after all translations.
func (h *host) arrival() netip.Addr {
	if _, server := h.sessionEnds(); server.IsValid() {
		return server
	}
	return h.reached
}

// networks returns the host's addresses, each with the length of its network.
func (h *host) networks() (networks []netip.Prefix) {
	for _, text := range h.facts["address"] {
		if network, err := netip.ParsePrefix(text); err == nil {
			networks = append(networks, network)
		} else if address, err := netip.ParseAddr(text); err == nil {
			networks = append(networks, netip.PrefixFrom(address, address.BitLen()))
		}
	}
	return networks
}

func (h *host) networkOf(address netip.Addr) (network netip.Prefix, found bool) {
	for _, network := range h.networks() {
		if network.Addr() == address {
			return network, true
		}
	}
	return netip.Prefix{}, false
}

func (h *host) hasAddress(address netip.Addr) bool {
	_, found := h.networkOf(address)
	return found || address.IsLoopback()
}

func (h *host) listAddresses() string {
	var texts []string
	for _, network := range h.networks() {
		if network.Addr().IsGlobalUnicast() {
			texts = append(texts, network.Addr().String())
		}
	}
	if len(texts) == 0 {
		return "of loopback"
	}
	return strings.Join(texts, ", ")
}
