package nemesis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// partition cuts directed pairs of nodes, and of nodes and clients.
type partition struct{}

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
	givenLinks     = "links"
	fromClients    = "clients"
)

// minPeriod leaves time to verify each half of a period.
const minPeriod = 200 * time.Millisecond

// partitionKind is a kind of partition: its default target, and which pairs it cuts.
type partitionKind struct {
	name    string
	meaning string
	target  string // a role
	// side: the target is one side, from which clients can be cut too.
	side   bool
	grudge func(Scene) (grudge, error)
}

var partitionKinds = []partitionKind{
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
	{givenLinks, "the pairs in the parameter pairs", All, false, grudgeOfLinks},
	{fromClients, "clients do not reach the target; the nodes reach each other", One, false, grudgeOfClients},
}

func kindNamed(name string) partitionKind {
	at := slices.IndexFunc(partitionKinds, func(k partitionKind) bool { return k.name == name })
	return partitionKinds[at] // the parameters are valid
}

func (partition) About() About {
	var names, meanings []string
	for _, kind := range partitionKinds {
		names, meanings = append(names, kind.name), append(meanings, kind.name+": "+kind.meaning)
	}
	return About{
		Name: "partition", Group: "partition",
		Effect: histories.FaultEffect{Links: true, TakesLeader: true},
		Meaning: "drops or holds what some nodes send to others, without a reset, like a broken switch. It covers IPv4 " +
			"and IPv6",
		Params: []Param{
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
		},
		Target: func(params Params) string { return kindNamed(params["kind"]).target },
		Needs: func(params Params) []string {
			if params.Is("kind", fromClients) || !params.Is("clients", "keep") ||
				strings.Contains(params["pairs"], clusters.Client) {
				return []string{agent.Partitions, agent.Clients}
			}
			return []string{agent.Partitions}
		},
		Cards: partitionCards,
	}
}

var partitionCards = []Card{
	card(Leader, kindOf(isolateLeader), 1, 2),
	card(Leader, kindAnd(oneWay, "direction", outgoing), 2, 2),
	card(Leader, kindAnd(oneWay, "direction", incoming), 2, 2),
	card(All, kindOf(halves), 2, 2),
	card(All, kindOf(randomHalves), 2, 3),
	card(All, kindOf(majoritiesRing), 2, 3),
	card(One, kindOf(bridge), 2, 3),
	card(Leader, kindOf(leaderMinority), 2, 4),
	card(One, kindOf(isolate), 3, 2),
	card(Minority, kindOf(halves), 3, 3),
	card(One, kindAnd(oneWay, "direction", outgoing), 3, 2),
	card(All, kindOf(nonTransitive), 3, 3),
	card(Leader, kindOf(nonTransitive), 3, 3),
	card(All, kindAnd(majoritiesRing, "direction", outgoing), 3, 4),
	card(Leader, kindAnd(leaderMinority, "direction", outgoing), 3, 4),
	card(Leader, kindAnd(isolateLeader, "clients", "cut"), 3, 2),
	card(Leader, kindOf(fromClients), 3, 1),
	card(Minority, kindAnd(fromClients, "direction", outgoing), 3, 3),
	card(Leader, kindAnd(isolateLeader, "period", "1s"), 3, 2),
	card(All, kindAnd(randomHalves, "period", "600ms"), 3, 3),
}

// kindOf returns the parameters of a kind.
func kindOf(kind string) map[string]string { return map[string]string{"kind": kind} }

// kindAnd returns the parameters of a kind with further names and values.
func kindAnd(kind string, more ...string) map[string]string {
	params := kindOf(kind)
	for i := 0; i < len(more); i += 2 {
		params[more[i]] = more[i+1]
	}
	return params
}

func (partition) Plan(scene Scene) (Planned, error) {
	kind := kindNamed(scene.Params["kind"])
	if len(scene.Nodes) < 2 && kind.name != fromClients && kind.name != givenLinks {
		return Planned{}, &ScheduleError{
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
		return &ScheduleError{Key: "params." + name, Value: params[name], Allowed: allowed + " for " + kind.name}
	}
	period := params.Duration("period")
	switch {
	case !params.Is("clients", "keep") && !kind.side:
		return wrong("clients", "keep")
	case params["chain"] != "" && kind.name != nonTransitive:
		return wrong("chain", "nothing")
	case params["pairs"] != "" && kind.name != givenLinks:
		return wrong("pairs", "nothing")
	case kind.name == givenLinks && !params.Is("direction", bothWays):
		return wrong("direction", "both, or nothing, since each of the pairs has its own direction,")
	case period > 0 && period < minPeriod:
		return wrong("period", fmt.Sprintf("0s, or at least %s,", minPeriod))
	}
	return nil
}

func (partition) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	took, lines, err := i.network.Cut(ctx, p.ID, p.Pairs)
	return Proof{Took: took, Lines: lines}, err
}

// Sustain lets the partition flap. It is cut already.
func (partition) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	period := p.Params.Duration("period")
	if period == 0 {
		return nil, nil
	}
	began, opened, closed := time.Now(), 0, 0
	for next := began.Add(period / 2); control.Sleep(ctx, time.Until(next)); {
		open := opened == closed
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
		err := i.network.Flap(uncut, p.ID, p.Pairs, open)
		cancel()
		if err != nil {
			return nil, err
		}
		if open {
			opened++
		} else {
			closed++
		}
		if next = next.Add(period / 2); next.Before(time.Now()) {
			next = time.Now() // verification took longer: the next change is late, not skipped
		}
	}
	return []string{
		fmt.Sprintf("flapped every %s: opened %d times and cut again %d times, each verified by probes", period, opened,
			closed),
	}, nil
}

func (partition) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	took, lines, err := i.network.Restore(ctx, p.ID, p.Pairs)
	return Proof{Took: took, Lines: lines}, err
}
