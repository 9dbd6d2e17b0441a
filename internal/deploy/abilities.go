package deploy

import (
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// memberSystem adapts a system's interface for membership changes to the nemesis.
type memberSystem struct {
	*members.Check
	d *Deployment
}

// members returns nil if the system cannot change its members.
func (d *Deployment) members() membership.System {
	if d.Can.Membership == nil {
		return nil
	}
	return memberSystem{d.Phases.Members, d}
}

func (m memberSystem) Joining(node, through string) clusters.Process {
	if m.d.releases != nil {
		return m.d.releases.joining(node, through)
	}
	return m.d.prepare(m.d.Can.Membership.Joining(m.d.Cluster, node, through))
}

// addMembership adds the faults that use an interface of the system to what the agents support.
func (d *Deployment) addMembership(survey schedule.Survey) {
	own := append(phases.Abilities(d.System.Name(), &d.Can),
		phases.SystemAbility(schedule.Failpoints, d.Can.Failpoints != nil, d.System.Name()+" has no failpoints here"),
		faultspec.Ability{Name: schedule.Upgrades, How: "another program"})
	for node := range survey {
		survey[node] = slices.Concat(survey[node], own)
	}
	if clusters.HostName(d.Cluster, d.Cluster.Nodes()[0]) == "" {
		const why = "addresses cannot change here: use --cluster netns, docker or kubernetes"
		maps.Copy(survey, survey.Without(schedule.NewAddresses, why))
	}
	if d.Cluster.Kind() != "netns" {
		maps.Copy(survey, survey.Without(faultspec.HiddenNames, "host names cannot fail here: use --cluster netns"))
	}
}

// failpoints returns where a node's failpoints can be set; nil if the system has none.
func (d *Deployment) failpoints() func(node string) string {
	if d.Can.Failpoints == nil {
		return nil
	}
	return func(node string) string { return d.Can.Failpoints(d.Cluster, node) }
}

// Intolerances returns why the nodes cannot be prepared for some faults, by the ability that these need.
func (d *Deployment) Intolerances() map[string]string {
	reasons := make(map[string]string)
	maps.Copy(reasons, d.plan.Limits.Lacks)
	if d.plan.Limits.CreatesData || d.System.Process(d.Cluster, d.Cluster.Nodes()[0]).MakesData {
		reasons[agent.Disks] = "the node creates its data directory, which must exist to be covered (let it accept an " +
			"empty one, and tell a first start by {{.Restart}})"
	}
	return reasons
}

const needsCgroups = "it needs cgroups, which the supervisor of virtual time does not have: use checker run"

// UnsupervisedAbilities has what a local cluster lacks under a supervisor, each with the reason.
var UnsupervisedAbilities = map[string]string{
	faultspec.LimitMemory:    needsCgroups,
	faultspec.LimitProcesses: needsCgroups,
	faultspec.LimitIO:        needsCgroups,
	faultspec.Freezing:       needsCgroups,
	faultspec.LimitCPU:       "computation takes no time under the supervisor of virtual time: use checker run",
	faultspec.HostClock:      "all nodes share one machine under the supervisor of virtual time: use the fault clock",
	schedule.Upgrades:        "the supervisor of virtual time runs only one release: use checker run",
	schedule.NewAddresses:    "addresses cannot change under the supervisor of virtual time: use checker run",
	faultspec.HiddenNames:    "nodes have no host names under the supervisor of virtual time: use checker run",
}
