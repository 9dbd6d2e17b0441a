package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"
)

// nodes is the size of each cluster.
const nodes = 3

// put writes a value, and returns when it is durable on a majority. Each client has its own, and does not
// call it concurrently.
type put func(ctx context.Context, key, value string) error

// system is what differs between the systems.
type system interface {
	name() string
	// command returns the command line of the node members[self], with its data in dir.
	command(members []member, self int, dir string) []string
	// leads reports whether the node at a client address is the leader. An error means that the node is not
	// ready.
	leads(ctx context.Context, address string) (bool, error)
	// connect returns a put function for each client. The clients are distributed over the addresses. If
	// clients share connections, it opens that number of connections to each address.
	connect(ctx context.Context, addresses []string, clients, connections int) (puts []put, disconnect func(), err error)
}

// grouped is a system that can have several Raft groups, of which one put reaches only one.
type grouped interface {
	// ready returns an error until all groups on the node members[self] serve.
	ready(ctx context.Context, members []member, self int) error
}

// member is a node of a cluster.
type member struct {
	name   string
	client string // host:port
	peer   string // host:port
}

// cluster is a running system: three processes on loopback.
type cluster struct {
	system
	members   []member
	processes []*process
}

const (
	readyTimeout = time.Minute
	retryPause   = 50 * time.Millisecond
	askTimeout   = time.Second
)

// startCluster starts three nodes with data and logs in dir, and returns when each has answered a put.
func startCluster(ctx context.Context, s system, dir string) (_ *cluster, err error) {
	c := &cluster{system: s}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("start %s: %w", s.name(), err), c.alive())
			c.stop()
		}
	}()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	addresses, err := freeAddresses(2 * nodes)
	if err != nil {
		return nil, err
	}
	for i := range nodes {
		c.members = append(c.members, member{fmt.Sprintf("n%d", i+1), addresses[2*i], addresses[2*i+1]})
	}
	for i, m := range c.members {
		base := filepath.Join(dir, m.name)
		p, err := start(s.command(c.members, i, base), base+".log")
		if err != nil {
			return nil, err
		}
		c.processes = append(c.processes, p)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, readyTimeout, fmt.Errorf("not ready after %s", readyTimeout))
	defer cancel()
	for i := range c.members {
		if err := c.answers(ctx, i); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// answers waits until a node answers a put.
func (c *cluster) answers(ctx context.Context, node int) error {
	return c.until(ctx, func(ctx context.Context) error {
		if groups, has := c.system.(grouped); has {
			if err := groups.ready(ctx, c.members, node); err != nil {
				return err
			}
		}
		puts, disconnect, err := c.connect(ctx, []string{c.members[node].client}, 1, 1)
		if err != nil {
			return err
		}
		defer disconnect()
		return puts[0](ctx, "ready", "1")
	})
}

// leader waits until there is a leader and returns its index.
func (c *cluster) leader(ctx context.Context) (leader int, err error) {
	err = c.until(ctx, func(ctx context.Context) error {
		var problems []error
		for i, m := range c.members {
			leads, err := c.leads(ctx, m.client)
			if err == nil && leads {
				leader = i
				return nil
			}
			problems = append(problems, err)
		}
		return errors.Join(append(problems, errors.New("no leader"))...)
	})
	return leader, err
}

// until retries until the function succeeds, a process exits or ctx ends.
func (c *cluster) until(ctx context.Context, try func(ctx context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, askTimeout)
		err := try(attempt)
		cancel()
		if err == nil {
			return nil
		}
		if gone := c.alive(); gone != nil {
			return gone
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-time.After(retryPause):
		}
	}
}

// alive returns an error if a process has exited.
func (c *cluster) alive() error {
	for _, p := range c.processes {
		if err := p.alive(); err != nil {
			return err
		}
	}
	return nil
}

// stop kills all processes.
func (c *cluster) stop() {
	for _, p := range c.processes {
		p.kill()
	}
}

// freeAddresses returns different loopback addresses that are free.
func freeAddresses(n int) ([]string, error) {
	var addresses []string
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer func() { _ = l.Close() }() // kept open until all are found, so that they differ
		addresses = append(addresses, l.Addr().String())
	}
	return addresses, nil
}
