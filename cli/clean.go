package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/clusters/docker"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/clusters/ssh"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
)

func newClean() *cobra.Command {
	var force bool
	var maxSize string
	cmd := &cobra.Command{
		Use:   "clean",
		Short: "Remove the remains of killed runs",
		Long: `Remove what runs left behind if their checker was killed:

  on this machine    data of nodes, network namespaces, temporary directories
  in Docker          containers and networks
  in Kubernetes      Jobs and pods, with --cluster kubernetes
  with --hosts       directories of runs in /var/lib/capsize on these hosts

Processes, mounts and cgroups of these runs are removed too. Results, active
runs, and data that --keep-data kept remain.

With --max-size it also limits the size of all results. First the oldest valid
runs lose everything but their reports. Then runs are deleted, valid ones first.
A run with a file called "keep" in its directory remains complete.`,
		Args: cobra.NoArgs, Annotations: map[string]string{takesAnyCluster: "true"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("hosts") && !cmd.Flags().Changed("cluster") {
				if err := cmd.Flags().Set("cluster", "ssh"); err != nil {
					return err
				}
			}
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			if plan.Cluster != "ssh" {
				ofHosts := plankey.Names(plankey.SSHKey, plankey.SSHKnownHosts, plankey.SSHConfig)
				if err := refuse(cmd, "without --hosts", ofHosts...); err != nil {
					return err
				}
			}
			if maxSize == "" {
				return clean(cmd, plan, force)
			}
			var size harness.Bytes
			if err := size.UnmarshalText([]byte(maxSize)); err != nil {
				return harness.InvalidValue("--max-size", maxSize, wanted(size))
			}
			_, err = limitSize(plan.Runs, size, cmd.OutOrStdout())
			return errors.Join(clean(cmd, plan, force), err)
		},
	}
	addPlanFlags(cmd)
	refuseAlways(cmd, plankey.Except(plankey.Runs, plankey.Cluster, plankey.Hosts, plankey.SSHKey, plankey.SSHKnownHosts,
		plankey.SSHConfig, plankey.KubeContext, plankey.KubeNamespace)...)
	cmd.Flags().BoolVar(&force, "force", false, "also remove active runs, and data that --keep-data kept on --hosts")
	cmd.Flags().StringVar(&maxSize, "max-size", "", "maximum size of all results, such as 2GiB")
	return cmd
}

// clean continues after errors, and returns all of them.
func clean(cmd *cobra.Command, plan harness.Plan, force bool) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	nothing := true
	var problems []error
	note := func(removed []string, err error) {
		for _, name := range removed {
			fmt.Fprintln(out, "removed", name)
		}
		nothing, problems = nothing && len(removed) == 0, append(problems, err)
	}
	note(cleanRuns(ctx, plan.Runs, force)) // first, since it waits for agents, which need their network
	note(cleanLocal(force))
	note(cleanTemporary())
	note(cleanScratch())

	containers, err := cleanDocker(ctx, docker.CleanOptions{Force: force})
	asked := plan.Cluster == "docker" || os.Getenv("DOCKER_HOST") != "" || os.Getenv("DOCKER_CONTEXT") != ""
	if errors.Is(err, docker.ErrNoEngine) && !asked {
		why := "no Docker engine is running"
		if errors.Is(err, fs.ErrPermission) {
			why = "this user has no access to the Docker engine"
		}
		fmt.Fprintln(cmd.ErrOrStderr(), why+", so containers were skipped")
		err = nil
	}
	note(containers, err)

	if plan.Cluster == "kubernetes" || cmd.Flags().Changed("kube-context") || cmd.Flags().Changed("kube-namespace") {
		note(cleanKubernetes(ctx, kubectl.Client{Context: plan.KubeContext, Namespace: plan.KubeNamespace}, force))
	}
	if plan.Cluster == "ssh" {
		hosts, err := cleanHosts(ctx, ssh.CleanOptions{
			Hosts: plan.Hosts, Key: plan.SSHKey, KnownHosts: plan.SSHKnownHosts, Config: plan.SSHConfig, Force: force,
		})
		note(hosts.Removed, err)
		for _, dir := range hosts.Left {
			fmt.Fprintln(out, "kept", dir)
		}
	}
	err = errors.Join(problems...)
	if err == nil && nothing {
		fmt.Fprintln(out, "nothing to remove")
	}
	return err
}
