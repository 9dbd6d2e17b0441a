package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

type BadNetwork struct{}

// Kinds of the fault.
const (
	delayPackets     = "delay"
	losePackets      = "loss"
	duplicatePackets = "duplicate"
	reorderPackets   = "reorder"
	corruptPackets   = "corrupt"
	limitRate        = "rate"
	resetStreams     = "reset"
	garbleStreams    = "garble"
)

// packetKind is a kind of the fault: the ability that it needs, and how its hits are counted.
type packetKind struct {
	Name, meaning, needs string
	Hits                 func(faultspec.Count) uint64
	Every                bool // every packet is hit, not only a share of them
}

var PacketKinds = []packetKind{
	{
		delayPackets, "packets arrive later", faultspec.PacketDelay,
		func(c faultspec.Count) uint64 { return c.Delayed }, true,
	},
	{
		losePackets, "a share of the packets is lost", faultspec.PacketLoss, func(c faultspec.Count) uint64 {
			return c.Lost
		}, false,
	},
	{
		duplicatePackets, "a share of the packets arrives twice", faultspec.PacketDuplicate, func(c faultspec.Count) uint64 {
			return c.Duplicated
		}, false,
	},
	{
		reorderPackets, "packets arrive later, except for a share that overtakes them", faultspec.PacketReorder,
		func(c faultspec.Count) uint64 {
			return c.Reordered
		}, false,
	},
	{
		corruptPackets, "a share of the packets has a wrong bit, which checksums detect, so these packets are lost",
		faultspec.PacketCorrupt, func(c faultspec.Count) uint64 { return c.Corrupted }, false,
	},
	{
		limitRate, "limited bandwidth: packets queue for half a second at most, and the rest is lost", faultspec.PacketRate,
		func(c faultspec.Count) uint64 { return c.Limited + c.Overflowed }, true,
	},
	{
		resetStreams, "a share of the packets resets its connection in the middle of the data, and everything in flight " +
			"is lost", faultspec.PacketReset, func(c faultspec.Count) uint64 { return c.Reset }, false,
	},
	{
		garbleStreams, "a share of the packets has a wrong bit that TCP's checksum misses, so the program reads it. " +
			"Packets of a rare size, such as those of a snapshot, are hit more often",
		faultspec.PacketGarble, func(c faultspec.Count) uint64 { return c.Corrupted }, false,
	},
}

func (BadNetwork) About() About {
	var names, meanings []string
	for _, kind := range PacketKinds {
		names = append(names, kind.Name)
		meanings = append(meanings, kind.Name+": "+kind.meaning)
	}
	return About{
		Name: "packet", Group: "packet",
		Effect:  histories.FaultEffect{Links: true},
		Meaning: "degrades the network between the target and the other nodes. Overlapping faults add up",
		Params: []schedule.Param{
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
				Meaning: "for loss, duplicate, reorder, corrupt, reset and garble: the share of the packets, at random",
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
		Needs: packetNeeds, NeedsInVirtualTime: packetNeeds,
		Beyond: func(params Params) schedule.Assumption {
			if !params.Is("kind", garbleStreams) {
				return schedule.Assumption{}
			}
			return schedule.Assumption{
				Why:      "a message arrives as it was sent, or not at all (Raft paper, section 2: failures are not Byzantine)",
				Corrupts: true, Detectable: true,
			}
		},
		Cards: []schedule.StepTemplate{
			template(Leader, KindAnd(delayPackets, "jitter", "50ms"), 1, 2),
			template(All, KindAnd(losePackets, "share", "0.1"), 2, 2),
			template(Leader, KindAnd(losePackets, "share", "0.4"), 3, 2),
			template(Minority, KindAnd(delayPackets, "by", "250ms", "direction", outgoing), 3, 3),
			template(All, KindAnd(delayPackets, "by", "30ms"), 3, 2),
			template(All, KindOf(duplicatePackets), 3, 2),
			template(All, KindAnd(reorderPackets, "by", "20ms"), 3, 2),
			template(Leader, KindOf(corruptPackets), 3, 2),
			template(Leader, KindAnd(limitRate, "rate", "32KiB"), 3, 2),
			template(One, KindAnd(losePackets, "direction", incoming), 3, 2),
		},
	}
}

func packetNeeds(params Params) []string { return []string{PacketKindOf(params).needs} }

func PacketKindOf(params Params) packetKind {
	at := slices.IndexFunc(PacketKinds, func(kind packetKind) bool { return kind.Name == params["kind"] })
	return PacketKinds[at] // the parameters are valid
}

// pairsOf returns the links of a step of a fault, in order: those of its parameter pairs, or of its target.
func pairsOf(scene Scene, fault string) ([]faultspec.Pair, error) {
	p := scene.Params
	if p["pairs"] == "" && len(scene.Nodes) < 2 {
		return nil, &schedule.Error{Key: "fault", Value: fault, Allowed: "another fault: a single node has no network"}
	}
	pairs := linksOf(scene)
	if p["pairs"] != "" {
		var ok bool
		pairs, ok = parsePairs(p.Names("pairs"), scene.Nodes)
		ofClients := func(p faultspec.Pair) bool { return p.From == clusters.Client || p.To == clusters.Client }
		if !ok || slices.ContainsFunc(pairs, ofClients) {
			return nil, &schedule.Error{
				Key: "params.pairs", Value: p["pairs"], Allowed: "pairs of " + strings.Join(scene.Nodes, ", ") +
					", joined by commas: n1>n2 for one direction, n1-n2 for both",
			}
		}
	}
	schedule.SortPairs(pairs)
	return pairs, nil
}

func (BadNetwork) Plan(scene Scene) (Planned, error) {
	p := scene.Params
	pairs, err := pairsOf(scene, "packet")
	if err != nil {
		return Planned{}, err
	}
	if p.Duration("jitter") > p.Duration("by") {
		return Planned{}, &schedule.Error{Key: "params.jitter", Value: p["jitter"], Allowed: "at most the delay, " + p["by"]}
	}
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

func describeLinks(scene Scene, pairs []faultspec.Pair) string {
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
func linksOf(scene Scene) []faultspec.Pair {
	return slices.DeleteFunc(schedule.AllPairs(scene.Nodes), func(pair faultspec.Pair) bool {
		sends := slices.Contains(scene.Targets, pair.From)
		receives := slices.Contains(scene.Targets, pair.To)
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

func shapeOf(params Params) faultspec.Shape {
	share := params.Number("share")
	switch params["kind"] {
	case delayPackets:
		return faultspec.Shape{Delay: params.Duration("by"), Jitter: params.Duration("jitter")}
	case losePackets:
		return faultspec.Shape{Loss: share}
	case duplicatePackets:
		return faultspec.Shape{Duplicate: share}
	case reorderPackets:
		return faultspec.Shape{Delay: params.Duration("by"), Reorder: share}
	case corruptPackets:
		return faultspec.Shape{Corrupt: share}
	case garbleStreams:
		return faultspec.Shape{Garble: share}
	case resetStreams:
		return faultspec.Shape{Reset: share}
	default:
		return faultspec.Shape{Rate: params.Size("rate")}
	}
}
