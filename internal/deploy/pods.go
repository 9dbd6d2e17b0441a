package deploy

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/docker"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
)

// KubePrivileges are the values of Plan.KubePrivileges, in the order of [kubernetes.Privileges].
var KubePrivileges = []string{"restricted", "network", "privileged"}

// makePods creates a Kubernetes cluster, whose pods are privileged only for disk faults.
func (d *Deployment) makePods(ctx context.Context, need Needs) (clusters.Cluster, error) {
	plan := &d.plan
	options := kubernetes.Options{
		Client: kubectl.Client{Context: plan.KubeContext, Namespace: plan.KubeNamespace},
		Run:    d.record.ID, Nodes: len(plan.Nodes), Ports: d.System.Ports(), Image: plan.Image,
		SystemImage: d.Can.Image, StorageClass: plan.KubeStorageClass, Privileges: kubernetes.Network,
		AgentArgs: d.agentArgs, Say: d.progress.Say, Links: !d.Can.OneAddress,
		Lifetime: plan.End + plan.Hold + time.Hour +
			time.Duration(len(plan.Nodes)+1)*(plan.ReadyLimit+plan.RecoveryLimit),
		Agent: func(ctx context.Context, platform clusters.Platform) (string, error) {
			argv, err := d.staticAgent(ctx, platform)
			return argv[0], err
		},
	}
	if plan.Spec != nil && path.IsAbs(plan.Spec.Data) {
		options.FixedData = plan.Spec.Data
	}
	if need.Disks {
		options.Privileges = kubernetes.Privileged
	}
	if most := slices.Index(KubePrivileges, plan.KubePrivileges); most >= 0 {
		options.Privileges = min(options.Privileges, kubernetes.Privileges(most))
	}
	if d.Can.Image != "" {
		var err error
		if options.Config, err = d.inspectImage(ctx); err != nil {
			return nil, err
		}
	}
	return kubernetes.New(ctx, options)
}

// inspectImage asks the Docker engine how the system's image starts its program, because Kubernetes does not tell.
func (d *Deployment) inspectImage(ctx context.Context) (clusters.Image, error) {
	image, unknown := docker.Inspect(ctx, d.Can.Image)
	switch {
	case unknown == nil:
		d.progress.Say("the entry point, user and directory of %s are those of its copy in Docker", d.Can.Image)
	case d.plan.Spec == nil || len(d.plan.Spec.Start) == 0:
		return image, fmt.Errorf("add start to the system file, or pull %s into Docker, because Kubernetes does not "+
			"tell the entry point of an image (%w)", d.Can.Image, unknown)
	default:
		d.progress.Say("Docker has no copy of %s, so its user and its working directory are not used", d.Can.Image)
	}
	return image, nil
}
