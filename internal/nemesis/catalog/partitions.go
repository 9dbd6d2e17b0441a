package catalog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

type Partition struct{}

// Kinds of partitions.
const (
	halves         = "halves"
	randomHalves   = "random-halves"
	isolate        = "isolate"
	isolateLeader  = "isolate-leader"
	leaderMinority = "leader-minority"
	majoritiesRing = "majorities-ring"
	bridge         = "bridge"
	nonTransitive  = "non-transitive"
	oneWay         = "one-way"
	GivenLinks     = "links"
	fromClients    = "clients"
)

// minPeriod leaves time to verify each half of a period.
const minPeriod = 200 * time.Millisecond

// partitionKind is a kind of partition: its default target, and which pairs it cuts.
type partitionKind struct {
	Name    string
	meaning string
	target  string // a role
	// Side: the target is one side, from which clients can be cut too.
	Side   bool
	grudge func(Scene) (grudge, error)
}

var PartitionKinds = []partitionKind{
	{halves, "the target and the rest, or two random halves if the target is all", All, true, grudgeOfHalves},
	{randomHalves, "two random sides of any size", All, false, grudgeOfRandomHalves},
	{isolate, "a single node is cut off", One, true, grudgeOfIsolated},
	{isolateLeader, "the leader is cut off", Leader, true, grudgeOfIsolated},
	{leaderMinority, "the leader is cut off with the largest possible minority", Leader, true, grudgeOfLeaderMinority},
	{
		majoritiesRing, "every node reaches exactly a majority, and no two the same; with 3, 7, 11 … nodes one node " +
			"reaches one more", All, false, grudgeOfMajorities,
	},
	{bridge, "two halves, and the target, a single node, reaches both", One, false, grudgeOfBridge},
	{
		nonTransitive, "of three nodes the first and the last do not reach each other; a single target is the node in " +
			"the middle", All, false, grudgeOfChain,
	},
	{oneWay, "like halves, with direction out by default", Leader, true, grudgeOfOneWay},
	{GivenLinks, "the pairs in the parameter pairs", All, false, grudgeOfLinks},
	{fromClients, "clients do not reach the target; the nodes reach each other", One, false, grudgeOfClients},
}

func kindNamed(name string) partitionKind {
	at := slices.IndexFunc(PartitionKinds, func(k partitionKind) bool { return k.Name == name })
	return PartitionKinds[at] // the parameters are valid
}

func (Partition) About() About {
	var names, meanings []string
	for _, kind := range PartitionKinds {
		names, meanings = append(names, kind.Name), append(meanings, kind.Name+": "+kind.meaning)
	}
	return About{
		Name: "partition", Group: "partition",
		Effect:        histories.FaultEffect{Links: true, CutsLinks: true, TakesLeader: true},
		OnlyTakesAway: func(p schedule.Params) bool { return p.Is("kind", "isolate") },
		Meaning: "drops or holds the traffic between some nodes without resetting their connections, like a broken " +
			"switch. It covers IPv4 and IPv6",
		Params: []schedule.Param{
			{Name: "kind", Default: halves, Allowed: names, Meaning: strings.Join(meanings, "; ")},
			{
				Name: "direction", Default: bothWays, Allowed: []string{bothWays, outgoing, incoming},
				Meaning: "which direction is cut: both; out, what the side of the target sends; in, what it receives. " +
					"If neither side is the target's, one is chosen at random; a ring is cut clockwise or anticlockwise",
			},
			{
				Name: "clients", Default: "keep", Allowed: []string{"keep", "cut", "only"},
				Meaning: "keep: clients reach every node; cut: clients do not reach the side of the target; only: clients " +
					"reach only that side",
			},
			{
				Name: "pairs", Kind: Text,
				Meaning: "for links: n1>n2,n2-n3 cuts what n1 sends to n2, and both directions between n2 and n3; client stands " +
					"for all clients",
			},
			{
				Name: "chain", Kind: Text,
				Meaning: "for non-transitive: three nodes or groups, n1-n2-n3 or n1+n4-n2-n3, of which the first and the last " +
					"do not reach each other; default: three random nodes of the target",
			},
			{
				Name: "period", Kind: Duration, Default: "0s", Least: "0s", Most: "1h",
				Meaning: "the partition flaps: cut for half of each period, open for the other half; 0s for a steady partition, " +
					"otherwise at least " + minPeriod.String(),
			},
			{
				Name: "connections", Default: "keep", Allowed: []string{"keep", "reset"},
				Meaning: "keep: TCP delivers what was sent over a cut link when it is healed; reset: the connections of the " +
					"cut links are reset just before that, so their data is lost. This works where `packet` can reset, and in " +
					"virtual time",
			},
		},
		Target: func(params Params) string { return kindNamed(params["kind"]).target },
		Needs: func(params Params) []string {
			needs := []string{faultspec.Partitions}
			if params.Is("kind", fromClients) || !params.Is("clients", "keep") ||
				strings.Contains(params["pairs"], clusters.Client) {
				needs = append(needs, faultspec.Clients)
			}
			if params.Is("connections", "reset") {
				needs = append(needs, faultspec.PacketReset)
			}
			return needs
		},
		NeedsInVirtualTime: func(params Params) []string {
			if params.Is("connections", "reset") {
				return []string{faultspec.CutResets}
			}
			return nil
		},
		Cards: partitionTemplates,
	}
}

