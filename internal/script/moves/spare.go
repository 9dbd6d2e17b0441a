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

// spare is that node in an attempt. The zero value is none.
type spare struct {
	node     string
	majority []string // the nodes of the script that it has served last
	handicap *Fault   // see [Player.handicapSpare]
}

// host returns the node of the script in whose group the spare is.
func (s *Player) host() string { return s.groupOf(s.attempt.spare.node).members[0] }

func (s *Player) isMajority(nodes []string) bool { return 2*len(nodes) > s.cluster.ScriptNodes }

// moveSpare lets the spare join the first of some nodes, unless it is with one of them. An attempt in which it leads
// cannot continue then, because the script takes its former group for the leader.
func (s *Player) moveSpare(hosts ...string) {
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
	s.tell("%s now stands for %s", hosts[0], lists.And(next.members))
}

func (s *Player) expectNoSpare(leader string) {
	hasWon := leader != "" && leader == s.attempt.spare.node
	s.Expect(!hasWon, "%s was only to complete the majority, but has won an election", leader)
}

// placeSpareIn is called before some sets of nodes are connected. It keeps the spare in each one that is a majority.
func (s *Player) placeSpareIn(sets ...[]string) {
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

// placeSpareFor is called before a node gets a fault. The spare stays away from that if the others can serve without
// the node. Otherwise it shares the fault, or it would keep the write or the vote that the node is to lose.
func (s *Player) placeSpareFor(kind Kind, node string) {
	majority := s.attempt.spare.majority
	if !slices.Contains(majority, node) {
		return
	}
	others := schedule.Without(majority, []string{node})
	switch {
	case kind.params["kind"] == SlowSync.params["kind"]: // a slow node still serves
		s.moveSpare(node)
	case s.isMajority(others):
		s.moveSpare(others...)
		s.attempt.spare.majority = others
	case kind.fault == Pause.fault: // a paused node loses nothing
		s.moveSpare(lists.Filter(others, func(other string) bool { return !s.isStopped(other) })...)
	case !s.isStopped(s.attempt.spare.node):
		s.moveSpare(node)
	}
}

// isStopped reports whether a fault keeps a node down or paused.
func (s *Player) isStopped(node string) bool {
	return slices.ContainsFunc(s.attempt.faults, func(f *Fault) bool {
		return f.end != nil && (f.endsProcess() || f.kind.fault == Pause.fault) && slices.Contains(f.nodes, node)
	})
}

// handicapSpare connects the spare only to a node that is to win an election, because its log is as good as that
// node's. This lasts until the next move on the links.
func (s *Player) handicapSpare(node string) {
	if s.attempt.spare.node == "" || s.attempt.spare.handicap != nil {
		return
	}
	s.moveSpare(node)
	spare, others := []string{s.attempt.spare.node}, s.Others(node)
	pairs := slices.Concat(schedule.Between(spare, others), schedule.Between(others, spare))
	s.attempt.spare.handicap = s.Inject(Partition.With("pairs", pairList(pairs)))
}

func (s *Player) endHandicap() {
	if handicap := s.attempt.spare.handicap; handicap != nil {
		s.attempt.spare.handicap = nil
		s.End(handicap)
		s.AwaitHealed(handicap)
	}
}

// outrunSpare waits until a node has won before the spare could. The wait has a limit, because the spare refuses its
// vote if it has a further entry.
func (s *Player) outrunSpare(node string, voters []string) {
	if s.attempt.spare.node != "" && s.cluster.Status != nil {
		s.handicapSpare(node)
		s.awaitLeader(winLimit, append([]string{node}, voters...))
		s.endHandicap()
	}
}

// cutsSpare reports whether a link is one of the spare, whose group is in none of the connected sets. A node that is
// to be alone must not pass its tail on to the spare, which would take that to the next majority.
func (s *Player) cutsSpare(link faultspec.Pair, sets [][]string) bool {
	node := s.attempt.spare.node
	hasHost := func(set []string) bool { return slices.Contains(set, s.host()) }
	return (link.From == node || link.To == node) && !slices.ContainsFunc(sets, hasHost)
}
