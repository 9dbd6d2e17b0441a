// Package replicas has the faults that move the replicas or the leader of one of several Raft groups, and demands that
// each change lasts.
//
// It catches a removed replica that returns, for example because a restarted node has replayed an old configuration. It
// must not accuse a node that lists earlier members only until it has caught up. It demands nothing after a request
// without an answer, or when the system has a reason to move replicas by itself.
package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// Check performs the faults. A schedule never lets two steps change the replicas of one group at the same time.
type Check struct {
	Operator
	Members *members.Check
	// sets holds a *replicaSet for each Raft group.
	sets sync.Map
}

// Procedures returns the procedures of the faults that the system's [systems.GroupChanges] allow, by name.
func (c *Check) Procedures() map[string]schedule.Procedure {
	limit := c.StepLimit()
	procedures := make(map[string]schedule.Procedure)
	can := c.Can.GroupChanges
	if can.Members != nil {
		for name := range replicaPaths {
			procedures[name] = schedule.Procedure{Inject: c.changeReplicas, Heal: c.restoreReplicas, Limit: limit}
		}
	}
	if can.Transfer != nil && (c.Can.Membership == nil || c.Groups.Count > 1) {
		procedures["transfer"] = schedule.Procedure{Inject: c.transferGroup, Heal: keepLeaders, Limit: limit}
	}
	return procedures
}

// replicaPath plans the voters that a group has during a step, one list after the other.
type replicaPath struct {
	// voters are the voters at the end of the path so far, and free are the nodes that can still get a replica. Both
	// begin with the targets of the step.
	voters []string
	free   []string
	stages [][]string
}

// minGroupVoters is the number of voters that a group always keeps, because many systems run a single replica without
// Raft.
const minGroupVoters = 2

// replicaPaths plans each fault for a number of replicas. If the group is too small or too large for the fault, the
// path first makes room.
var replicaPaths = map[string]func(p *replicaPath, count int){
	"shrink-group": func(p *replicaPath, count int) {
		p.grow(minGroupVoters + 1 - len(p.voters))
		p.shrink(count)
	},
	"grow-group": func(p *replicaPath, count int) {
		p.shrink(count - len(p.free))
		p.grow(count)
	},
	"move-group": func(p *replicaPath, count int) {
		// Other nodes than the targets make room, because the targets must still have replicas to move.
		slices.Reverse(p.voters)
		p.shrink(count - len(p.free))
		slices.Reverse(p.voters)
		for range min(count, len(p.free), len(p.voters)) {
			p.voters = slices.Concat(p.voters[1:], p.free[:1])
			p.free = p.free[1:]
			p.stages = append(p.stages, slices.Clone(p.voters))
		}
	},
}

func (p *replicaPath) grow(count int) {
	count = min(count, len(p.free))
	if count > 0 {
		p.voters = slices.Concat(p.voters, p.free[:count])
		p.free = p.free[count:]
		p.stages = append(p.stages, slices.Clone(p.voters))
	}
}

func (p *replicaPath) shrink(count int) {
	count = min(count, len(p.voters)-minGroupVoters)
	if count > 0 {
		p.free = slices.Concat(p.free, p.voters[:count])
		p.voters = p.voters[count:]
		p.stages = append(p.stages, slices.Clone(p.voters))
	}
}

var errNoGroup = errors.New("the step has no Raft group: no status names one, or its target is busiest")

func (c *Check) changeReplicas(ctx context.Context, step schedule.Planned) (proof []string, err error) {
	if step.Group == "" {
		return nil, errNoGroup
	}
	s := c.replicaSetOf(step.Group)
	if err := s.begin(ctx); err != nil {
		return nil, err
	}
	nodes := schedule.Without(c.TargetsFirst(step), s.learners)
	free := schedule.Without(nodes, s.voters)
	path := replicaPath{voters: schedule.Without(nodes, free), free: free}
	if most := c.Can.GroupChanges.MaxVoters; most > 0 {
		path.free = free[:min(len(free), max(0, most-len(s.voters)))]
	}
	replicaPaths[step.Fault](&path, int(step.Params.Count("replicas")))
	if len(path.stages) == 0 {
		return nil, fmt.Errorf("group %s has the voters %s, and no room to change", s.group, lists.And(s.voters))
	}
	for _, want := range path.stages {
		before := s.voters
		if err := s.reach(ctx, s.goalOf(want, step)); err != nil {
			return nil, err
		}
		proof = append(proof, s.describe()+" instead of "+lists.And(before))
	}
	return proof, nil
}

func (c *Check) restoreReplicas(ctx context.Context, step schedule.Planned) ([]string, error) {
	s := c.replicaSetOf(step.Group)
	if s.original == nil {
		return []string{"no change was requested"}, nil
	}
	if err := s.restore(ctx); err != nil {
		return nil, &faultspec.StallError{Pending: schedule.Without(s.original, s.voters), Err: err}
	}
	return []string{s.describe()}, nil
}

