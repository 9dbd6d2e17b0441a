package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// HostName implements [clusters.Readdresser]. Each pod has the names of all nodes in /etc/hosts, so they need no
// Service, and no cache of the cluster's DNS delays a change.
func (c *Cluster) HostName(node string) string { return node }

// writeHosts gives all pods the present addresses. The lines have a fixed length, so that a reader of a file that is
// being overwritten finds the other nodes unchanged.
func (c *Cluster) writeHosts(ctx context.Context) error {
	var text strings.Builder
	text.WriteString("127.0.0.1 localhost\n::1 localhost\n")
	for _, node := range c.Nodes() {
		fmt.Fprintf(&text, "%-39s %s\n", c.pod(node).address, node)
	}
	var group errgroup.Group
	for _, node := range c.Nodes() {
		group.Go(func() error { return c.runAgent(ctx, node, io.Discard, "overwrite", "/etc/hosts", text.String()) })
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
	fresh.platform = old.platform
	fresh.agent = old.agent
	fresh.isCopy = true
	work, err := scratch.New(os.TempDir(), "capsize-volume-")
	if err != nil {
		return err
	}
	defer func() { _ = work.Remove() }() // checker clean removes what remains
	archive := filepath.Join(work.Path, "volume.tar.gz")
	err = c.start(ctx, []*pod{fresh}, func(ctx context.Context, _ *pod, _ clusters.Platform) (string, error) {
		return archive, c.saveVolume(ctx, node, archive)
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

// saveVolume writes the files of a node to an archive, which the loader of the next pod unpacks. It uses the node's
// stream, because a kubectl exec of its own can lose the end of the output when the program exits.
func (c *Cluster) saveVolume(ctx context.Context, node, archive string) error {
	file, err := os.Create(archive)
	if err != nil {
		return err
	}
	return errors.Join(c.runAgent(ctx, node, file, "pack", nodeDir), file.Close())
}

// runAgent runs the agent's program in the pod of a node. The program has failed if it wrote to its standard error.
func (c *Cluster) runAgent(ctx context.Context, node string, out io.Writer, args ...string) error {
	program, err := c.Host(node).Attach(ctx, c.agent(args...))
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = program.Close() })() // the next Close returns the same error
	_, err = io.Copy(out, program)
	return cmp.Or(context.Cause(ctx), err, program.Close())
}
