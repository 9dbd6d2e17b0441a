package nemesis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/agent/packets"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/network"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// badNetwork delays, loses, duplicates, reorders or corrupts packets between nodes, limits the bandwidth, or resets
// connections.
type badNetwork struct{}

// Kinds of the fault.
const (
	delayPackets     = "delay"
	losePackets      = "loss"
	duplicatePackets = "duplicate"
	reorderPackets   = "reorder"
	corruptPackets   = "corrupt"
	limitRate        = "rate"
	resetStreams     = "reset"
)

// packetKind is a kind of the fault: the ability that it needs, and how its hits are counted.
type packetKind struct {
	name, meaning, needs string
	hits                 func(packets.Count) uint64
	every                bool // packet is hit, else a share of them
}

var packetKinds = []packetKind{
	{delayPackets, "packets arrive later", agent.PacketDelay, func(c packets.Count) uint64 { return c.Delayed }, true},
	{
		losePackets, "a share of the packets is lost", agent.PacketLoss, func(c packets.Count) uint64 {
			return c.Lost
		}, false,
	},
	{
		duplicatePackets, "a share of the packets arrives twice", agent.PacketDuplicate, func(c packets.Count) uint64 {
			return c.Duplicated
		}, false,
	},
	{
		reorderPackets, "packets arrive later, except for a share that overtakes them", agent.PacketReorder,
		func(c packets.Count) uint64 {
			return c.Reordered
		}, false,
	},
	{
		corruptPackets, "a share of the packets has a wrong bit, which checksums detect, so these packets are lost",
		agent.PacketCorrupt, func(c packets.Count) uint64 { return c.Corrupted }, false,
	},
	{
		limitRate, "limited bandwidth: packets queue for half a second at most, and the rest is lost", agent.PacketRate,
		func(c packets.Count) uint64 { return c.Limited + c.Overflowed }, true,
	},
	{
		resetStreams, "a share of the packets resets its connection in the middle of the data, and everything in flight " +
			"is lost", agent.PacketReset, func(c packets.Count) uint64 { return c.Reset }, false,
	},
}

func (badNetwork) About() About {
	var names, meanings []string
	for _, kind := range packetKinds {
		names, meanings = append(names, kind.name), append(meanings, kind.name+": "+kind.meaning)
	}
	return About{
		Name: "packet", Group: "packet",
		Effect:  histories.FaultEffect{Links: true},
		Meaning: "degrades the network between the target and the other nodes. Overlapping faults add up",
		Params: []Param{
			{Name: "kind", Default: delayPackets, Allowed: names, Meaning: strings.Join(meanings, "; ")},
			{
				Name: "by", Kind: Duration, Default: "100ms", Least: "1ms", Most: "5s", Meaning: "for delay and reorder: the delay",
			},
			{
				Name: "jitter", Kind: Duration, Default: "0s", Least: "0s", Most: "5s",
				Meaning: "for delay: the delay varies by up to this much in either direction, evenly distributed; packets keep " +
					"their order. At most the delay",
			},
			{
				Name: "share", Kind: Number, Default: "0.2", Least: "0.001", Most: "0.9",
				Meaning: "for loss, duplicate, reorder, corrupt and reset: the share of the packets, at random",
			},
			{
				Name: "rate", Kind: Size, Default: "64KiB", Least: "4KiB", Most: "1024GiB",
				Meaning: "for rate: bytes per second, for each pair and direction",
			},
			{
				Name: "direction", Default: bothWays, Allowed: []string{bothWays, outgoing, incoming},
				Meaning: "both; out: only what the target sends; in: only what it receives",
			},
			{
				Name: "pairs", Kind: Text,
				Meaning: "these links instead of those of the target: n1>n2,n2-n3 is what n1 sends to n2, and both directions " +
					"between n2 and n3",
			},
		},
		Target: func(params Params) string {
			if params["pairs"] != "" {
				return All
			}
			return One
		},
		Needs: func(params Params) []string { return []string{packetKindOf(params).needs} },
		Cards: []Card{
			card(Leader, kindAnd(delayPackets, "jitter", "50ms"), 1, 2),
			card(All, kindAnd(losePackets, "share", "0.1"), 2, 2),
			card(Leader, kindAnd(losePackets, "share", "0.4"), 3, 2),
			card(Minority, kindAnd(delayPackets, "by", "250ms", "direction", outgoing), 3, 3),
			card(All, kindAnd(delayPackets, "by", "30ms"), 3, 2),
			card(All, kindOf(duplicatePackets), 3, 2),
			card(All, kindAnd(reorderPackets, "by", "20ms"), 3, 2),
			card(Leader, kindOf(corruptPackets), 3, 2),
			card(Leader, kindAnd(limitRate, "rate", "32KiB"), 3, 2),
			card(One, kindAnd(losePackets, "direction", incoming), 3, 2),
		},
	}
}

