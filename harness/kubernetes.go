package harness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/clusters/docker"
	"github.com/capsize-raft/capsize/internal/deploy/kubernetes"
	"github.com/capsize-raft/capsize/internal/deploy/kubernetes/kubectl"
)

// kubePrivileges are the values of Plan.KubePrivileges, in the order of [kubernetes.Privileges].
var kubePrivileges = []string{"restricted", "network", "privileged"}

// makePods creates a Kubernetes cluster, whose pods are privileged only for disk faults.
func (d *deployment) makePods(ctx context.Context, need needs) (clusters.Cluster, error) {
	r, plan := d.run, &d.run.plan
	options := kubernetes.Options{
		Client: kubectl.Client{Context: plan.KubeContext, Namespace: plan.KubeNamespace},
		Run:    r.facts.ID, Nodes: plan.Nodes, Ports: d.system.Ports(), Image: plan.Image, SystemImage: d.can.Image,
		StorageClass: plan.KubeStorageClass, Privileges: kubernetes.Network, AgentArgs: d.agentArgs, Say: r.progress.Say,
		Links: !d.can.OneAddress,
		Lifetime: plan.pace().End() + plan.Hold + time.Hour +
			time.Duration(plan.Nodes+1)*(plan.ReadyLimit+plan.RecoveryLimit),
		Agent: func(ctx context.Context, platform clusters.Platform) (string, error) {
			argv, err := d.staticAgent(ctx, platform)
			return argv[0], err
		},
	}
	if need.disks {
		options.Privileges = kubernetes.Privileged
	}
	if most := slices.Index(kubePrivileges, plan.KubePrivileges); most >= 0 {
		options.Privileges = min(options.Privileges, kubernetes.Privileges(most))
	}
	if d.can.Image != "" {
		var err error
		if options.Config, err = d.inspectImage(ctx); err != nil {
			return nil, err
		}
	}
	return kubernetes.New(ctx, options)
}

// inspectImage asks the Docker engine how the system's image starts its program, because Kubernetes does not tell.
func (d *deployment) inspectImage(ctx context.Context) (clusters.Image, error) {
	image, unknown := docker.Inspect(ctx, d.can.Image)
	spec, err := d.run.plan.systemSpec()
	switch {
	case unknown == nil:
		d.run.progress.Say("the entry point, user and directory of %s are those of its copy in Docker", d.can.Image)
	case err != nil || len(spec.Start) == 0:
		return image, fmt.Errorf("add start to the system file, or pull %s into Docker, because Kubernetes does not "+
			"tell the entry point of an image (%w)", d.can.Image, unknown)
	default:
		d.run.progress.Say("Docker has no copy of %s, so its user and its working directory are not used", d.can.Image)
	}
	return image, nil
}
