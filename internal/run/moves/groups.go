package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A script for three nodes also plays on five to seven. Each of its nodes then stands for a group, whose members stay
// connected and get the same faults. Any two groups are a majority, and none is one alone, so the script keeps its
// meaning. Four nodes cannot be divided in that way.

// group is the nodes for which the first of them stands.
type group struct {
	members []string
	front   string // the member that has led last, and so gets the requests
}

func (s *Stage) hasGroups() bool {
	return s.cluster.ScriptNodes > 0 && s.cluster.ScriptNodes < len(s.cluster.Nodes)
}

// formGroups divides nodes into as many groups as the script has nodes, and returns the first node of each. The group
// of the first node is the smallest.
func (s *Stage) formGroups(nodes []string) []string {
	if !s.hasGroups() {
		return nodes
	}
	size := s.cluster.ScriptNodes
	for _, node := range nodes[:size] {
		s.attempt.groups = append(s.attempt.groups, &group{members: []string{node}, front: node})
	}
	for i, node := range nodes[size:] {
		g := s.attempt.groups[size-1-i%size]
		g.members = append(g.members, node)
	}
	for _, g := range s.attempt.groups {
		if len(g.members) > 1 {
			s.tell("%s stands for %s", g.members[0], lists.And(g.members))
		}
	}
	return nodes[:size]
}

// groupOf returns the group of a node, which is alone in it if the attempt has no groups.
func (s *Stage) groupOf(node string) *group {
	for _, g := range s.attempt.groups {
		if slices.Contains(g.members, node) {
			return g
		}
	}
	return &group{members: []string{node}, front: node}
}

// membersOf returns all nodes for which some nodes stand.
func (s *Stage) membersOf(nodes ...string) (members []string) {
	for _, node := range nodes {
		members = append(members, schedule.Without(s.groupOf(node).members, members)...)
	}
	return members
}

// frontOf returns the node that gets the requests for a node of the script.
func (s *Stage) frontOf(node string) string { return s.groupOf(node).front }

// noteLeader lets a node get the requests for its group, and returns the node that stands for it.
func (s *Stage) noteLeader(leader string) string {
	g := s.groupOf(leader)
	g.front = leader
	return g.members[0]
}

// Status returns what a node says about itself, if anything. That of a group is the status of its leader, or else of a
// member with its highest term, and it is up when all members are.
func (s *Stage) Status(node string) (status histories.Status) {
	isUp := true
	for i, member := range s.membersOf(node) {
		own := s.statusOf(member)
		isUp = isUp && own.Up
		if i == 0 || own.Term > status.Term || own.Term == status.Term && own.Role == "leader" {
			status = own
		}
	}
	status.Up = isUp
	return status
}

// statusOf returns the status of a single node.
func (s *Stage) statusOf(node string) histories.Status {
	if s.cluster.Status == nil || !s.isActive() {
		return histories.Status{}
	}
	return s.cluster.Status(s.ctx, node)
}
