package nemesis

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/nemesis/network"
)

// badNetwork delays, loses, duplicates, reorders or corrupts packets between nodes, limits the bandwidth, or resets
// connections.
type badNetwork struct{ catalog.BadNetwork }

// degradationOf returns what a step does to the packets of each of its pairs.
func degradationOf(p Planned) network.Degradation {
	kind := catalog.PacketKindOf(p.Params)
	d := network.Degradation{
		Kind: kind.Name, Pairs: p.Shaped, Shape: p.Shape, Share: p.Params.Number("share"), Hits: kind.Hits,
	}
	if kind.Every {
		d.Share = 1
	}
	return d
}

func (badNetwork) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	took, lines, err := i.network.Degrade(ctx, p.ID, degradationOf(p))
	return Proof{Took: took, Lines: lines}, err
}

const trafficPoll = 500 * time.Millisecond

// Sustain fails if the system sends nothing over the degraded links, or none of it is hit. Probes have shown before
// that it would be. The polls miss the beginning and the end of the fault, so only its healing counts all packets.
func (badNetwork) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	degradation, traffic := degradationOf(p), &network.Traffic{}
	for wait.Sleep(ctx, trafficPoll) {
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
		i.network.Watch(uncut, degradation, traffic)
		cancel()
	}
	if traffic.Unaffected(degradation) {
		return nil, fmt.Errorf("%w: %s: between the polls of these links the system sent %d packets, and none was hit",
			errNoEffect, degradation.Kind, traffic.Packets)
	}
	return nil, nil
}

func (badNetwork) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	took, lines, err := i.network.Repair(ctx, p.ID, degradationOf(p))
	return Proof{Took: took, Lines: lines}, err
}
