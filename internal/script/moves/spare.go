package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Four nodes cannot be divided into three groups of which any two are a majority, nor six into five. Every majority of
// the script then needs the one further node, the spare, which therefore changes its group. It always joins a node with
// which it has shared the last majority, so that both have the same committed entries and votes.

// spare is that node in an attempt. The zero value means that there is none.
type spare struct {
	node     string
	majority []string // majority has the nodes of the script whose quorum the spare has completed last.
}

// host returns the node of the script in whose group the spare is.
func (s *Nodes) host() string { return s.groupOf(s.attempt.spare.node).members[0] }

func (s *Nodes) isMajority(nodes []string) bool { return 2*len(nodes) > s.core.cluster.ScriptNodes }

// moveSpare lets the spare join the first of some nodes, unless it is with one of them. An attempt in which it leads
// cannot continue then, because the script takes its former group for the leader.
func (s *Nodes) moveSpare(hosts ...string) {
	node := s.attempt.spare.node
	if len(hosts) == 0 || slices.Contains(hosts, s.host()) {
		return
	}
	s.expectNoSpare(s.attempt.leader)
	former := s.groupOf(node)
	former.members = former.members[:1]
	former.front = former.members[0]
	next := s.groupOf(hosts[0])
	next.members = append(next.members, node)
	s.core.tell("%s now stands for %s", hosts[0], lists.And(next.members))
}

func (s *Nodes) expectNoSpare(leader string) {
	hasWon := leader != "" && leader == s.attempt.spare.node
	s.core.Expect(!hasWon, "%s was only to complete the majority, but has won an election", leader)
}

// placeSpareIn is called before some sets of nodes are connected. It keeps the spare in each one that is a majority.
func (s *Nodes) placeSpareIn(sets ...[]string) {
	if s.attempt.spare.node == "" {
		return
	}
	var connected []string
	hosts := s.attempt.spare.majority
	for _, set := range sets {
		set = schedule.Without(set, []string{s.attempt.spare.node})
		if s.isMajority(set) {
			connected = lists.Union(connected, set)
			hosts = lists.Filter(set, func(node string) bool { return slices.Contains(hosts, node) })
		}
	}
	if connected != nil {
		s.moveSpare(hosts...)
		s.attempt.spare.majority = connected
	}
}

// cutsSpare reports whether a link is one of the spare, whose group is in none of the connected sets. A node that is
// to be alone must not pass its tail on to the spare, which would take that to the next majority.
func (s *Nodes) cutsSpare(link faultspec.Pair, sets [][]string) bool {
	node := s.attempt.spare.node
	hasHost := func(set []string) bool { return slices.Contains(set, s.host()) }
	return (link.From == node || link.To == node) && !slices.ContainsFunc(sets, hasHost)
}
