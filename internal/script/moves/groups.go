package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A script can play on a cluster with more nodes than it is written for. Each node of the script then stands for a
// group of nodes, which stay connected to each other and get the same faults. With three groups, any two are a majority
// and none is a majority alone, so the script keeps its meaning.
//
// The nodes of a script are called A, B, C and so on, in the order in which [Player.Begin] returns them. There are
// three special cases:
//   - If seven nodes form five groups, the groups of C and E have two members. There are then two exceptions to the
//     usual quorums: A, B and D together are no majority, whereas C and E together are one.
//   - A single extra node moves between the groups. See [spare].
//   - A script that changes the members forms no groups, and takes the votes from the extra nodes instead.

// group is a set of nodes that play one node of a script. The script knows it by the name of its first member.
type group struct {
	members []string
	front   string // front is the member that has led last, and so gets the requests.
}

// hasGroups reports whether the cluster has more nodes than the script is written for.
func (s *Nodes) hasGroups() bool {
	return s.core.cluster.ScriptNodes > 0 && s.core.cluster.ScriptNodes < len(s.core.cluster.Nodes)
}

// isAside reports whether [Faults.setAside] has taken the node out of the script.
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

// membersOf returns the members of the groups of the given nodes, without duplicates.
func (s *Nodes) membersOf(nodes ...string) (members []string) {
	for _, node := range nodes {
		members = append(members, schedule.Without(s.groupOf(node).members, members)...)
	}
	return members
}

// frontOf returns the node that gets the requests for a node of the script.
func (s *Nodes) frontOf(node string) string { return s.groupOf(node).front }

// noteLeader records that a node of the cluster leads, so that it gets the requests for its group. It returns the name
// by which the script knows that group.
func (s *Nodes) noteLeader(leader string) string {
	g := s.groupOf(leader)
	g.front = leader
	s.attempt.leader = leader
	return g.members[0]
}

// pairsBetween returns the links that must be cut so that only the nodes within each set are connected. The sets
// consist of nodes of the script.
func (s *Nodes) pairsBetween(sets ...[]string) []faultspec.Pair {
	return lists.Filter(schedule.AllPairs(s.core.cluster.Nodes), func(pair faultspec.Pair) bool {
		if s.cutsSpare(pair, sets) {
			return true
		}
		from, to := s.groupOf(pair.From).members[0], s.groupOf(pair.To).members[0]
		hasBoth := func(set []string) bool { return slices.Contains(set, from) && slices.Contains(set, to) }
		return from != to && !slices.ContainsFunc(sets, hasBoth)
	})
}

// isWitness reports whether a node votes and stores the log, but never leads. A quorum in which only a witness has the
// last write cannot serve. That is no bug, so a script must not wait for such a quorum.
func (s *Nodes) isWitness(node string) bool { return slices.Contains(s.core.cluster.NeverLead, node) }

// placeWitnesses orders the followers so that the witnesses come last, because scripts elect the last followers least
// often. After every odd number of missed attempts the witnesses come first instead, in case this script does elect the
// last one. With groups they always stay last, where they are only extra members of a group.
func (s *Nodes) placeWitnesses(followers []string) []string {
	witnesses := lists.Filter(followers, s.isWitness)
	others := schedule.Without(followers, witnesses)
	if s.core.misses%2 == 1 && !s.hasGroups() {
		return append(witnesses, others...)
	}
	return append(others, witnesses...)
}
