package kubernetes

import (
	"net/netip"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// firstLinkPort is below the ports that Linux chooses for outgoing connections.
const firstLinkPort = 23100

// Links returns the proxies in the pod of a node: one for each other node and each port at which nodes connect.
func (c *Cluster) Links(to string) []clusters.Link {
	var links []clusters.Link
	for _, port := range c.options.Ports {
		for _, from := range c.Nodes() {
			if listen, target := c.Dial(from, to, port.Name), c.Listen(to, port.Name); listen != target {
				links = append(links, clusters.Link{From: from, To: to, Listen: listen, Target: target})
			}
		}
	}
	return links
}

// Dial returns the address of the link between two nodes if they have no packet filter. Clients have no links, because
// the probes of a link are datagrams, which no stream carries.
func (c *Cluster) Dial(from, to, port string) string {
	hasPeerPort := slices.ContainsFunc(c.options.Ports, func(p clusters.Port) bool { return p.Peer })
	linked := lists.Filter(c.options.Ports, func(p clusters.Port) bool { return p.Peer || p.Shared || !hasPeerPort })
	at := slices.IndexFunc(linked, func(p clusters.Port) bool { return p.Name == port })
	if !c.options.Links || c.options.Privileges != Restricted || at < 0 || from == to || from == clusters.Client {
		return c.Cluster.Dial(from, to, port)
	}
	number := firstLinkPort
	count := len(linked) * len(c.Nodes())
	for slices.ContainsFunc(c.options.Ports, func(p clusters.Port) bool {
		return p.Number >= number && p.Number < number+count
	}) {
		number += count
	}
	number += at*len(c.Nodes()) + slices.Index(c.Nodes(), from)
	return netip.AddrPortFrom(c.pod(to).address, uint16(number)).String()
}
