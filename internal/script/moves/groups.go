package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A script also plays on more nodes than it is written for. Each of its nodes then stands for a group, whose members
// stay connected and get the same faults. Any two of three groups are a majority, and none is one alone, so the script
// keeps its meaning. That does not hold for five groups of seven nodes, of which a majority must have C or E, and a
// minority not both. A single further node is a [spare], and a script that changes the members sets them all aside.

// group is the nodes for which the first of them stands.
type group struct {
	members []string
	front   string // front is the member that has led last, and so gets the requests.
}

func (s *Nodes) hasGroups() bool {
	return s.core.cluster.ScriptNodes > 0 && s.core.cluster.ScriptNodes < len(s.core.cluster.Nodes)
}

func (s *Nodes) isAside(node string) bool {
	return slices.ContainsFunc(s.attempt.aside, func(f *Fault) bool { return slices.Contains(f.nodes, node) })
}

// groupOf returns the group of a node, which is alone in it if the attempt has no groups.
func (s *Nodes) groupOf(node string) *group {
	for _, g := range s.attempt.groups {
		if slices.Contains(g.members, node) {
			return g
		}
	}
	return &group{members: []string{node}, front: node}
}

// membersOf returns all nodes for which some nodes stand.
func (s *Nodes) membersOf(nodes ...string) (members []string) {
	for _, node := range nodes {
		members = append(members, schedule.Without(s.groupOf(node).members, members)...)
	}
	return members
}

// frontOf returns the node that gets the requests for a node of the script.
func (s *Nodes) frontOf(node string) string { return s.groupOf(node).front }

// noteLeader lets a node get the requests for its group, and returns the node that stands for it.
func (s *Nodes) noteLeader(leader string) string {
	g := s.groupOf(leader)
	g.front = leader
	s.attempt.leader = leader
	return g.members[0]
}

// pairsBetween returns the pairs of nodes that share no group.
func (s *Nodes) pairsBetween(groups ...[]string) []faultspec.Pair {
	return lists.Filter(schedule.AllPairs(s.core.cluster.Nodes), func(pair faultspec.Pair) bool {
		from, to := s.groupOf(pair.From).members[0], s.groupOf(pair.To).members[0]
		return s.cutsSpare(pair, groups) || from != to && !slices.ContainsFunc(groups, func(group []string) bool {
			return slices.Contains(group, from) && slices.Contains(group, to)
		})
	})
}

// A witness votes and stores the log, but never leads. A quorum in which only a witness has the last write cannot
// serve, and that is no bug, so a script must not wait for it.

func (s *Nodes) isWitness(node string) bool { return slices.Contains(s.core.cluster.NeverLead, node) }

// placeWitnesses gives the witnesses the last parts among some followers, which scripts elect least often. After an
// attempt that has missed they get the first ones, unless the last ones are only further members of groups.
func (s *Nodes) placeWitnesses(followers []string) []string {
	witnesses := lists.Filter(followers, s.isWitness)
	others := schedule.Without(followers, witnesses)
	if s.core.misses%2 == 1 && !s.hasGroups() {
		return append(witnesses, others...)
	}
	return append(others, witnesses...)
}
