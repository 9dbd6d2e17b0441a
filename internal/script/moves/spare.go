package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// spare is the extra node of a cluster that has exactly one node more than the script is written for. The zero value
// means that there is none.
//
// Four nodes cannot be divided into three groups of which any two are a majority, and the same holds for six nodes and
// five groups. A bare majority of the script's nodes is a majority of the cluster only together with the spare, which
// therefore moves between the groups. It always joins a node that was in the last majority, as the spare itself was, so
// that both have the same committed entries and votes.
type spare struct {
	node     string
	majority []string // majority has the nodes of the script that were last connected as a majority.
}

// host returns the node of the script in whose group the spare is.
func (s *Nodes) host() string { return s.groupOf(s.attempt.spare.node).members[0] }

// isMajority reports whether the nodes are a majority of the nodes of the script.
func (s *Nodes) isMajority(nodes []string) bool { return 2*len(nodes) > s.core.cluster.ScriptNodes }

// moveSpare moves the spare to the group of the first of the hosts, unless it already is with one of them. If the spare
// leads, the move ends the attempt, because the script would still take the spare's former group for the leader.
func (s *Nodes) moveSpare(hosts ...string) {
	node := s.attempt.spare.node
	if len(hosts) == 0 || slices.Contains(hosts, s.host()) {
		return
	}
	s.expectSpareDoesNotLead(s.attempt.leader)
	former := s.groupOf(node)
	// The host is the first member of its group, and the spare is the only other one.
	former.members = former.members[:1]
	former.front = former.members[0]
	next := s.groupOf(hosts[0])
	next.members = append(next.members, node)
	s.core.tell("%s now stands for %s", hosts[0], lists.And(next.members))
}

// expectSpareDoesNotLead ends the attempt if the given leader is the spare. A varied script goes on, because it needs
// no particular situation.
func (s *Nodes) expectSpareDoesNotLead(leader string) {
	hasWon := leader != "" && leader == s.attempt.spare.node
	s.core.Expect(!hasWon || s.core.isVaried(), "%s was only to complete the majority, but has won an election", leader)
}

// placeSpareIn must be called before the sets of nodes are connected. It moves the spare to a host that is in each set
// that is a majority, and that was also in the previous majority.
func (s *Nodes) placeSpareIn(sets ...[]string) {
	if s.attempt.spare.node == "" {
		return
	}
	var connected []string
	// Each set that is a majority narrows down the possible hosts.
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

// cutsSpare reports whether a link must be cut because it leads to or from the spare, whose host is in none of the
// connected sets. An isolated host must not pass its uncommitted entries on to the spare, which would carry them to the
// next majority.
func (s *Nodes) cutsSpare(link faultspec.Pair, sets [][]string) bool {
	node := s.attempt.spare.node
	hasHost := func(set []string) bool { return slices.Contains(set, s.host()) }
	return (link.From == node || link.To == node) && !slices.ContainsFunc(sets, hasHost)
}
