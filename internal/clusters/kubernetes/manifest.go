package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// Privileges are what a pod may do.
type Privileges int

// The privileges, each of which includes the ones before.
const (
	Restricted Privileges = iota // signals, clocks, limits and link proxies
	Network                      // the packet filter of the pod, as root
	Privileged                   // FUSE, for disk faults
)

func (p Privileges) String() string {
	return [...]string{"restricted pods", "pods with NET_ADMIN", "privileged pods"}[p]
}

const (
	kinds         = "jobs,pods"   // volumes belong to their pods
	labelJob      = "capsize.job" // of a Job and its pod
	nodeContainer = "node"
	volumeSize    = "4Gi" // of a volume from a storage class

	// The volume of a pod has these, besides the agent.
	nodeDir   = kubectl.Dir + "/node" // the host's directory, with programs, logs and data
	agentLink = ".agent"              // in nodeDir
	hostsFile = "hosts"               // mounted at /etc/hosts, because only root can write the kubelet's own

	lease   = time.Minute      // for which a pod waits for the agent, or for a stream
	keepJob = 10 * time.Second // after its pod has ended, so that the checker can read why
)

// The loader runs prepareScript in the volume when it has received its file, and then one of the other two. The
// image's user, who may not be the agent's, creates the data in nodeDir.
const (
	prepareScript = "set -e; mkdir -m 777 " + nodeDir + "; cat /etc/hosts > " + hostsFile
	linkScript    = "ln " + kubectl.Checker + " " + nodeDir + "/" + agentLink
	unpackScript  = "tar -xzpf " + kubectl.Checker + " -C " + nodeDir + "; ln -f " + nodeDir + "/" + agentLink + " " +
		kubectl.Checker
)

// nodeSize is for namespaces with a quota.
var nodeSize = kubectl.Size{
	Requests: map[string]string{"cpu": "100m", "memory": "128Mi"},
	Limits:   map[string]string{"cpu": "1", "memory": "1Gi"},
}

// negotiate lowers the privileges until the namespace admits a pod, and learns what else it demands.
func (c *Cluster) negotiate(ctx context.Context) error {
	name := "capsize-" + c.options.Run
	trial := func() kubectl.Object { return c.template(&pod{node: "n1", job: name}) }
	var refusal error
	for wanted := c.options.Privileges; ; c.options.Privileges-- {
		var err error
		c.policy, err = c.options.Client.Negotiate(ctx, name, nodeSize, trial)
		switch {
		case err == nil && refusal != nil:
			c.options.Say("using %s, because the namespace refuses %s: %.220v", c.options.Privileges, wanted, refusal)
			return nil
		case err == nil:
			return nil
		case c.options.Privileges == Restricted || ctx.Err() != nil:
			return fmt.Errorf("create a pod: %w", err)
		}
		refusal = cmp.Or(refusal, err)
	}
}

// job returns the Job of a pod. It never starts a second pod, which would be a node that lost its data unnoticed.
func (c *Cluster) job(p *pod) kubectl.Object {
	metadata := kubectl.Metadata(p.job, c.options.Run)
	metadata["labels"] = c.labels(p)
	return kubectl.Object{
		"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata,
		"spec": kubectl.Object{
			"backoffLimit": 0, "ttlSecondsAfterFinished": int(keepJob.Seconds()),
			"activeDeadlineSeconds": int(c.options.Lifetime.Seconds()), "template": c.template(p),
		},
	}
}

func (c *Cluster) labels(p *pod) kubectl.Object {
	labels := kubectl.Labels(c.options.Run)
	labels[labelJob] = p.job
	return labels
}

func (c *Cluster) template(p *pod) kubectl.Object {
	script := linkScript
	if p.isCopy {
		script = unpackScript
	}
	loader := kubectl.Loader(c.options.Image, lease, prepareScript, script)
	node := kubectl.Container(nodeContainer, cmp.Or(c.options.SystemImage, c.options.Image),
		c.agent("idle", lease.String())...)
	loader["securityContext"] = c.securityContext()
	node["securityContext"] = c.securityContext()
	volume := c.volume(p)
	node["volumeMounts"] = append(node["volumeMounts"].([]kubectl.Object),
		kubectl.Object{"name": volume["name"], "subPath": hostsFile, "mountPath": "/etc/hosts"})
	if c.options.FixedData != "" {
		node["volumeMounts"] = append(node["volumeMounts"].([]kubectl.Object), kubectl.Object{
			"name": volume["name"], "subPath": path.Join(path.Base(nodeDir), declared.FixedData),
			"mountPath": c.options.FixedData,
		})
	}
	template := kubectl.Template(c.labels(p), kubectl.Object{
		"hostname": p.node, "restartPolicy": "Never", "terminationGracePeriodSeconds": 1,
		"nodeSelector": kubectl.Object{"kubernetes.io/os": "linux"}, "automountServiceAccountToken": false,
		"enableServiceLinks": false, // a service called etcd would set variables that etcd reads
		"securityContext":    kubectl.Object{"fsGroup": kubectl.User},
		"initContainers":     []kubectl.Object{loader}, "containers": []kubectl.Object{node},
		"volumes": []kubectl.Object{volume},
	})
	annotations := template["metadata"].(kubectl.Object)["annotations"].(kubectl.Object)
	annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] = "false"
	c.policy.Apply(template, nodeSize)
	return template
}

// agent returns a command line of the agent's program in a pod.
func (c *Cluster) agent(args ...string) []string {
	return slices.Concat([]string{kubectl.Checker}, c.options.AgentArgs, args)
}

func (c *Cluster) securityContext() kubectl.Object {
	root := kubectl.Object{"runAsUser": 0, "runAsGroup": 0}
	switch c.options.Privileges {
	case Privileged:
		root["privileged"] = true
		return root
	case Network: // the agent traces processes of the image's user for clock faults
		root["capabilities"] = kubectl.Object{"add": []string{"NET_ADMIN", "NET_RAW", "SYS_PTRACE"}}
		return root
	}
	// Kubernetes takes only numbers, and a restricted pod must not run as root.
	restricted := kubectl.Restricted()
	user, group, _ := strings.Cut(c.options.Config.User, ":")
	for key, text := range map[string]string{"runAsUser": user, "runAsGroup": group} {
		if id, err := strconv.ParseUint(text, 10, 31); err == nil && id != 0 {
			restricted[key] = id
		}
	}
	return restricted
}

// volume returns the volume of a pod. Kubernetes creates the claim of an ephemeral volume, and removes it with the pod.
func (c *Cluster) volume(p *pod) kubectl.Object {
	volume := kubectl.Volume()
	if c.options.StorageClass == "" {
		return volume
	}
	return kubectl.Object{"name": volume["name"], "ephemeral": kubectl.Object{"volumeClaimTemplate": kubectl.Object{
		"metadata": kubectl.Object{"labels": c.labels(p)},
		"spec": kubectl.Object{
			"storageClassName": c.options.StorageClass, "accessModes": []string{"ReadWriteOnce"},
			"resources": kubectl.Object{"requests": kubectl.Object{"storage": volumeSize}},
		},
	}}}
}
