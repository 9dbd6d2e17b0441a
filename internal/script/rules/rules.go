// Package rules has a script for each rule of Raft. A script leads a cluster into the situation for which its rule
// exists, with the moves of package moves. The ordinary checkers judge the history, and [Checker] reports
// whether the situation occurred, and whether the script saw what the rule forbids.
//
// In the scripts A is the first leader, and B, C and so on are its followers. The sections are those of "In Search of
// an Understandable Consensus Algorithm (Extended Version)" and of Ongaro's dissertation.
//
// A tail is a sequence of entries at the end of a log that are not committed. All times in the scripts are multiples of
// the time of an election, so s.Wait(0.5) waits for half of one.
//
// # Adding a rule
//
//  1. Write its script as a function over the moves, like commitNeedsMajority, and add a [Rule] to the list of its
//     topic. The rule must name each fault that the script injects besides partitions. Set Early if the script only
//     waits for events, and never for a part of an election. State its situation, and pass what the script has observed
//     of it to Confirm, before the move at which a broken system goes wrong.
//  2. Check that it holds for the reference node, with "checker simulate --rule NAME".
//  3. Add a bug that it finds to ci/e2e/testdata/rule-mutants.yaml, because a rule that cannot fail proves nothing.
package rules

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/stages"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Rule is a rule of Raft with its script.
type Rule struct {
	// Name identifies the script. It must not change, because saved runs refer to it.
	Name string
	// Topic names the group of [All] to which the rule belongs. It is empty for all other scripts.
	Topic string
	// Section says where the rule is stated.
	Section string
	// Statement says what the rule demands, as a sentence without its full stop.
	Statement string
	// Situation describes the state into which the script leads the cluster, also as a sentence without its full stop.
	// The script observes that state with [moves.Player.Confirm].
	Situation string
	// Outline tells a user in complete sentences what the script does. Only the rules of [All] have one.
	Outline string
	// Script plays one attempt of one round.
	Script func(*moves.Player)
	// Rounds counts the situations, one for each [moves.Player].Round. The default is one.
	Rounds int
	// Repeats is how often each round is played, if a bug shows only by chance. The default is once.
	Repeats int
	// Nodes is the number of nodes for which the script is written. The default is three.
	Nodes int
	// Sequels has further rounds that only some tests play.
	Sequels []Sequel
	// Optional has the options that a test of the script uses whenever the system allows them.
	Optional []stages.Option

	// Reads is true if only a system with linearizable reads promises the rule.
	Reads bool
	// NeedsOnlyStatus is true if the statuses of the nodes, or their silence, show that the rule is broken. It then also
	// applies to a system that cannot show a write.
	NeedsOnlyStatus bool
	// Snapshots is true if the situation needs a node that has received a snapshot.
	Snapshots bool
	// Compacts is true if the script needs frequent snapshots, but no evidence that a node has received one.
	Compacts bool
	// RepeatsUpdates is true if only a system that removes duplicates promises the rule.
	RepeatsUpdates bool
	// Timed is true if a cut must come between two messages. A search then shortens the elections less.
	Timed bool
	// Early is true if the script waits only for events, so it needs no measured election.
	Early bool
	// Urgent is true if no other script, and hardly any drawn test, reaches a situation of this one. A search then
	// prefers it, so that even a short one has that situation.
	Urgent bool
	// Batches is true if the situation is likelier when a message has few entries. A search then lowers the size
	// of batches.
	Batches bool

	// Cell is the cell whose script this is, or nil for a rule of Raft.
	Cell *stages.Cell
	// Variation is the change with which the script of a rule is played, or nil. See [VariedScripts].
	Variation *moves.Variation

	// faults lists what the script injects besides partitions.
	faults []moves.Kind
	// sizes lists the possible sizes of the cluster. If it is nil, all sizes from Nodes to maxNodes fit.
	sizes []int
	// isTriedOnce says that an attempt which misses is not repeated, because a search has many similar scripts.
	isTriedOnce bool
}

// All has the rules in the order of the checklist.
var All = slices.Concat(
	withTopic("elections", elections),
	withTopic("replication", replication),
	withTopic("commitment", commitment),
	withTopic("reads", slices.Concat(reads, leases)),
	withTopic("persistence", persistence),
	withTopic("snapshots", snapshots),
	withTopic("membership", membership),
	withTopic("transfers", transfers),
	withTopic("requests", requests),
)

// withTopic returns copies of the rules, with Topic set to topic.
func withTopic(topic string, rules []Rule) []Rule {
	return lists.Map(rules, func(r Rule) Rule {
		r.Topic = topic
		return r
	})
}

// byName returns every script by its name.
var byName = sync.OnceValue(func() map[string]Rule {
	named := make(map[string]Rule)
	generated := slices.Concat(Cells(), DiskErrorScripts(), ExaminationScripts(), VariedScripts())
	for _, r := range slices.Concat(All, Random, Conformance, generated, []Rule{FewFailovers, ManyFailovers}) {
		named[r.Name] = r
	}
	return named
})

// Named returns the script with a name, whether it is a rule of Raft or any other script of this package.
func Named(name string) (Rule, bool) {
	r, known := byName()[name]
	return r, known
}

// AwaitsSnapshots reports whether the script with a name looks for snapshots in the logs. It is fast enough for each
// line of a log.
func AwaitsSnapshots(name string) bool {
	r := byName()[name]
	cellCatchesUp := r.Cell != nil && r.Cell.CatchesUp
	return r.Snapshots || cellCatchesUp
}

