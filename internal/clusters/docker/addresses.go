package docker

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/docker/docker/api/types/network"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// subnetTries is how often a subnet is chosen, because another run may take it while it is free.
const subnetTries = 10

// fixSubnet creates the network again with the subnet that the engine has chosen for it, if addresses are to change.
// Docker lets its user choose an address only in a subnet that the user has chosen, and would assign the same again.
func (c *Cluster) fixSubnet(ctx context.Context) error {
	if !c.options.Names {
		return nil
	}
	finishing, cancel := finishCreate(ctx)
	defer cancel()
	for try := 1; ; try++ {
		made, err := c.engine.NetworkInspect(finishing, c.network, network.InspectOptions{})
		for _, config := range made.IPAM.Config {
			if subnet, _ := netip.ParsePrefix(config.Subnet); subnet.Addr().Is4() {
				c.subnet = subnet
			}
		}
		if err == nil && !c.subnet.IsValid() {
			err = errors.New("it has no IPv4 subnet")
		}
		if err == nil {
			err = c.engine.NetworkRemove(finishing, c.network)
		}
		if err != nil {
			return fmt.Errorf("replace network %s: %w", c.prefix(), err)
		}
		if err := c.createNetwork(ctx); err == nil || try == subnetTries {
			return err
		}
		c.subnet = netip.Prefix{}
		if err := c.createNetwork(ctx); err != nil {
			return err
		}
	}
}

// HostName implements [clusters.Readdresser]. The engine resolves the names.
func (c *Cluster) HostName(node string) string {
	if !c.options.Names {
		return ""
	}
	return node
}

// namesOf returns all names under which the engine resolves a node.
func (c *Cluster) namesOf(n *node) []string {
	names := []string{n.name}
	for alias, node := range c.options.Aliases {
		if node == n.name && alias != n.name {
			names = append(names, alias)
		}
	}
	return names
}

// Readdress implements [clusters.Readdresser]. It disconnects the container from its network, and connects it again.
func (c *Cluster) Readdress(ctx context.Context, name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[slices.Index(c.Nodes(), name)]
	used := lists.Map(c.nodes, func(n *node) string { return n.address })
	address, err := clusters.NextAddress(c.subnet, used, &c.newest)
	if err != nil {
		return err
	}
	endpoint := &network.EndpointSettings{
		Aliases: c.namesOf(n), IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: address},
	}
	err = c.engine.NetworkDisconnect(ctx, c.network, n.container, false)
	if err == nil {
		err = c.engine.NetworkConnect(ctx, c.network, n.container, endpoint)
	}
	if err == nil {
		err = c.findAddress(ctx, n)
	}
	if err != nil {
		return fmt.Errorf("move %s to %s: %w", n.container, address, err)
	}
	return c.Reconnect(ctx, c.machine(n))
}