var partitionTemplates = []schedule.StepTemplate{
	template(Leader, KindOf(isolateLeader), 1, 2),
	template(Leader, KindAnd(oneWay, "direction", outgoing), 2, 2),
	template(Leader, KindAnd(oneWay, "direction", incoming), 2, 2),
	template(All, KindOf(halves), 2, 2),
	template(All, KindOf(randomHalves), 2, 3),
	template(All, KindOf(majoritiesRing), 2, 3),
	template(One, KindOf(bridge), 2, 3),
	template(Leader, KindOf(leaderMinority), 2, 4),
	template(One, KindOf(isolate), 3, 2),
	template(Minority, KindOf(halves), 3, 3),
	template(One, KindAnd(oneWay, "direction", outgoing), 3, 2),
	template(All, KindOf(nonTransitive), 3, 3),
	template(Leader, KindOf(nonTransitive), 3, 3),
	template(All, KindAnd(majoritiesRing, "direction", outgoing), 3, 4),
	template(Leader, KindAnd(leaderMinority, "direction", outgoing), 3, 4),
	template(Leader, KindAnd(isolateLeader, "clients", "cut"), 3, 2),
	template(Leader, KindOf(fromClients), 3, 1),
	template(Minority, KindAnd(fromClients, "direction", outgoing), 3, 3),
	template(Leader, KindAnd(isolateLeader, "period", "1s"), 3, 2),
	template(All, KindAnd(randomHalves, "period", "600ms"), 3, 3),
}

// KindOf returns the parameters of a kind.
func KindOf(kind string) map[string]string { return map[string]string{"kind": kind} }

// KindAnd returns the parameters of a kind with further names and values.
func KindAnd(kind string, more ...string) map[string]string {
	params := KindOf(kind)
	for i := 0; i < len(more); i += 2 {
		params[more[i]] = more[i+1]
	}
	return params
}

func (Partition) Plan(scene Scene) (Planned, error) {
	kind := kindNamed(scene.Params["kind"])
	if len(scene.Nodes) < 2 && kind.Name != fromClients && kind.Name != GivenLinks {
		return Planned{}, &schedule.Error{
			Key: "fault", Value: "partition", Allowed: "another fault, or kind " + fromClients +
				": a single node cannot be partitioned",
		}
	}
	if err := checkParams(kind, scene.Params); err != nil {
		return Planned{}, err
	}
	g, err := kind.grudge(scene)
	if err != nil {
		return Planned{Nodes: scene.Targets}, err
	}
	switch scene.Params["clients"] {
	case "cut":
		g.pairs = append(g.pairs, apart(g.sides[0], []string{clusters.Client}, directionOf(scene))...)
		g.detail += ", clients with the rest"
	case "only":
		g.pairs = append(g.pairs, apart(g.sides[1], []string{clusters.Client}, bothWays)...)
		g.detail += ", clients with " + strings.Join(g.sides[0], " ")
	}
	period := scene.Params.Duration("period")
	if period > 0 {
		g.detail += fmt.Sprintf(", flapping every %s", period)
	}
	schedule.SortPairs(g.pairs)
	return Planned{Nodes: scene.Targets, Pairs: g.pairs, Flaps: period > 0, Sides: g.sides, Detail: g.detail}, nil
}