// Describe fills in the fields of a cluster that say how the script is to be played.
func (r Rule) Describe(c *moves.Cluster) {
	c.ScriptFaults = r.ownFaults()
	c.Variation = r.Variation
	if r.Cell == nil {
		c.ScriptNodes = r.Size()
	}
	c.SingleTries = r.isTriedOnce
}

// defaultScriptSize is the size of the smallest cluster that serves without one of its nodes.
const defaultScriptSize = 3

// Size returns the number of nodes for which the script is written.
func (r Rule) Size() int { return cmp.Or(r.Nodes, defaultScriptSize) }

// roundCount returns the number of rounds of the script.
func (r Rule) roundCount() int { return max(r.Rounds, 1) }

// Sizes returns the sizes of the clusters on which the script can play, the best one first. A single further node is
// the worst case, because it cannot form a group with others, so that more attempts miss their situation. For a
// script of three nodes the result is 3, 5, 6, 7 and 4.
func (r Rule) Sizes() []int {
	if r.sizes != nil {
		return r.sizes
	}
	sizes := []int{r.Size()}
	for size := r.Size() + 2; size <= maxNodes; size++ {
		sizes = append(sizes, size)
	}
	return append(sizes, r.Size()+1)
}

// maxNodes is the size of the largest cluster on which scripts play.
const maxNodes = 7

// SizesText says how many nodes the script needs, as in "5 to 7".
func (r Rule) SizesText() string {
	sizes := slices.Sorted(slices.Values(r.Sizes()))
	least, most := sizes[0], sizes[len(sizes)-1]
	hasNoGap := len(sizes) == most-least+1
	if len(sizes) > 1 && hasNoGap {
		return fmt.Sprintf("%d to %d", least, most)
	}
	return strings.Join(lists.Map(sizes, strconv.Itoa), " or ")
}

// Faults returns a step for each kind of fault that the script needs.
func (r Rule) Faults() []schedule.Step {
	if r.Variation == nil {
		return r.ownFaults()
	}
	return append(r.ownFaults(), stepsOf(r.Variation.Faults)...)
}

// ownFaults is like [Rule.Faults], but leaves out the faults of a variation.
func (r Rule) ownFaults() []schedule.Step {
	return stepsOf(append([]moves.Kind{moves.Partition}, r.faults...))
}

// stepsOf returns a step for each kind of fault.
func stepsOf(kinds []moves.Kind) []schedule.Step {
	return lists.Map(kinds, func(kind moves.Kind) schedule.Step { return kind.Step() })
}

// These are the numbers of entries that scripts write.
const (
	// shortTail is for scripts in which a few entries suffice.
	shortTail = 4
	// longTail is more than a new leader appends until a script has seen its first commit.
	longTail = 20
	// backlog is more than a system with a low snapshot threshold keeps.
	backlog = 160
)

// anyPartOfTail is the least number of stored writes for a script that needs a tail, but none of a certain length.
const anyPartOfTail = 1

// These are waits that many scripts share, as multiples of the time of an election.
const (
	// campaignWait is long enough for nodes that have lost their leader to campaign.
	campaignWait = 3
	// commitWait is long enough for a node to acknowledge an open write, if it is going to.
	commitWait = 0.5
)

// beginWithThree begins a script of three nodes, and returns the leader and its two followers.
func beginWithThree(s *moves.Player) (a, b, c string) {
	nodes := s.Begin()
	return nodes[0], nodes[1], nodes[2]
}

// leaveBehind isolates a follower and commits a write without it, so that it cannot win the next election.
func leaveBehind(s *moves.Player, leader, follower string) moves.Writes {
	s.Links.Connect(s.Nodes.Others(follower)...)
	return s.Clients.Write(leader, 1)
}

// followerAfterElection waits until two connected nodes have committed a write, and returns the one that does not lead.
func followerAfterElection(s *moves.Player, one, other string) string {
	if s.Leaders.Serve(one, other) == other {
		return one
	}
	return other
}

// leaveTail sends count writes to a leader without a quorum. It observes that the leader has stored no fewer than least
// of them, and that the others have none.
func leaveTail(s *moves.Player, leader string, count, least int, others ...string) moves.Observation {
	tail := s.Clients.Tail(leader, count)
	return moves.All(s.Logs.Has(leader, tail, least), s.Logs.Lacks(tail, others...))
}

// diverge begins a script in which A is isolated with an uncommitted tail, while B leads C in a later term. A gets
// count writes. diverged observes that A has stored no fewer than least of them, that B and C have none, and that a
// later write was acknowledged. connect is the move that isolates A, and so decides whether the messages of that time
// arrive later or never.
func diverge(s *moves.Player, count, least int, connect func(...string)) (a, b, c string, diverged moves.Observation) {
	a, b, c = beginWithThree(s)
	s.Clients.PrepareTail(a, count)
	leaveBehind(s, a, c)
	connect(b, c)
	hasTail := leaveTail(s, a, count, least, b, c)
	s.Leaders.AwaitElected(b, c)
	return a, b, c, moves.All(hasTail, s.Clients.Acknowledged())
}

// unseenArrival is the observation that a message has arrived late. A correct node ignores it, so it leaves no trace,
// and a node that has closed its connection meanwhile never gets it.
func unseenArrival(message string) moves.Observation {
	return moves.Hidden("only the messages between the nodes would show that %s arrived", message)
}
