// Package rules has a script for each rule of Raft. A script leads a cluster into the situation for which its rule
// exists, with the moves of package moves. It decides nothing: the ordinary checkers judge the history, and [Checker]
// only reports whether the situation occurred.
//
// In the scripts A is the first leader, and B, C and so on are its followers. The sections are those of "In Search of
// an Understandable Consensus Algorithm (Extended Version)" and of Ongaro's dissertation.
package rules

import (
	"cmp"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Rule is a rule of Raft with its script. Saved runs have its name, so that must not change.
type Rule struct {
	Name      string
	Topic     string
	Section   string // where it is stated
	Statement string // a sentence without its full stop
	Script    func(*moves.Stage)
	Rounds    int // how often the script is to reach its situation, if a bug shows only by chance; 0: once
	Nodes     int // 0: three

	Reads     bool // only a system with linearizable reads promises it
	Snapshots bool // the situation has occurred only if a node has received a snapshot
	Timed     bool // a cut must come between two messages
	Early     bool // the script waits only for events, so it can run before the time of an election is known
	Batches   bool // the situation is likelier if a message has few entries

	faults []moves.Kind // that the script injects besides partitions
}

// All has the rules in the order of the checklist.
var All = slices.Concat(
	about("elections", elections),
	about("replication", replication),
	about("commitment", commitment),
	about("reads", reads),
	about("persistence", persistence),
	about("snapshots", snapshots),
	about("membership", membership),
	about("transfers", transfers),
)

func about(topic string, rules []Rule) []Rule {
	return lists.Map(rules, func(r Rule) Rule {
		r.Topic = topic
		return r
	})
}

// Named returns the rule with a name: one of [All] or [Random], or [Walk].
func Named(name string) (Rule, bool) {
	for _, r := range slices.Concat(All, Random, []Rule{Walk}) {
		if r.Name == name {
			return r, true
		}
	}
	return Rule{}, false
}

// Size returns the number of nodes that the script needs.
func (r Rule) Size() int { return cmp.Or(r.Nodes, 3) }

// Faults returns a step for each kind of fault that the script needs.
func (r Rule) Faults() []schedule.Step {
	kinds := append([]moves.Kind{moves.Partition}, r.faults...)
	return lists.Map(kinds, func(kind moves.Kind) schedule.Step { return kind.Step() })
}

// Numbers of entries.
const (
	shortTail = 4
	longTail  = 20  // more than a new leader appends until a script has seen its first commit
	backlog   = 160 // more than a system with a low snapshot threshold keeps
)

// three begins a script of three nodes.
func three(s *moves.Stage) (a, b, c string) {
	nodes := s.Begin()
	return nodes[0], nodes[1], nodes[2]
}

// leaveBehind isolates a follower and commits a write without it, so that it cannot win the next election.
func leaveBehind(s *moves.Stage, leader, follower string) {
	s.Connect(s.Others(follower)...)
	s.Write(leader, 1)
}

// diverge begins a script in which A is isolated with an uncommitted tail, while B leads C in a later term. connect is
// the move that isolates A, and so decides whether the messages of that time arrive later or never.
func diverge(s *moves.Stage, tail int, connect func(...string)) (a, b, c string) {
	a, b, c = three(s)
	s.OpenClients(a, tail)
	leaveBehind(s, a, c)
	connect(b, c)
	s.Tail(a, tail)
	s.AwaitElected(b, c)
	return a, b, c
}