// checkParams rejects parameters that the kind does not use.
func checkParams(kind partitionKind, params Params) error {
	wrong := func(name, allowed string) error {
		return &schedule.Error{Key: "params." + name, Value: params[name], Allowed: allowed + " for " + kind.Name}
	}
	period := params.Duration("period")
	switch {
	case !params.Is("clients", "keep") && !kind.Side:
		return wrong("clients", "keep")
	case params["chain"] != "" && kind.Name != nonTransitive:
		return wrong("chain", "nothing")
	case params["pairs"] != "" && kind.Name != GivenLinks:
		return wrong("pairs", "nothing")
	case kind.Name == GivenLinks && !params.Is("direction", bothWays):
		return wrong("direction", "both, or nothing, since each of the pairs has its own direction,")
	case period > 0 && period < minPeriod:
		return wrong("period", fmt.Sprintf("0s, or at least %s,", minPeriod))
	}
	return nil
}

// A grudge is which nodes do not receive from which others. Everything in this file is a pure function of nodes,
// parameters and a source of random numbers.
type grudge struct {
	pairs  []faultspec.Pair
	sides  [][]string // see Planned.Sides
	detail string
}

// Directions in which a cut works, as seen from the side of the target.
const (
	bothWays = "both"
	outgoing = "out"
	incoming = "in"
)

// directionOf returns the direction of a cut. The kind one-way is never both ways.
func directionOf(scene Scene) string {
	if scene.Params.Is("kind", oneWay) && scene.Params.Is("direction", bothWays) {
		return outgoing
	}
	return scene.Params["direction"]
}

// apart returns the pairs from one side to the other, or back, or both.
func apart(side, rest []string, direction string) []faultspec.Pair {
	switch direction {
	case outgoing:
		return schedule.Between(side, rest)
	case incoming:
		return schedule.Between(rest, side)
	default:
		return append(schedule.Between(side, rest), schedule.Between(rest, side)...)
	}
}

// twoSides cuts one side off from the rest.
func twoSides(side, rest []string, direction string) grudge {
	divider := map[string]string{bothWays: " | ", outgoing: " -/-> ", incoming: " <-/- "}[direction]
	return grudge{
		pairs:  apart(side, rest, direction),
		sides:  [][]string{side, rest},
		detail: strings.Join(side, " ") + divider + strings.Join(rest, " "),
	}
}

// wrongTarget returns an error with the targets that a kind allows.
func wrongTarget(scene Scene, allowed string) error {
	value := scene.Target
	if !slices.Contains(schedule.Roles, value) {
		value = strings.Join(scene.Targets, ",")
	}
	return &schedule.Error{Key: "target", Value: value, Allowed: allowed + " for " + scene.Params["kind"]}
}

// oneNode is the target that some kinds need.
const oneNode = "one node: " + One + ", " + Leader + ", or a name,"

func grudgeOfHalves(scene Scene) (grudge, error) {
	side, rest := scene.Targets, schedule.Without(scene.Nodes, scene.Targets)
	if len(rest) == 0 {
		side = schedule.Choose(scene.Nodes, len(scene.Nodes)/2, scene.Random)
		rest = schedule.Without(scene.Nodes, side)
	}
	return twoSides(side, rest, directionOf(scene)), nil
}

func grudgeOfRandomHalves(scene Scene) (grudge, error) {
	if len(scene.Targets) < len(scene.Nodes) {
		return grudge{}, wrongTarget(scene, "all, or nothing,")
	}
	side := RandomSide(scene.Nodes, scene.Random)
	return twoSides(side, schedule.Without(scene.Nodes, side), directionOf(scene)), nil
}

// maxTries bounds randomSide. With two nodes all tries fail once in 2^64 times.
const maxTries = 64

// RandomSide returns a side that is neither empty nor all nodes. Each split of the nodes in two is equally likely, so
// most are uneven.
func RandomSide(nodes []string, random *rand.Rand) []string {
	for range maxTries {
		side := lists.Filter(nodes, func(string) bool { return random.IntN(2) == 0 })
		if len(side) > 0 && len(side) < len(nodes) {
			return side
		}
	}
	return nodes[:1]
}

func grudgeOfIsolated(scene Scene) (grudge, error) {
	if scene.Params.Is("kind", isolateLeader) && scene.Target != Leader {
		return grudge{}, wrongTarget(scene, "leader, or nothing,")
	}
	if len(scene.Targets) != 1 {
		return grudge{}, wrongTarget(scene, oneNode)
	}
	return twoSides(scene.Targets, schedule.Without(scene.Nodes, scene.Targets), directionOf(scene)), nil
}

