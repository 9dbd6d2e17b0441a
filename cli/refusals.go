package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// This file refuses the flags that a command would ignore. A configuration file or a variable may still set their keys,
// because other commands read them too.

// refuse returns a usage error if the command line has one of some flags. when completes the words "has no effect".
func refuse(cmd *cobra.Command, when string, names ...string) error {
	at := slices.IndexFunc(names, cmd.Flags().Changed)
	if at < 0 {
		return nil
	}
	return &harness.UsageError{Reason: fmt.Sprintf("--%s has no effect %s: omit it", names[at], when)}
}

// refuseAlways hides the flags of the keys that have no effect on a command, and lets it refuse them.
func refuseAlways(cmd *cobra.Command, keys ...*plankey.Key) {
	hideFlags(cmd, keys...)
	cmd.PreRunE = func(*cobra.Command, []string) error { return refuse(cmd, "on this command", plankey.Names(keys...)...) }
}

// refuseInVirtualTime refuses the flags that only real processes have, if a plan runs in virtual time. Under the
// supervisor, these are only the flags of the cluster.
func refuseInVirtualTime(cmd *cobra.Command, plan *harness.Plan) error {
	if plan.Cluster != plans.Virtual {
		return nil
	}
	// The phases of every run have a preload and probes, although a search in virtual time does not choose them.
	used := plankey.Names(plankey.Cluster, plankey.Preload, plankey.ProbeEachNode)
	if hasWorkers(cmd) {
		used = append(used, clusterKeys...)
	}
	isSupervised := harness.NeedsSupervisor(plan)
	unused := lists.Filter(plankey.Lacking(plankey.InProgram), func(key *plankey.Key) bool {
		return !slices.Contains(used, key.Name) && (key.Group == plankey.ClusterGroup || !isSupervised)
	})
	return refuse(cmd, "in virtual time", plankey.Names(unused...)...)
}

// clustersOfKeys has the kinds of real cluster that use a key, if not all of them do. The key hosts is missing, because
// a plan that has it is valid only with ssh.
var clustersOfKeys = map[*plankey.Key][]string{
	plankey.BasePort:         {"local", "netns"},
	plankey.ProbePort:        {"netns", "docker", "ssh", "kubernetes"},
	plankey.Image:            {"docker", "kubernetes"},
	plankey.SSHKey:           {"ssh"},
	plankey.SSHKnownHosts:    {"ssh"},
	plankey.SSHConfig:        {"ssh"},
	plankey.KubeContext:      {"kubernetes"},
	plankey.KubeNamespace:    {"kubernetes"},
	plankey.KubePrivileges:   {"kubernetes"},
	plankey.KubeStorageClass: {"kubernetes"},
}

// refuseForOtherClusters refuses the flags that none of some kinds of real cluster uses.
func refuseForOtherClusters(cmd *cobra.Command, clusters ...string) error {
	if cmd.Annotations[takesAnyCluster] != "" || slices.Contains(clusters, plans.Virtual) {
		return nil
	}
	for _, key := range plankey.In(plankey.ClusterGroup) {
		users, isRestricted := clustersOfKeys[key]
		isUsed := slices.ContainsFunc(clusters, func(cluster string) bool { return slices.Contains(users, cluster) })
		placesWorkers := hasWorkers(cmd) && slices.Contains(clusterKeys, key.Name)
		if isRestricted && !isUsed && !placesWorkers && cmd.Flags().Changed(key.Name) {
			return &harness.UsageError{Reason: fmt.Sprintf("--%s has no effect on the cluster %s: omit it, or use --cluster %s",
				key.Name, clusters[0], strings.Join(users, " or "))}
		}
	}
	return nil
}

// takesAnyCluster annotates a command that uses the flags of a cluster although its plan has another one.
const takesAnyCluster = "takes-any-cluster"

// selectingFlags are the flags that choose what is tested or checked. Any other flag may be empty, so that a script can
// pass an optional one, such as --notify or --node-args.
var selectingFlags = []string{
	"config", "mapping", "only", plankey.System.Name, plankey.SystemFile.Name, plankey.SystemVersion.Name,
	plankey.NodeBinary.Name, plankey.UpgradeTo.Name, plankey.Workload.Name, plankey.Consistency.Name,
	plankey.Nemesis.Name, plankey.Schedule.Name, plankey.LogPattern.Name,
}

// refuseEmptyFlags refuses a selecting flag with an empty value, which usually comes from a variable that a CI job has
// not set. The command would ignore such a flag, and test something else than the job has asked for.
func refuseEmptyFlags(cmd *cobra.Command) error {
	for _, name := range lists.Filter(selectingFlags, cmd.Flags().Changed) {
		if strings.Trim(flagText(cmd.Flag(name)), `", `) != "" {
			continue
		}
		remedy := "give it one, or omit the flag"
		if name == plankey.Nemesis.Name {
			remedy = "name the faults, or write --nemesis none"
		} else if removesValue(cmd, name) {
			continue
		}
		return &harness.UsageError{
			Reason: fmt.Sprintf("--%s has an empty value, perhaps from a variable that is not set: %s", name, remedy),
		}
	}
	return nil
}

// removesValue reports whether a variable or the configuration file gives a key a value, which an empty flag then
// removes. A saved plan always counts, so that one command line suits all of them.
func removesValue(cmd *cobra.Command, name string) bool {
	if cmd.Flag("config") == nil || plankey.Named(name) == nil {
		return false
	}
	file, values, err := readConfig(cmd.Flags())
	items, _ := parseList(values[name]) // Only a value that is neither a text nor a list gives an error.
	_, isSaved := rundir.ProvenanceOf(file)
	// The command reports a file that cannot be read.
	return err != nil || len(items) > 0 || os.Getenv(variableOf(name)) != "" || isSaved
}
