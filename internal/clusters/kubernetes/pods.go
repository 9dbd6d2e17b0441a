package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	hosts "github.com/capsize-raft/capsize/internal/clusters/ssh"
)

const (
	startTimeout = 5 * time.Minute // a cluster may have to add a machine and pull images
	reportEvery  = 20 * time.Second
	pollEvery    = 300 * time.Millisecond
)

// pod is the pod of a node. It does not change after it has started.
type pod struct {
	node, job string
	isCopy    bool   // of an earlier pod: it receives an archive of the volume instead of the agent
	seen      bool   // the cluster has reported it
	name      string // empty until its loader runs
	platform  clusters.Platform
	agent     string // the local file that it has received
	address   netip.Addr
	stream    io.ReadWriteCloser // nil until it has started
}

func (c *Cluster) newPod(node string) *pod {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.jobs++
	return &pod{node: node, job: fmt.Sprintf("capsize-%s-%s-%d", c.options.Run, node, c.jobs)}
}

func (p *pod) selector() string { return labelJob + "=" + p.job }

func (p *pod) machine() hosts.Machine {
	open := func(context.Context) (io.ReadWriteCloser, error) { return p.stream, nil }
	return hosts.Machine{
		Node: p.node, Address: p.name, Bound: p.address, Stream: &hosts.Stream{Open: open, Platform: p.platform},
	}
}

func (p *pod) disconnect() {
	if p.stream != nil {
		_ = p.stream.Close() // it cannot fail
	}
}

// start creates pods, copies a local file into each, and returns when all have a stream. Each gets its stream as soon
// as it runs, so that it does not expire while it waits for the others.
func (c *Cluster) start(
	ctx context.Context, pods []*pod, fileFor func(context.Context, *pod, clusters.Platform) (string, error),
) error {
	if err := c.options.Client.Create(ctx, lists.Map(pods, c.job)...); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	load := func(p *pod) {
		file := func(platform clusters.Platform) (string, error) { return fileFor(ctx, p, platform) }
		group.Go(func() error { return c.options.Client.Load(ctx, p.name, file) })
	}
	group.Go(func() error { return c.watch(ctx, pods, load) })
	err := group.Wait()
	if err != nil {
		for _, p := range pods {
			p.disconnect()
		}
	}
	return err
}

func (c *Cluster) watch(ctx context.Context, pods []*pod, load func(*pod)) error {
	began := time.Now()
	reported := began
	for {
		found, err := c.options.Client.Pods(ctx, kubectl.Selector(c.options.Run))
		if err != nil {
			return err
		}
		var waiting string
		for _, p := range pods {
			state, err := c.advance(p, found, load)
			if err != nil {
				return fmt.Errorf("start %s: %w", p.node, err)
			}
			if p.stream == nil {
				waiting = fmt.Sprintf("the pod of %s is %s", p.node, state)
			}
		}
		switch {
		case waiting == "":
			return nil
		case time.Since(began) > startTimeout:
			return fmt.Errorf("%s after %s", waiting, startTimeout)
		case time.Since(reported) > reportEvery:
			reported = time.Now()
			c.options.Say("%s", waiting)
		}
		if !wait.Sleep(ctx, pollEvery) {
			return context.Cause(ctx)
		}
	}
}

// advance takes the next step for a pod, by what the cluster reports, and returns its state.
func (c *Cluster) advance(p *pod, found []kubectl.Pod, load func(*pod)) (state string, err error) {
	at := slices.IndexFunc(found, func(f kubectl.Pod) bool { return f.Metadata.Labels[labelJob] == p.job })
	switch {
	case at < 0 && p.seen:
		return "", errors.New("its pod was deleted")
	case at < 0:
		return "not created yet (see kubectl describe job " + p.job + ")", nil
	}
	now := found[at]
	p.seen = true
	switch {
	case now.Err() != nil:
		return "", now.Err()
	case p.name == "" && now.Runs(kubectl.LoaderName):
		p.name = now.Metadata.Name
		load(p)
	case p.stream == nil && now.Runs(nodeContainer) && now.Status.PodIP != "":
		if p.address, err = netip.ParseAddr(now.Status.PodIP); err == nil {
			p.stream, err = c.options.Client.Exec(p.name, nodeContainer, c.agent("host")...)
		}
	}
	return now.State(), err
}
