package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/kubernetes/kubectl"
)

// HostName implements [clusters.Readdresser]. Each pod has the names of all nodes in /etc/hosts, so they need no Service
// and no cache of the cluster's DNS delays a change.
func (c *Cluster) HostName(node string) string { return node }

// writeHosts gives all pods the present addresses. The lines have a fixed length, so that a reader of a file that is
// being overwritten finds the other nodes unchanged.
func (c *Cluster) writeHosts(ctx context.Context) error {
	text := "127.0.0.1 localhost\n::1 localhost\n"
	for _, node := range c.Nodes() {
		text += fmt.Sprintf("%-39s %s\n", c.pod(node).address, node)
	}
	var group errgroup.Group
	for _, node := range c.Nodes() {
		group.Go(func() error {
			program, err := c.Host(node).Attach(ctx, c.agent("overwrite", "/etc/hosts", text))
			if err != nil {
				return err
			}
			_, err = io.Copy(io.Discard, program)
			return cmp.Or(err, program.Close())
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("write /etc/hosts: %w", err)
	}
	return nil
}

// Readdress replaces the pod of a node by one with a copy of its volume. The old pod is removed last, so the new one
// cannot get the same address.
func (c *Cluster) Readdress(ctx context.Context, node string) error {
	old, fresh := c.pod(node), c.newPod(node)
	fresh.platform, fresh.agent = old.platform, old.agent
	err := c.start(ctx, []*pod{fresh}, startTimeout, func(ctx context.Context, p *pod) error {
		return c.copyVolume(ctx, old, p)
	})
	if err == nil {
		err = c.Reconnect(ctx, fresh.machine())
	}
	if err != nil {
		fresh.disconnect()
		return fmt.Errorf("replace pod %s: %w", old.name, err)
	}
	c.mu.Lock()
	c.pods[node] = fresh
	c.mu.Unlock()
	return errors.Join(c.writeHosts(ctx), c.options.Client.Delete(ctx, kinds, old.selector()))
}

// unpackScript ends the loader by its last command, which may break the stream, so it reports its success before.
const unpackScript = "mkdir " + nodeDir + " && cd " + nodeDir + " && tar -xzpf - && echo unpacked && ln " +
	agentLink + " " + kubectl.Checker

func (c *Cluster) copyVolume(ctx context.Context, from, to *pod) error {
	client := c.options.Client
	archive, err := client.Exec(from.name, nodeContainer, c.agent("pack", nodeDir)...)
	if err != nil {
		return err
	}
	defer func() { _ = archive.Close() }() // it cannot fail
	var answer strings.Builder
	err = client.Run(ctx, archive, &answer, "exec", "--stdin", "--container="+kubectl.LoaderName, to.name, "--",
		"sh", "-c", unpackScript)
	if answer.Len() == 0 {
		return fmt.Errorf("copy the volume: %w", cmp.Or(err, errors.New("the stream ended early")))
	}
	return nil
}
