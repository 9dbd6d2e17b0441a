package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// This file has the keys members and transfer of a file in which they change one of several Raft groups.

// groupView is the data of the templates of a call about a group.
type groupView struct {
	*nodeView
	Group string
}

func sampleGroupView(view *nodeView) any { return groupView{view, "0"} }

// memberCalls returns the calls under members and transfer, by their keys.
func (s *Spec) memberCalls() map[string]*Call {
	calls := make(map[string]*Call)
	if s.Transfer != nil {
		calls["transfer"] = &s.Transfer.Call
	}
	if s.Members == nil {
		return calls
	}
	if s.Members.List != nil {
		calls["members.list"] = &s.Members.List.Call
	}
	for key, change := range s.Members.changes() {
		if change != nil {
			calls["members."+key] = &change.Call
		}
	}
	return calls
}

// namesGroup reports whether a call tells the system which group it is about. The client program and a port for each
// group count only with a fixed number of groups, because other files mean the cluster of a single group.
func (s *Spec) namesGroup(call *Call) bool {
	texts := slices.Concat(call.Command, []string{call.Path, call.Body}, slices.Collect(maps.Values(call.Headers)))
	byPort := call.Method != "" && call.Port == "" && usesGroup.MatchString(s.Client.Port)
	isFixed := s.groupCount() > 1 && s.MaxGroups == 0
	inStep := func(step *SequenceStep) bool { return step != nil && s.namesGroup(&step.Call) }
	return slices.ContainsFunc(texts, usesGroup.MatchString) || isFixed && (call.Program || byPort) ||
		slices.ContainsFunc(call.Before, inStep)
}

// changesOneGroup reports whether members and transfer are about one of several groups, instead of the cluster.
func (s *Spec) changesOneGroup() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.memberCalls())), s.namesGroup)
}

// memberSample returns the sample of [Spec.compileCall] for the calls under members and transfer.
func (s *Spec) memberSample() func(*nodeView) any {
	if s.changesOneGroup() {
		return sampleGroupView
	}
	return nil
}

// checkGroupChanges rejects what cannot apply to one of several groups.
func (s *Spec) checkGroupChanges() error {
	calls := s.memberCalls()
	for _, key := range slices.Sorted(maps.Keys(calls)) {
		if key != "members.list" && !calls[key].Program && !s.namesGroup(calls[key]) {
			return fmt.Errorf("%s: want .Group in it, as in the other calls of members and transfer", key)
		}
	}
	switch m := s.Members; {
	case !s.Status.isSet() && !s.Status.Program:
		return errors.New("status: want per-group, each or group, because a call with .Group goes to that group's leader")
	case len(s.names) == 0:
		return errors.New("group-by: want it or group-names, because members or transfer use .Group")
	case m == nil:
	case m.List != nil && !m.List.Program && !s.namesGroup(&m.List.Call) && !usesGroup.MatchString(m.List.Each):
		return errors.New("members.list: want .Group in its call or in each, because every group has its own members")
	case m.Add == nil || m.Remove == nil:
		return errors.New("members: want add and remove, by which the replicas of a group move")
	case m.Replace != nil || m.StartFirst || m.Exits != "" || m.NoStatusWhenRemoved:
		return errors.New("members: replace, start-first, exits and no-status-when-removed do not apply to one of " +
			"several groups, whose nodes keep running")
	}
	return nil
}

// addGroupChanges adds the capabilities of the keys members and transfer.
func (s *System) addGroupChanges(can *systems.Capabilities) {
	if !s.spec.changesOneGroup() {
		return
	}
	can.MemberLimits.CallTimeout = s.spec.memberTimeout()
	if s.spec.Members != nil {
		can.GroupChanges.Members = s.groupMembers
		can.GroupChanges.Add = s.addReplica
		can.GroupChanges.Remove = s.removeReplica
	}
	if s.spec.Transfer != nil {
		can.GroupChanges.Transfer = func(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
			return s.changeGroup(ctx, c, s.spec.Transfer, r)
		}
	}
}

func (s *System) groupMembers(ctx context.Context, c clusters.Cluster, group, node string) ([]systems.Member, error) {
	list := s.spec.Members.List
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(s.spec.memberTimeout(), statusLimit))
	defer cancel()
	answer, err := s.callAbout(ctx, c, group, &list.Call, invocation{node: node, view: s.viewOf(c, node)})
	if err != nil {
		return nil, fmt.Errorf("members according to %s: %w", node, err)
	}
	listed, err := list.read(answer, s.nodeAt(c))
	if err != nil {
		return nil, fmt.Errorf("members according to %s: %w", node, err)
	}
	return s.roster.note(replicaName(group, node), listed), nil
}

// replicaName is the name under which the roster has the list of a group according to a node.
func replicaName(group, node string) string { return group + " on " + node }

func (s *System) addReplica(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	m := s.spec.Members
	switch {
	case r.Listed.Node == "":
		return s.changeGroup(ctx, c, cmp.Or(m.AddLearner, m.Add), r)
	case m.Promote == nil:
		return histories.Definite(fmt.Errorf("the system has not promoted %s yet", r.Node))
	}
	return s.changeGroup(ctx, c, m.Promote, r)
}

func (s *System) removeReplica(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
	m := s.spec.Members
	if r.Listed.Voter && m.Demote != nil {
		return s.changeGroup(ctx, c, m.Demote, r)
	}
	return s.changeGroup(ctx, c, m.Remove, r)
}

func (s *System) changeGroup(ctx context.Context, c clusters.Cluster, call *MemberCall, r systems.GroupRequest) error {
	view := s.viewOf(c, r.Node)
	view.setMembers(r.Leader, s.roster.listOf(replicaName(r.Group, r.Leader)))
	_, err := s.callAbout(ctx, c, r.Group, &call.Call, call.invocation(view, r.Leader))
	return err
}

// callAbout makes a call about a group. The view of the invocation is that of a node.
func (s *System) callAbout(
	ctx context.Context, c clusters.Cluster, group string, call *Call, in invocation,
) (answer httpAnswer, err error) {
	in.view = groupView{in.view.(*nodeView), group}
	in.about.Group = group
	args := map[string]any{"group": group}
	maps.Copy(args, in.args)
	in.args = args
	if call.Port == "" {
		in.port, err = s.spec.portOf(in.about)
	}
	if err != nil {
		return answer, histories.InHarness(err)
	}
	return s.call(ctx, c, call, in)
}
