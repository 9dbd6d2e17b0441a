package phases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/stall"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// This file has the faults that change one of several Raft groups. A schedule never lets two steps change the replicas
// of a group at the same time.

// GroupChanges returns the procedures of the faults that the system's [systems.GroupChanges] allow, by name.
func (r *Run) GroupChanges() map[string]schedule.Procedure {
	const calls = 8 // of a usual step
	limit := r.ReadyLimit + max(actionGrace, calls*r.Can.AdminTimeout, calls*r.Can.MemberLimits.CallTimeout)
	procedures := make(map[string]schedule.Procedure)
	can := r.Can.GroupChanges
	if can.Members != nil {
		for name := range replicaPaths {
			procedures[name] = schedule.Procedure{Inject: r.changeReplicas, Heal: r.restoreReplicas, Limit: limit}
		}
	}
	if can.Transfer != nil && (r.Can.Membership == nil || r.Groups.Count > 1) {
		procedures["transfer"] = schedule.Procedure{Inject: r.transferGroup, Heal: keepLeaders, Limit: limit}
	}
	if can.Delete != nil {
		procedures["recreate-group"] = schedule.Procedure{Inject: r.deleteScratch, Heal: r.recreateScratch, Limit: limit}
	}
	return procedures
}

// replicaPath plans the voters that a group has during a step, one list after the other.
type replicaPath struct {
	voters []string // at the end of the path so far, the targets first
	free   []string // the nodes that can get a replica, likewise
	stages [][]string
}

// minGroupVoters are always left, because many systems run a single replica without Raft.
const minGroupVoters = 2

// replicaPaths has the path of each fault for a number of replicas. Each first makes the room that it needs.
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
		slices.Reverse(p.voters) // the targets must keep their replicas until these move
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

// targetsFirst returns all nodes, beginning with those of a step.
func (r *Run) targetsFirst(step schedule.Planned) []string {
	return slices.Concat(step.Nodes, schedule.Without(r.Nodes, step.Nodes))
}

var errNoGroup = errors.New("the step has no Raft group: no status names one, or its target is busiest")

func (r *Run) changeReplicas(ctx context.Context, step schedule.Planned) (proof []string, err error) {
	if step.Group == "" {
		return nil, errNoGroup
	}
	s := r.replicaSetOf(step.Group)
	if err := s.begin(ctx); err != nil {
		return nil, err
	}
	nodes := schedule.Without(r.targetsFirst(step), s.learners)
	free := schedule.Without(nodes, s.voters)
	path := replicaPath{voters: schedule.Without(nodes, free), free: free}
	if most := r.Can.GroupChanges.MaxVoters; most > 0 {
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

func (r *Run) restoreReplicas(ctx context.Context, step schedule.Planned) ([]string, error) {
	s := r.replicaSetOf(step.Group)
	if s.home == nil {
		return []string{"no change was requested"}, nil
	}
	if err := s.restore(ctx); err != nil {
		return nil, &stall.Error{Pending: schedule.Without(s.home, s.voters), Err: err}
	}
	return []string{s.describe()}, nil
}

// restoreGroups looks at the changed groups once more after healing, because a request without an answer may have taken
// effect after its step.
func (r *Run) restoreGroups(ctx context.Context) {
	for _, group := range r.Observer.groupNames() {
		s := r.replicaSetOf(group)
		if s.home == nil || !r.mayProbe(ctx) {
			continue
		}
		limited, cancel := r.Clock.WithTimeout(ctx, r.actionLimit())
		err := s.restore(limited)
		cancel()
		if err != nil {
			r.Note("a group may not have its former members: %s", shortText(err))
			return
		}
	}
}

// transferGroup transfers the leadership of the step's group. If the step names no group, a system that can transfer
// all of them does that.
func (r *Run) transferGroup(ctx context.Context, step schedule.Planned) ([]string, error) {
	to := step.Nodes[0] // a plan has only one
	if r.Can.Membership != nil && !step.NamesGroup {
		return []string{to + " leads all groups, as the cluster reports"}, r.Members().Transfer(ctx, to)
	}
	if step.Group == "" {
		return nil, errNoGroup
	}
	err := r.repeatCall(ctx, func() error {
		leader, err := r.groupLeader(ctx, step.Group)
		if err != nil || leader == to {
			return err
		}
		voters := votersOf(r.listGroup(ctx, step.Group, leader))
		if others := schedule.Without(voters, []string{leader}); len(others) > 0 && !slices.Contains(others, to) {
			to = others[0]
		}
		request := systems.GroupRequest{Group: step.Group, Leader: leader, Node: to}
		_, err = r.callGroup(ctx, r.Can.GroupChanges.Transfer, request)
		clock.Sleep(ctx, r.Clock, 2*r.status.rate.interval) // until the observer knows the result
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

// repeatCall repeats do until it succeeds or ctx ends. It returns the last error of an attempt that had its full time.
func (r *Run) repeatCall(ctx context.Context, do func() error) (last error) {
	for {
		err := do()
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if r.Cluster.Condition() == Broken || !clock.Sleep(ctx, r.Clock, 2*probePause) {
			return cmp.Or(last, err)
		}
	}
}

// groupCallTimeout is the default time for one request about a group.
const groupCallTimeout = 3 * time.Second

// callGroup sends a request once, and reports whether it may still take effect at any later time.
func (r *Run) callGroup(ctx context.Context, call systems.GroupCall, q systems.GroupRequest) (isOpen bool, err error) {
	ctx, cancel := r.Clock.WithTimeout(ctx, cmp.Or(r.Can.MemberLimits.CallTimeout, r.Can.AdminTimeout, groupCallTimeout))
	defer cancel()
	ctx, unanswered := answers.WatchMissing(ctx)
	err = call(ctx, r.Hosts, q)
	return histories.Outcome(err) == histories.Info || unanswered(), err
}

// groupLeader returns the leader of a group. Without one it sends a write, for which an idle group may be waiting.
func (r *Run) groupLeader(ctx context.Context, group string) (string, error) {
	leader, _ := r.Observer.Leaders.Leader(group)
	if leader == "" {
		_ = r.writeToGroup(ctx, group, r.Nodes) // the next call finds the leader
		return "", errors.New("no node reports that it leads")
	}
	return leader, nil
}

// listGroup returns the members of a group according to a node, in the order of their names; nil without an answer.
func (r *Run) listGroup(ctx context.Context, group, node string) []clusters.Member {
	if r.Can.GroupChanges.Members == nil {
		return nil
	}
	list, err := r.Can.GroupChanges.Members(ctx, r.Hosts, group, node)
	if err != nil {
		return nil
	}
	slices.SortFunc(list, func(a, b clusters.Member) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

func votersOf(list []clusters.Member) (voters []string) {
	for _, m := range list {
		if m.Voter {
			voters = append(voters, m.Node)
		}
	}
	return voters
}

// writeToGroup asks each of the nodes once for a write to a group. The error is errUndecided if no key of it is known.
// The key is not that of [Groups].Keys, whose loss the write would hide.
func (r *Run) writeToGroup(ctx context.Context, group string, nodes []string) error {
	const triesPerGroup = 40
	for i := 0; r.Groups.OfKey != nil && i < triesPerGroup*r.Groups.Count; i++ {
		key := "capsize-change-" + strconv.Itoa(i)
		if r.Groups.OfKey(key) != group {
			continue
		}
		return r.demandAny(ctx, nodes, 0, func(ctx context.Context, client systems.KV) error {
			_, err := r.marks.Write(ctx, client, key, r.marks.Unused(1))
			return err
		})
	}
	return errUndecided
}
