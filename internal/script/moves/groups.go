package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A script also plays on more nodes than it is written for. Each of its nodes then stands for a group, whose members
// stay connected and get the same faults. Any two of three groups are a majority, and none is one alone, so the script
// keeps its meaning. That does not hold for five groups of seven nodes, of which a majority must have C or E, and a
// minority not both. A single further node is a [spare], and a script that changes the members sets them all aside.

// group is the nodes for which the first of them stands.
type group struct {
	members []string
	front   string // the member that has led last, and so gets the requests
}

func (s *Player) hasGroups() bool {
	return s.cluster.ScriptNodes > 0 && s.cluster.ScriptNodes < len(s.cluster.Nodes)
}

// formGroups divides nodes into as many groups as the script has nodes, and returns the first node of each.
func (s *Player) formGroups(nodes []string) []string {
	if !s.hasGroups() {
		return nodes
	}
	if kind, changes := s.wayAside(); changes {
		return s.setAside(kind, nodes)
	}
	size := s.cluster.ScriptNodes
	if len(nodes) == size+1 {
		s.attempt.spare = spare{node: nodes[size], majority: slices.Clone(nodes[:size])}
	}
	for _, node := range nodes[:size] {
		s.attempt.groups = append(s.attempt.groups, &group{members: []string{node}, front: node})
	}
	for i, node := range nodes[size:] {
		g := s.attempt.groups[(2+2*i)%size] // every second one from C on
		g.members = append(g.members, node)
	}
	for _, g := range s.attempt.groups {
		if len(g.members) > 1 {
			s.tell("%s stands for %s", g.members[0], lists.And(g.members))
		}
	}
	return nodes[:size]
}

// wayAside returns the fault that takes the votes of the further nodes, if the script changes the members. Groups would
// not be majorities after such a change.
func (s *Player) wayAside() (kind Kind, changes bool) {
	uses := func(kinds ...Kind) bool {
		return slices.ContainsFunc(s.cluster.ScriptFaults, func(step schedule.Step) bool {
			return slices.ContainsFunc(kinds, func(kind Kind) bool { return kind.fault == step.Fault })
		})
	}
	if uses(Remove, RemoveRunning) || uses(Learners) && s.cluster.NoDemotion {
		return Remove, true
	}
	return Demote, uses(Learners, Demote)
}

// setAside takes the votes of the further nodes until the attempt has ended, and returns the nodes of the script.
func (s *Player) setAside(kind Kind, nodes []string) []string {
	size := s.cluster.ScriptNodes
	for _, node := range nodes[size:] {
		s.attempt.aside = append(s.attempt.aside, s.Inject(kind, node))
	}
	s.attempt.faults = lists.Filter(s.attempt.faults, func(f *Fault) bool { return !slices.Contains(s.attempt.aside, f) })
	return nodes[:size]
}

func (s *Player) isAside(node string) bool {
	return slices.ContainsFunc(s.attempt.aside, func(f *Fault) bool { return slices.Contains(f.nodes, node) })
}

// groupOf returns the group of a node, which is alone in it if the attempt has no groups.
func (s *Player) groupOf(node string) *group {
	for _, g := range s.attempt.groups {
		if slices.Contains(g.members, node) {
			return g
		}
	}
	return &group{members: []string{node}, front: node}
}

// membersOf returns all nodes for which some nodes stand.
func (s *Player) membersOf(nodes ...string) (members []string) {
	for _, node := range nodes {
		members = append(members, schedule.Without(s.groupOf(node).members, members)...)
	}
	return members
}

// frontOf returns the node that gets the requests for a node of the script.
func (s *Player) frontOf(node string) string { return s.groupOf(node).front }

// noteLeader lets a node get the requests for its group, and returns the node that stands for it.
func (s *Player) noteLeader(leader string) string {
	g := s.groupOf(leader)
	g.front = leader
	s.attempt.leader = leader
	return g.members[0]
}

// Status returns what a node says about itself, if anything. That of a group is the status of its leader, or else of a
// member with its highest term, and it is up when all members are.
func (s *Player) Status(node string) (status histories.Status) {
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

// IsUp reports whether a node answers. That is unknown unless the script can ask it for its status.
func (s *Player) IsUp(node string) follow.Answer {
	switch {
	case !s.cluster.AsksNodes:
		return follow.Unknown
	case s.Status(node).Up:
		return follow.Yes
	}
	return follow.No
}

// statusOf returns the status of a single node.
func (s *Player) statusOf(node string) histories.Status {
	if s.cluster.Status == nil || !s.isActive() {
		return histories.Status{}
	}
	return s.cluster.Status(s.ctx, node)
}