func grudgeOfLeaderMinority(scene Scene) (grudge, error) {
	if scene.Target != Leader {
		return grudge{}, wrongTarget(scene, "leader, or nothing,")
	}
	others := schedule.Without(scene.Nodes, scene.Targets)
	rest := schedule.Choose(others, len(scene.Nodes)-len(scene.Nodes)/2, scene.Random)
	return twoSides(schedule.Without(scene.Nodes, rest), rest, directionOf(scene)), nil
}

func grudgeOfMajorities(scene Scene) (grudge, error) {
	if len(scene.Targets) < len(scene.Nodes) || len(scene.Nodes) < 3 {
		return grudge{}, wrongTarget(scene, "all, of at least 3 nodes,")
	}
	return majorities(scene.Nodes, directionOf(scene), scene.Random), nil
}

// majorities lets every node reach exactly a majority, itself included, and no two the same one, in both directions. So
// each can win an election, and any two majorities have different nodes in common.
//
// The nodes are on a ring in random order. A majority of n is a node and n/2 others. If n/2 is even, these are the
// nearest on either side, the same number on each. If it is odd, one is missing: the node opposite on the ring, if
// there is one, that is if n is even. With 3, 7, 11 … nodes there is none, and it is impossible: the connections would
// have n times n/2 ends, an odd number. Then one node, and only that one, reaches one more. The nodes half a ring apart
// form a cycle through all, since n/2 and n have no common divisor; every other connection of that cycle gives each
// node one more, and the last node closes it.
//
// Jepsen has this exactly for 5 nodes. For more it adds random connections until all have a majority, so some have
// more, and two may have the same.
func majorities(nodes []string, direction string, random *rand.Rand) grudge {
	n := len(nodes)
	order := slices.Clone(nodes)
	random.Shuffle(n, func(i, j int) { order[i], order[j] = order[j], order[i] })
	g := grudge{detail: "ring " + strings.Join(order, " ")}
	if n == 3 {
		g.detail = fmt.Sprintf("line %s %s %s", order[1], order[0], order[2])
	}
	for i := range n {
		for j := range n {
			// Half of the cut pairs lead clockwise, and their opposites do not. A one-way cut spares one half.
			spared := outgoing
			if isClockwise(n, i, j) {
				spared = incoming
			}
			if ringReaches(n, i, j) || direction == spared {
				continue
			}
			g.pairs = append(g.pairs, faultspec.Pair{From: order[i], To: order[j]})
		}
	}
	if direction != bothWays {
		g.detail += ", " + map[string]string{outgoing: "cut clockwise only", incoming: "cut anticlockwise only"}[direction]
	}
	return g
}

// ringReaches reports whether positions i and j on a ring of n reach each other.
func ringReaches(n, i, j int) bool {
	distance := min((i-j+n)%n, (j-i+n)%n)
	others := n / 2
	switch {
	case distance <= others/2:
		return true
	case others%2 == 0:
		return false
	case n%2 == 0:
		return distance == n/2
	case distance != n/2:
		return false
	}
	// The position k steps of n/2 from 0 is k(n-1)/2. That times -2 is k, so -2i is the number of steps to i.
	a, b := (n-i)*2%n, (n-j)*2%n
	a, b = min(a, b), max(a, b)
	return b == a+1 && a%2 == 0 || a == 0 && b == n-1
}

// isClockwise reports whether the shorter way from position i to j of a ring is clockwise. Between opposite positions,
// the way from the lower one is.
func isClockwise(n, i, j int) bool {
	distance := (j - i + n) % n
	if 2*distance == n {
		return i < j
	}
	return 2*distance < n
}

// grudgeOfBridge cuts all nodes but one into halves. That one reaches both.
func grudgeOfBridge(scene Scene) (grudge, error) {
	if len(scene.Targets) != 1 || len(scene.Nodes) < 3 {
		return grudge{}, wrongTarget(scene, oneNode+" of at least 3,")
	}
	others := schedule.Without(scene.Nodes, scene.Targets)
	one := schedule.Choose(others, len(others)/2, scene.Random)
	other := schedule.Without(others, one)
	g := twoSides(one, other, directionOf(scene))
	g.detail = fmt.Sprintf("%s, %s reaches both", g.detail, scene.Targets[0])
	g.sides = [][]string{schedule.Without(scene.Nodes, other), schedule.Without(scene.Nodes, one)}
	return g, nil
}

