package local

import (
	"fmt"
	"net/netip"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// supervisedAddress returns the address of the node with an index. The proxy of the link from the node with the index
// via dials another address of that node, by which the supervisor knows whose address the connection must come from.
// For the node's own address via is -1.
func supervisedAddress(index, via int) netip.Addr {
	parts := guest.HostRange.Addr().As4()
	parts[2] = byte(via + 1)
	parts[3] = byte(index + 1)
	return netip.AddrFrom4(parts)
}

// assignSupervised gives each node its own address under a supervisor, which has no namespaces. The nodes dial each
// other's addresses, and the supervisor leads each connection through the proxy of its link.
func (c *Cluster) assignSupervised() (err error) {
	var network guest.Network
	var requests []portRequest
	for i, to := range c.nodes {
		network.Hosts = append(network.Hosts, guest.Host{Directory: c.hostDir(to), Address: supervisedAddress(i, -1)})
		for _, port := range c.options.Ports {
			target := netip.AddrPortFrom(supervisedAddress(i, -1), uint16(port.Number))
			c.listen[endpoint{to, port.Name}] = target.String()
			for j, from := range c.nodes {
				if from == to {
					continue
				}
				sender := supervisedAddress(j, -1)
				alias := netip.AddrPortFrom(supervisedAddress(i, j), target.Port())
				assign := func(proxy string) {
					c.links[to] = append(c.links[to], clusters.Link{From: from, To: to, Listen: proxy, Target: alias.String()})
					network.Routes = append(network.Routes,
						guest.Route{From: sender, Asked: target, Actual: netip.MustParseAddrPort(proxy), Source: sender},
						guest.Route{Asked: alias, Actual: target, Source: sender})
				}
				requests = append(requests, portRequest{fmt.Sprintf("the link from %s to %s", from, to), assign})
			}
			if !port.Peer && !c.options.DirectClients {
				requests = append(requests, c.linkRequest(clusters.Client, to, port.Name))
			}
		}
	}
	c.release, err = choosePorts(requests, c.options.BasePort)
	if err != nil {
		return err
	}
	return guest.SetNetwork(network)
}
