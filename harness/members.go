package harness

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/answers"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/membership"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// members adapts a system's interface for membership changes to the nemesis.
type members struct {
	system  systems.Membership
	cluster clusters.Cluster
	d       *deployment
}

// members returns nil if the system cannot change its members.
func (d *deployment) members() membership.System {
	if d.can.Membership == nil {
		return nil
	}
	return members{d.can.Membership, d.cluster, d}
}

// addMembership adds the faults that use an interface of the system to what the agents support.
func (d *deployment) addMembership(survey schedule.Survey) {
	ability := agent.Ability{Name: schedule.Membership, How: "the system's own interface"}
	if d.members() == nil {
		ability.How, ability.Why = "", d.system.Name()+" has no interface for membership changes"
	}
	joint := ability
	joint.Name = schedule.JointMembership
	if d.can.SingleChanges {
		joint.How, joint.Why = "", d.system.Name()+" changes one member at a time"
	}
	demotion := ability
	demotion.Name = schedule.Demotion
	if d.can.SingleChanges && !d.can.Demotes {
		demotion.How, demotion.Why = "", d.system.Name()+" cannot demote a voter"
	}
	maintenance := ability
	maintenance.Name, maintenance.How, maintenance.Why = schedule.Maintenance, "the system's own interface", ""
	if d.can.Maintain == nil {
		maintenance.How, maintenance.Why = "", d.system.Name()+" has no interface for maintenance"
	}
	failpoints := ability
	failpoints.Name, failpoints.How, failpoints.Why = schedule.Failpoints, "the system's own interface", ""
	if d.can.Failpoints == nil {
		failpoints.How, failpoints.Why = "", d.system.Name()+" has no failpoints here"
	}
	upgrades := agent.Ability{Name: schedule.Upgrades, How: "another program"}
	addresses := agent.Ability{Name: schedule.NewAddresses, How: "host names"}
	if !d.can.PeersByName {
		addresses.How, addresses.Why = "", d.system.Name()+" does not find its peers by name (peers-by-name)"
	} else if clusters.HostName(d.cluster, d.cluster.Nodes()[0]) == "" {
		addresses.How, addresses.Why = "", "addresses cannot change here: use --cluster netns, docker or kubernetes"
	}
	for node := range survey {
		survey[node] = append(survey[node], ability, joint, demotion, maintenance, failpoints, upgrades, addresses)
	}
}

// maintain returns the system's maintenance function; nil if it has none.
func (d *deployment) maintain() func(ctx context.Context, node string) error {
	if d.can.Maintain == nil {
		return nil
	}
	return func(ctx context.Context, node string) error { return d.can.Maintain(ctx, d.cluster, node) }
}

// failpoints returns where a node's failpoints can be set; nil if the system has none.
func (d *deployment) failpoints() func(node string) string {
	if d.can.Failpoints == nil {
		return nil
	}
	return func(node string) string { return d.can.Failpoints(d.cluster, node) }
}

func (m members) List(ctx context.Context, node string) ([]clusters.Member, error) {
	return m.system.Members(ctx, m.cluster, node)
}

func (m members) Change(ctx context.Context, changes ...clusters.MemberChange) error {
	began := time.Now()
	watched, unanswered := answers.WatchMissing(ctx)
	err := m.system.Change(watched, m.cluster, changes...)
	if m.d.requested.note(changes, err, unanswered() || time.Since(began) > slowChange); err == nil {
		m.d.demandChange(ctx, changes)
	}
	return err
}

func (m members) Transfer(ctx context.Context, to string) error {
	return m.system.Transfer(ctx, m.cluster, to)
}

func (m members) Joining(node, through string) clusters.Process {
	if m.d.releases != nil {
		return m.d.releases.joining(node, through)
	}
	return m.d.prepare(m.system.Joining(m.cluster, node, through))
}