func packetKindOf(params Params) packetKind {
	at := slices.IndexFunc(packetKinds, func(kind packetKind) bool { return kind.name == params["kind"] })
	return packetKinds[at] // the parameters are valid
}

func (badNetwork) Plan(scene Scene) (Planned, error) {
	p := scene.Params
	if p["pairs"] == "" && len(scene.Nodes) < 2 {
		return Planned{}, &ScheduleError{
			Key: "fault", Value: "packet", Allowed: "another fault: a single node has no network",
		}
	}
	pairs := linksOf(scene)
	if p["pairs"] != "" {
		var ok bool
		pairs, ok = parsePairs(p.Names("pairs"), scene.Nodes)
		if !ok || slices.ContainsFunc(pairs, control.OfClients) {
			return Planned{}, &ScheduleError{
				Key: "params.pairs", Value: p["pairs"], Allowed: "pairs of " + strings.Join(scene.Nodes, ", ") +
					", joined by commas: n1>n2 for one direction, n1-n2 for both",
			}
		}
	}
	if p.Duration("jitter") > p.Duration("by") {
		return Planned{}, &ScheduleError{Key: "params.jitter", Value: p["jitter"], Allowed: "at most the delay, " + p["by"]}
	}
	schedule.SortPairs(pairs)
	detail := p["kind"]
	switch p["kind"] {
	case delayPackets:
		detail += " by " + p["by"]
		if p.Duration("jitter") > 0 {
			detail += " ± " + p["jitter"]
		}
	case limitRate:
		detail += " " + p["rate"] + " per second"
	default:
		detail += fmt.Sprintf(" of %.3g %%", 100*p.Number("share"))
	}
	return Planned{
		Nodes: scene.Targets, Shaped: pairs, Shape: shapeOf(p), Detail: detail + ", " + describeLinks(scene, pairs),
	}, nil
}

func describeLinks(scene Scene, pairs []agent.Pair) string {
	target := strings.Join(scene.Targets, " ")
	switch {
	case scene.Params["pairs"] != "":
		return schedule.DescribePairs(pairs)
	case len(scene.Targets) == len(scene.Nodes):
		return "between all nodes"
	case scene.Params.Is("direction", outgoing):
		return "from " + target
	case scene.Params.Is("direction", incoming):
		return "to " + target
	default:
		return "to and from " + target
	}
}

// linksOf returns the links of the target: to and from the other nodes, and among its own.
func linksOf(scene Scene) []agent.Pair {
	return slices.DeleteFunc(schedule.AllPairs(scene.Nodes), func(pair agent.Pair) bool {
		sends, receives := slices.Contains(scene.Targets, pair.From), slices.Contains(scene.Targets, pair.To)
		switch scene.Params["direction"] {
		case outgoing:
			return !sends
		case incoming:
			return !receives
		default:
			return !sends && !receives
		}
	})
}

// degradationOf returns what a step does to the packets of each of its pairs.
func degradationOf(p Planned) network.Degradation {
	kind := packetKindOf(p.Params)
	d := network.Degradation{
		Kind: kind.name, Pairs: p.Shaped, Shape: p.Shape, Share: p.Params.Number("share"), Hits: kind.hits,
	}
	if kind.every {
		d.Share = 1
	}
	return d
}

func shapeOf(params Params) packets.Shape {
	share := params.Number("share")
	switch params["kind"] {
	case delayPackets:
		return packets.Shape{Delay: params.Duration("by"), Jitter: params.Duration("jitter")}
	case losePackets:
		return packets.Shape{Loss: share}
	case duplicatePackets:
		return packets.Shape{Duplicate: share}
	case reorderPackets:
		return packets.Shape{Delay: params.Duration("by"), Reorder: share}
	case corruptPackets:
		return packets.Shape{Corrupt: share}
	case resetStreams:
		return packets.Shape{Reset: share}
	default:
		return packets.Shape{Rate: params.Size("rate")}
	}
}

func (badNetwork) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	took, lines, err := i.network.Degrade(ctx, p.ID, degradationOf(p))
	return Proof{Took: took, Lines: lines}, err
}

const trafficPoll = 500 * time.Millisecond

// Sustain fails if the system sends nothing over the degraded links, or none of it is hit. Probes have shown before
// that it would be.
func (badNetwork) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	degradation, traffic := degradationOf(p), &network.Traffic{}
	for control.Sleep(ctx, trafficPoll) {
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
		i.network.Watch(uncut, degradation, traffic)
		cancel()
	}
	result := fmt.Sprintf("%s: the system sent %d packets over these links, and %d were hit", degradation.Kind,
		traffic.Packets, traffic.Hits)
	if traffic.Unaffected(degradation) {
		return nil, fmt.Errorf("%w: %s", errNoEffect, result)
	}
	return []string{result}, nil
}

func (badNetwork) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	took, lines, err := i.network.Repair(ctx, p.ID, degradationOf(p))
	return Proof{Took: took, Lines: lines}, err
}
