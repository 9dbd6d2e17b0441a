package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/tunnel"
)

// hostsFile is the file in each host's directory that its programs see as /etc/hosts.
const hostsFile = ".hosts"

// assignNames gives the nodes their own /etc/hosts, in a mount namespace, and the clients tunnels that follow a node.
func (c *Cluster) assignNames() error {
	c.hidden = make(map[string]bool)
	for _, node := range c.nodes {
		h := c.hosts[node]
		h.enter = append(h.enter, "unshare", "--mount", "--propagation=slave",
			"sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, filepath.Join(h.dir, hostsFile))
		for _, port := range c.options.Ports {
			t, err := tunnel.Open(func(ctx context.Context) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", c.Listen(node, port.Name))
			})
			if err != nil {
				return fmt.Errorf("open a tunnel to %s: %w", node, err)
			}
			c.tunnels = append(c.tunnels, t)
			c.dial[link{clusters.Client, node, port.Name}] = t.Near
		}
	}
	return c.writeNames()
}

// writeNames overwrites the files in place, because a mount keeps the file that it was made of. Their length never
// changes, so no reader finds an empty one.
func (c *Cluster) writeNames() error {
	for node, h := range c.hosts {
		file, err := os.OpenFile(filepath.Join(h.dir, hostsFile), os.O_WRONLY|os.O_CREATE, 0o644)
		if err != nil {
			return err
		}
		_, err = file.WriteString(c.namesOn(node))
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	return nil
}

// namesOn returns the /etc/hosts of a node. No name server can supply a hidden name, because a namespace has no route
// beyond its subnet.
func (c *Cluster) namesOn(reader string) string {
	var text strings.Builder
	text.WriteString("127.0.0.1 localhost\n::1 localhost\n")
	if machine, err := os.Hostname(); err == nil && !slices.Contains(c.nodes, machine) {
		text.WriteString("127.0.1.1 " + machine + "\n") // some programs look it up when they start
	}
	for i, node := range c.nodes {
		address := c.network.addresses[i]
		if c.hidden[reader] && node != reader {
			address = "#"
		}
		fmt.Fprintf(&text, "%-15s %s\n", address, node)
	}
	return text.String()
}

// HideNames implements [clusters.NameHider].
func (c *Cluster) HideNames(node string, hidden bool) error {
	if c.HostName(node) == "" {
		return errors.New("the nodes have no host names")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hidden[node] = hidden
	return c.writeNames()
}

// HostName implements [clusters.Readdresser].
func (c *Cluster) HostName(node string) string {
	if c.network == nil || !c.options.Names {
		return ""
	}
	return node
}

// Readdress implements [clusters.Readdresser].
func (c *Cluster) Readdress(ctx context.Context, node string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.network
	address, err := clusters.NextAddress(netip.MustParsePrefix(s.subnet+".0/24"), s.addresses, &s.newest)
	if err != nil {
		return err
	}
	own := &s.addresses[slices.Index(c.nodes, node)]
	change := []string{"addr del " + *own + "/24 dev eth0", "addr add " + address + "/24 dev eth0"}
	if err := ip(ctx, []string{"-n", s.prefix + node}, change); err != nil {
		return fmt.Errorf("move %s to %s: %w", node, address, err)
	}
	*own = address
	c.listenAtAddresses()
	return c.writeNames()
}