// grudgeOfChain cuts the first of three groups off from the last. Both reach the one in the middle, and all other
// nodes.
func grudgeOfChain(scene Scene) (grudge, error) {
	var chain [3][]string
	var ok bool
	if text := scene.Params["chain"]; text != "" {
		if chain, ok = parseChain(text, scene.Nodes); !ok {
			return grudge{}, &schedule.Error{
				Key: "params.chain", Value: text, Allowed: "three groups of " + strings.Join(scene.Nodes, ", ") +
					", each node once, as in n1-n2-n3 or n1+n4-n2-n3",
			}
		}
	} else if chain, ok = randomChain(scene.Nodes, scene.Targets, scene.Random); !ok {
		return grudge{}, wrongTarget(scene, "one node or at least three, of at least 3 nodes,")
	}
	first, middle, last := chain[0], chain[1], chain[2]
	g := twoSides(first, last, directionOf(scene))
	g.detail = fmt.Sprintf("%s, both reach %s", g.detail, strings.Join(middle, " "))
	g.sides = [][]string{schedule.Without(scene.Nodes, last), schedule.Without(scene.Nodes, first)}
	return g, nil
}

// randomChain returns three random targets. A single target is in the middle, between two other nodes.
func randomChain(nodes, targets []string, random *rand.Rand) (chain [3][]string, ok bool) {
	from, middle := targets, ""
	if len(targets) == 1 {
		from, middle = schedule.Without(nodes, targets), targets[0]
	}
	order := slices.Clone(from)
	random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	if middle != "" && len(order) >= 2 {
		order = []string{order[0], middle, order[1]}
	}
	if len(order) < 3 {
		return chain, false
	}
	for i := range chain {
		chain[i] = order[i : i+1]
	}
	return chain, true
}

// parseChain parses three groups of nodes: n1-n2+n4-n3.
func parseChain(text string, nodes []string) (chain [3][]string, ok bool) {
	groups := strings.Split(text, "-")
	if len(groups) != len(chain) {
		return chain, false
	}
	seen := make(map[string]bool)
	for i, group := range groups {
		for name := range strings.SplitSeq(group, "+") {
			name = strings.TrimSpace(name)
			if seen[name] || !slices.Contains(nodes, name) {
				return chain, false
			}
			seen[name] = true
			chain[i] = append(chain[i], name)
		}
	}
	return chain, true
}

func grudgeOfOneWay(scene Scene) (grudge, error) {
	if len(scene.Targets) == len(scene.Nodes) {
		return grudge{}, wrongTarget(scene, "not all nodes")
	}
	return grudgeOfHalves(scene)
}

func grudgeOfLinks(scene Scene) (grudge, error) {
	if len(scene.Targets) < len(scene.Nodes) {
		return grudge{}, wrongTarget(scene, "all, or nothing,")
	}
	pairs, ok := parsePairs(scene.Params.Names("pairs"), scene.Nodes)
	if !ok {
		return grudge{}, &schedule.Error{
			Key: "params.pairs", Value: scene.Params["pairs"],
			Allowed: fmt.Sprintf("pairs of %s, %s, joined by commas: n1>n2 for one direction, n1-n2 for both",
				strings.Join(scene.Nodes, ", "), clusters.Client),
		}
	}
	return grudge{pairs: pairs, detail: "links " + schedule.DescribePairs(pairs)}, nil
}

// parsePairs parses pairs of nodes, or of a node and clients: n1>n2 is one direction, n1-n2 both. It returns each pair
// once, in order.
func parsePairs(texts []string, nodes []string) (pairs []faultspec.Pair, ok bool) {
	for _, text := range texts {
		one, other, oneWay := strings.Cut(text, ">")
		if !oneWay {
			one, other, ok = strings.Cut(text, "-")
			if !ok {
				return nil, false
			}
		}
		one, other = strings.TrimSpace(one), strings.TrimSpace(other)
		for _, name := range []string{one, other} {
			if name != clusters.Client && !slices.Contains(nodes, name) {
				return nil, false
			}
		}
		if one == other {
			return nil, false
		}
		pairs = append(pairs, faultspec.Pair{From: one, To: other})
		if !oneWay {
			pairs = append(pairs, faultspec.Pair{From: other, To: one})
		}
	}
	schedule.SortPairs(pairs)
	return slices.Compact(pairs), len(pairs) > 0
}

func grudgeOfClients(scene Scene) (grudge, error) {
	g := twoSides(scene.Targets, []string{clusters.Client}, directionOf(scene))
	g.sides = [][]string{scene.Nodes}
	return g, nil
}
