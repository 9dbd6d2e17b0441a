//go:build linux

package simulator

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/systems"
)

// hosts is the [clusters.Cluster] that the adapter of the system sees.
type hosts struct {
	clusters.Cluster // an adapter needs only the methods below
	names            []string
	nodes            map[string]*node
	network          *kernel.Network
	ports            []clusters.Port
	helpers          helpers
	fixedPorts       map[string]int // by name: the ports that the program does not learn from its adapter
	// isOperated reports whether a procedure keeps a node down, so that commands can run without its process.
	isOperated func(node string) bool
	byName     bool // the nodes know each other by their names
}

func newHosts(names []string, ports []clusters.Port, network *kernel.Network) *hosts {
	return &hosts{
		names: names, ports: ports, network: network, nodes: make(map[string]*node), fixedPorts: make(map[string]int),
	}
}

func (h *hosts) Kind() string                   { return plans.Virtual }
func (h *hosts) Nodes() []string                { return h.names }
func (h *hosts) Host(node string) clusters.Host { return h.nodes[node] }
func (h *hosts) Dial(_, to, port string) string { return h.Listen(to, port) }
func (h *hosts) Links(string) []clusters.Link   { return nil }

// HostName implements [clusters.Readdresser].
func (h *hosts) HostName(node string) string {
	if !h.byName {
		return ""
	}
	return node
}

// Readdress implements [clusters.Readdresser].
func (h *hosts) Readdress(_ context.Context, node string) error {
	h.network.Readdress(node)
	return nil
}

// Listen gives each node an address and ports of its own, so that programs which assume localhost work too. A port that
// the command line does not name has the number of the file, because the program must then know it.
func (h *hosts) Listen(node, port string) string {
	const first, perNode = 21000, 100
	number, fixed := h.fixedPorts[port]
	if !fixed {
		number = first + perNode*slices.Index(h.names, node) +
			slices.IndexFunc(h.ports, func(p clusters.Port) bool { return p.Name == port })
	}
	return net.JoinHostPort(h.network.IP(node).String(), strconv.Itoa(number))
}

// findFixedPorts notes the ports that the program does not learn from its adapter. All ports of an image are fixed, as
// in its containers, because its settings may have their numbers in plain text.
func (h *hosts) findFixedPorts(adapter systems.System) {
	first := h.names[0]
	process := adapter.Process(h, first)
	var told strings.Builder
	told.WriteString(strings.Join(slices.Concat(process.Argv, process.Env), " "))
	for _, file := range process.Files {
		told.WriteString(" " + file.Text)
	}
	hasImage := systems.CapabilitiesOf(adapter).Image != ""
	for _, port := range h.ports {
		_, number, _ := net.SplitHostPort(h.Listen(first, port.Name))
		if hasImage || !strings.Contains(told.String(), number) {
			h.fixedPorts[port.Name] = port.Number
		}
	}
}
