package control

import (
	"context"
	"maps"
	"net/netip"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// followAddresses sends the aliases of all nodes to the agents, and keeps them current until lifetime ends: a floating
// address often moves because of a partition.
func (c *Controller) followAddresses(ctx, lifetime context.Context) error {
	aliases, err := c.shareAliases(ctx, nil)
	if err != nil {
		return err
	}
	c.following.Go(func() {
		for wait.Sleep(lifetime, c.options.Ping) {
			aliases, _ = c.shareAliases(lifetime, aliases) // the next round retries; a session reports its own loss
		}
	})
	return nil
}

// shareAliases returns the present aliases, and sends them to the agents if they differ from the known ones. An address
// that several hosts have, such as that of Docker's bridge, is no alias.
func (c *Controller) shareAliases(ctx context.Context, known map[netip.Addr]string) (map[netip.Addr]string, error) {
	replies, err := CallAll(ctx, c, agent.Addresses{Aliases: known})
	aliases, hosts := make(map[netip.Addr]string), make(map[netip.Addr]int)
	for node, reply := range replies {
		for _, address := range reply.Own {
			aliases[address] = node
			hosts[address]++
		}
	}
	maps.DeleteFunc(aliases, func(address netip.Addr, _ string) bool { return hosts[address] > 1 })
	if err != nil || maps.Equal(aliases, known) {
		return known, err
	}
	// During a partition, a host drops what it sends from an address that it does not know as its alias. So it must
	// learn of a new alias last, when the receivers already drop these packets.
	err = c.everywhere(func(node string) error {
		_, err := Call(ctx, c, node, agent.Addresses{Aliases: withoutNewAliasesOf(node, aliases, known)})
		return err
	})
	if err != nil {
		return known, err
	}
	_, err = CallAll(ctx, c, agent.Addresses{Aliases: aliases})
	return aliases, err
}

// withoutNewAliasesOf returns a copy of the aliases that lacks those which a node has gained since the known ones.
func withoutNewAliasesOf(node string, aliases, known map[netip.Addr]string) map[netip.Addr]string {
	rest := maps.Clone(aliases)
	maps.DeleteFunc(rest, func(alias netip.Addr, owner string) bool { return owner == node && known[alias] != node })
	return rest
}