// RestoreAll gives the changed groups their original voters once more after healing, because a request without an
// answer may have taken effect after its step.
func (c *Check) RestoreAll(ctx context.Context) {
	for _, group := range c.Observer.GroupNames() {
		s := c.replicaSetOf(group)
		if s.original == nil || !c.Recovery.Healed || !c.MayProbe(ctx) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, c.ActionLimit())
		err := s.restore(limited)
		cancel()
		if err != nil && c.MayProbe(ctx) {
			guess := grounds.ByGuess("unrestored-group", "if a change of the replicas can take that long, raise --ready-limit")
			c.SetAside(guess, "a group of the healed cluster does not get its former voters back", err.Error())
			return
		}
	}
}

// transferGroup transfers the leadership of the step's group. If the step names no group, a system that can transfer
// all of them does that.
func (c *Check) transferGroup(ctx context.Context, step schedule.Planned) ([]string, error) {
	// The step of a transfer has exactly one target.
	to := step.Nodes[0]
	if c.Can.Membership != nil && !step.NamesGroup {
		return []string{to + " leads all groups, as the cluster reports"}, c.Members.Transfer(ctx, to)
	}
	if step.Group == "" {
		return nil, errNoGroup
	}
	err := c.Retry(ctx, func() error {
		leader, err := c.groupLeader(ctx, step.Group)
		if err != nil || leader == to {
			return err
		}
		voters := c.listVoters(ctx, step.Group, leader)
		if others := probe.Except(voters, leader); len(others) > 0 && !slices.Contains(others, to) {
			to = others[0]
		}
		request := systems.GroupRequest{Group: step.Group, Leader: leader, Node: to}
		_, err = c.Call(ctx, c.Can.GroupChanges.Transfer, request)
		// The observer needs up to two polls to learn the result.
		c.Sleep(ctx, 2*c.Statuses.Interval)
		return cmp.Or(err, fmt.Errorf("%s still leads", leader))
	})
	if err != nil {
		return nil, fmt.Errorf("transfer the leadership of group %s to %s: %w", step.Group, to, err)
	}
	line := fmt.Sprintf("%s leads group %s, as it reports", to, step.Group)
	if to != step.Nodes[0] {
		line += "; it was chosen because " + step.Nodes[0] + " has no vote there"
	}
	return []string{line}, nil
}

func keepLeaders(context.Context, schedule.Planned) ([]string, error) {
	return []string{"nothing to undo: the leaders may change at any time"}, nil
}

// Operator sends the requests that administer a Raft group.
type Operator struct{ *probe.Env }

// StepLimit returns how long the injection or the healing of a step may take.
func (o Operator) StepLimit() time.Duration {
	const usualCalls = 8
	return o.ReadyLimit + max(probe.ActionGrace, usualCalls*max(o.Can.AdminTimeout, o.Can.MemberLimits.CallTimeout))
}

// TargetsFirst returns all nodes, beginning with the targets of a step.
func (o Operator) TargetsFirst(step schedule.Planned) []string {
	return slices.Concat(step.Nodes, schedule.Without(o.Nodes, step.Nodes))
}

// Retry repeats do until it succeeds, ctx ends, or the cluster is broken.
func (o Operator) Retry(ctx context.Context, do func() error) error {
	pause := func() bool { return o.Cluster.Condition() != probe.Broken && o.Sleep(ctx, 2*probe.RetryPause) }
	return probe.Retry(ctx, do, pause)
}

// groupCallTimeout is the default time for one request about a group.
const groupCallTimeout = 3 * time.Second

// Call sends a request once, and reports whether it may still take effect at any later time.
func (o Operator) Call(ctx context.Context, call systems.GroupCall, q systems.GroupRequest) (isOpen bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(o.Can.MemberLimits.CallTimeout, o.Can.AdminTimeout, groupCallTimeout))
	defer cancel()
	ctx, unanswered := attached.WatchMissing(ctx)
	err = call(ctx, o.Hosts, q)
	return histories.Outcome(err) == histories.Info || unanswered(), err
}

// groupLeader returns the leader of a group. Without one it sends a write, for which an idle group may be waiting.
func (o Operator) groupLeader(ctx context.Context, group string) (string, error) {
	leader, _ := o.Observer.Leaders.Leader(group)
	if leader == "" {
		// Whatever the result is, the next call looks for the leader again.
		_ = o.writeToGroup(ctx, group, o.Nodes)
		return "", errors.New("no node reports that it leads")
	}
	return leader, nil
}

// listVoters returns the sorted voters of a group according to a node, or nil if the node does not answer.
func (o Operator) listVoters(ctx context.Context, group, node string) []string {
	if o.Can.GroupChanges.Members == nil {
		return nil
	}
	list, err := o.Can.GroupChanges.Members(ctx, o.Hosts, group, node)
	if err != nil {
		return nil
	}
	return slices.Sorted(slices.Values(members.Voters(list)))
}

// writeToGroup asks each of the nodes once for a write to a group. The result is undecided if no key of the group is
// known. It avoids the key that checks.Groups has written, because a new write would hide the loss of that key.
func (o Operator) writeToGroup(ctx context.Context, group string, nodes []string) error {
	const triesPerGroup = 40
	for i := 0; o.Groups.OfKey != nil && i < triesPerGroup*o.Groups.Count; i++ {
		key := "capsize-change-" + strconv.Itoa(i)
		if o.Groups.OfKey(key) != group {
			continue
		}
		return o.Requests.Demand(ctx, nodes, 0, o.Requests.WriteTo(key, 1))
	}
	return probe.ErrUndecided
}
