package phases

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func (p *prober) demotes() bool {
	isOrdinary := p.neverLeading() == 0 && !p.Traits.IsSelfManaged() && !p.Traits.FlexibleQuorums
	return p.may(faultspec.ProbeDemote) && p.canDemote() && p.Groups.Count <= 1 && isOrdinary
}

// allVote reports whether every node is a voter. Otherwise it is unknown which nodes are a quorum.
func (p *prober) allVote(ctx context.Context) bool {
	if p.Can.Membership == nil {
		return true
	}
	if changed, _ := p.requested.summary(); len(changed) == 0 && !p.MembersMayDiffer {
		return true
	}
	return p.awaitLists(ctx, func(list []clusters.Member) bool {
		return len(list) == len(p.Nodes) && !slices.ContainsFunc(list, func(m clusters.Member) bool { return !m.Voter })
	})
}

// awaitLists reports whether all nodes that are present soon list members that are as wanted, and not joint.
func (p *prober) awaitLists(ctx context.Context, isWanted func([]clusters.Member) bool) bool {
	ctx, cancel := p.Clock.WithTimeout(ctx, p.patience())
	defer cancel()
	for _, node := range p.present() {
		for {
			list, err := p.Members().List(ctx, node)
			if err == nil && isWanted(list) && !isJoint(list) {
				break
			}
			if !clock.Sleep(ctx, p.Clock, probePause) {
				return false
			}
		}
	}
	return true
}

// changeVote demotes or promotes a node, and reports whether all nodes that are present know the result. A system may
// keep refusing a change in a way that its adapter takes for temporary, for example to keep three voters. So a result
// is demanded only for the promotion of a node that is present, which restores the cluster as it was.
func (p *prober) changeVote(ctx context.Context, op clusters.MemberOp, node string) bool {
	change := func(ctx context.Context) error {
		return p.Members().Change(ctx, clusters.MemberChange{Op: op, Node: node})
	}
	if op == clusters.DemoteMember {
		Observed(p.History, evidence.Request(evidence.DemotionRequested, node))
	}
	var err error
	if op == clusters.PromoteMember && len(p.absent) == 0 {
		ended := p.demand(ctx, histories.ChangeEnds, node, "it was demoted, and all nodes were up", func() error {
			err = p.request(ctx, p.patience(), change)
			return onlyUnfinished(err)
		})
		if !ended {
			return false
		}
	} else {
		err = p.request(ctx, p.probeLimit(), change)
	}
	if err == nil && p.requested.states(node) == nil {
		err = fmt.Errorf("a request to change %s may still take effect", node)
	}
	if !p.continues(ctx, err) {
		return false
	}
	known := p.awaitLists(ctx, func(list []clusters.Member) bool {
		return slices.ContainsFunc(list, func(m clusters.Member) bool {
			return m.Node == node && m.Voter == (op == clusters.PromoteMember)
		})
	})
	if !known {
		err = fmt.Errorf("not every node lists the change of %s", node)
	}
	return p.continues(ctx, err)
}

// probeFewVoters demotes one node after the other until a single voter is left, and then promotes them. Quorums of one
// and two take other paths through a system than those of a usual cluster.
func (p *prober) probeFewVoters(ctx context.Context) bool {
	if !p.demotes() {
		return true
	}
	p.calibrate(ctx)
	var learners []string
	for len(learners) < len(p.Nodes)-1 {
		voters := schedule.Without(p.Nodes, learners)
		if len(voters) <= 3 { // a demoted leader can leave the other one of two voters without a quorum for ever
			voters = schedule.Without(voters, []string{p.leader(ctx)})
		}
		node := pick(p.random, voters)
		if !p.changeVote(ctx, clusters.DemoteMember, node) {
			return false
		}
		if len(learners) == 0 { // a learner need not serve reads, but one that does must not stop
			p.allRead = p.allRead && p.demandAny(ctx, []string{node}, 0, p.readReadyKey) == nil
		}
		learners = append(learners, node)
		if !p.demandWithVoters(ctx, node, len(p.Nodes)-len(learners)) {
			return false
		}
	}
	for i, node := range learners {
		if !p.changeVote(ctx, clusters.PromoteMember, node) || !p.demandWithVoters(ctx, node, i+2) {
			return false
		}
	}
	return true
}

// demandWithVoters demands a write after the vote of a node was changed, and that the node gets it.
func (p *prober) demandWithVoters(ctx context.Context, node string, voters int) bool {
	story := fmt.Sprintf("after a change of %s, %d of the %d nodes voted", node, voters, len(p.Nodes))
	return p.demandService(ctx, histories.WriteChanged, node, story) && p.demandIdleCatchUp(ctx, story, node)
}
