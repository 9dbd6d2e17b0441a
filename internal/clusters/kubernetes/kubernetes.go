// Package kubernetes runs a cluster in pods, one for each node. It needs only kubectl, and installs nothing in the
// cluster: files, agents and the connections of clients use one stream of kubectl exec for each pod.
//
// Each pod belongs to a Job of its own, and ends when it has no stream. Kubernetes then removes the Job, so a killed
// checker leaves nothing.
package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	hosts "github.com/capsize-raft/capsize/internal/clusters/ssh"
)

// Options configure a cluster.
type Options struct {
	Client kubectl.Client
	Run    string // the run's ID, part of all names
	Nodes  int
	Ports  []clusters.Port
	// Image has a shell, and receives the agent. The nodes run in it too, unless there is a SystemImage.
	Image       string
	SystemImage string
	Config      clusters.Image // of SystemImage, as far as it is known
	// FixedData is the absolute path at which SystemImage keeps its data, if any. The pod's volume provides it.
	FixedData string
	// StorageClass provides the volume of each pod. Empty: an emptyDir.
	StorageClass string
	// Privileges are the most that the pods ask for. They get less if the namespace refuses that.
	Privileges Privileges
	// Links makes the nodes dial each other through link proxies if the pods are restricted.
	Links bool
	// Lifetime ends pods that cannot end by themselves, such as those that never start.
	Lifetime time.Duration
	// Agent returns the local path of a static agent for a platform, and AgentArgs precede its other arguments.
	Agent     func(context.Context, clusters.Platform) (string, error)
	AgentArgs []string
	Say       func(format string, args ...any)
}

// Cluster is a cluster of pods.
type Cluster struct {
	*hosts.Cluster
	options Options // with the image and the privileges that the pods have got
	policy  kubectl.Policy

	mu   sync.Mutex
	pods map[string]*pod // by node
	jobs int             // the number of Jobs so far, which makes their names differ
}

// New starts the pods and connects to them. If it fails or ctx ends, it removes everything that it created.
func New(ctx context.Context, options Options) (*Cluster, error) {
	c := &Cluster{options: options, pods: make(map[string]*pod)}
	if err := c.negotiate(ctx); err != nil {
		return nil, fmt.Errorf("kubernetes cluster: %w", err)
	}
	for _, note := range c.policy.Describe(nodeSize) {
		c.options.Say("%s", note)
	}
	if err := c.create(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("kubernetes cluster: %w", err), c.Close(ctx))
	}
	return c, nil
}

func (c *Cluster) create(ctx context.Context) error {
	var pods []*pod
	err := kubectl.WithImage(c.options.Image, func(image string) error {
		if image != c.options.Image {
			c.options.Say("the cluster does not have the image %s, so the pods use %s", c.options.Image, image)
			if err := c.remove(ctx); err != nil {
				return err
			}
		}
		c.options.Image = image
		pods = nil
		for i := range c.options.Nodes {
			pods = append(pods, c.newPod(fmt.Sprintf("n%d", i+1)))
		}
		return c.start(ctx, pods, c.findAgent)
	})
	if err != nil {
		return err
	}
	var machines []hosts.Machine
	for _, p := range pods {
		c.pods[p.node] = p
		machines = append(machines, p.machine())
	}
	c.Cluster, err = hosts.Connect(ctx, hosts.ConnectOptions{
		Run: c.options.Run, Kind: "kubernetes", Machines: machines, Ports: c.options.Ports, Dir: nodeDir,
		Keep: true, // the files are removed with the pods
	})
	if err != nil {
		return err
	}
	return c.writeHosts(ctx)
}

// findAgent returns the agent for a pod.
func (c *Cluster) findAgent(ctx context.Context, p *pod, platform clusters.Platform) (_ string, err error) {
	p.platform = platform
	p.agent, err = c.options.Agent(ctx, platform)
	return p.agent, err
}

func (c *Cluster) pod(node string) *pod {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pods[node]
}

// Host returns a node's pod.
func (c *Cluster) Host(node string) clusters.Host {
	return host{c.Cluster.Host(node).(remoteHost), c.pod(node).agent}
}

type remoteHost interface {
	clusters.Host
	clusters.Linker
	clusters.Remote
}

// host does not copy the agent a second time, because it is large and passes through the API server.
type host struct {
	remoteHost
	agent string // the local file that the pod has
}

func (h host) Put(ctx context.Context, local, name string, mode os.FileMode) error {
	if local == h.agent && h.Link(ctx, agentLink, name) == nil {
		return nil
	}
	return h.remoteHost.Put(ctx, local, name, mode)
}

// Image implements [clusters.Imager].
func (c *Cluster) Image() clusters.Image {
	image := c.options.Config
	if c.options.Privileges == Restricted {
		image.User = "" // the agent cannot change its user
	}
	return image
}

const conditionTimeout = 10 * time.Second // an interrupted run waits for it too

// Condition returns the state of a node's pod after its agent was lost: "its pod capsize-x-n2-2-abcde was deleted".
func (c *Cluster) Condition(ctx context.Context, node string) string {
	ctx, cancel := context.WithTimeout(ctx, conditionTimeout)
	defer cancel()
	p := c.pod(node)
	found, err := c.options.Client.Pods(ctx, p.selector())
	switch {
	case err != nil:
		return fmt.Sprintf("the state of its pod %s is unknown: %v", p.name, err)
	case len(found) == 0:
		return fmt.Sprintf("its pod %s was deleted", p.name)
	case found[0].Err() != nil:
		return "its " + found[0].Err().Error()
	}
	return fmt.Sprintf("its pod %s is %s, and %s", p.name, cmp.Or(found[0].State(), "in an unknown state"),
		c.Cluster.Condition(ctx, node))
}

// Close ends the streams and removes the pods with their volumes.
func (c *Cluster) Close(ctx context.Context) (err error) {
	if c.Cluster != nil {
		err = c.Cluster.Close(ctx)
	}
	for _, p := range c.pods {
		p.disconnect()
	}
	return errors.Join(err, c.remove(ctx))
}

// remove searches by label, because an interrupted request may have created a Job without reporting it.
func (c *Cluster) remove(ctx context.Context) error {
	if err := c.options.Client.Delete(ctx, kinds, kubectl.Selector(c.options.Run)); err != nil {
		return fmt.Errorf("remove the pods of run %s: %w; they expire by themselves", c.options.Run, err)
	}
	return nil
}
