package conform

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// describedOf returns the guarantees of the sequences and the faults that a system file describes.
func describedOf(target *target) (all []guarantee) {
	if !target.Described {
		return nil
	}
	can := systems.CapabilitiesOf(target.System)
	if can.MainWorkload == "" {
		all = append(all, guarantee{
			"swap-is-atomic", "of concurrent compare-and-swaps that expect the same value, only one is performed",
			swapIsAtomic,
		})
	}
	if can.Stopping != nil {
		all = append(all, guarantee{"steps-before-stop", "the steps before a graceful stop succeed", stepsBeforeStop})
	}
	all = append(all, ofDeclarations)
	for _, name := range slices.Sorted(maps.Keys(can.Faults)) {
		all = append(all, guarantee{
			"fault-" + name, "the fault is injected and healed, can be healed again, and every node serves afterwards",
			func(ctx context.Context, b *bench) (Outcome, string) { return b.tryFault(ctx, name, can.Faults[name]) },
		})
	}
	return all
}

// writers is the number of clients that race for a key.
const writers = 8

// swapIsAtomic finds a sequence that reads the expected value, and then writes without its version.
func swapIsAtomic(ctx context.Context, b *bench) (Outcome, string) {
	const races = 10
	nodes := b.Cluster.Nodes()
	clients := make([]client, writers)
	for i := range clients {
		c, err := b.open(nodes[i%len(nodes)])
		if err != nil {
			return result(Broken, "%v", err)
		}
		defer c.close()
		clients[i] = c
	}
	return retry(ctx, func() (Outcome, string, error) {
		won := 0
		for range races {
			key, expected := b.key(), b.value()
			if _, err := clients[0].put(ctx, key, expected); err != nil {
				return "", "", fmt.Errorf("put: %w", err)
			}
			winners := b.race(ctx, clients, key, expected)
			if winners > 1 {
				return Broken, fmt.Sprintf("%d of %d compare-and-swaps that expected %d were performed: the request that "+
					"writes must carry the expected value, or the version that a step before it has read",
					winners, writers, expected), nil
			}
			won += winners
		}
		if won == 0 {
			return Untested, "no compare-and-swap was performed", nil
		}
		return Kept, fmt.Sprintf("%d races of %d clients", races, writers), nil
	})
}

// race lets all clients swap one value at the same time, and returns how many have succeeded.
func (b *bench) race(ctx context.Context, clients []client, key string, expected int64) (winners int) {
	results := make([]error, len(clients))
	var racing sync.WaitGroup
	for i, c := range clients {
		replacement := b.value()
		racing.Go(func() { _, results[i] = c.swap(ctx, key, expected, replacement) })
	}
	racing.Wait()
	for _, err := range results {
		if histories.Outcome(err) == histories.OK {
			winners++
		}
	}
	return winners
}

// stepsBeforeStop restarts the node afterwards, because the steps may have taken it out of service.
func stepsBeforeStop(ctx context.Context, b *bench) (Outcome, string) {
	nodes := b.Cluster.Nodes()
	last := nodes[len(nodes)-1:]
	_, err := systems.CapabilitiesOf(b.System).Stopping(ctx, b.Cluster, last[0])
	return b.under(ctx, "kill", last, func() (Outcome, string) {
		if err != nil {
			return result(Broken, "%s: %v", last[0], err)
		}
		return Kept, "on " + last[0]
	})
}

// tryFault performs a fault as a run does, and then heals it twice, as a run does after a failure or a restart.
func (b *bench) tryFault(ctx context.Context, name string, inject systems.Fault) (Outcome, string) {
	node := b.Cluster.Nodes()[0]
	step := schedule.Step{Fault: "custom", Target: node, Params: map[string]string{"name": name}}
	outcome, seen := b.try(ctx, step, histories.TookEffect, nil)
	if outcome != Kept {
		return outcome, seen
	}
	heal, err := inject(ctx, b.Cluster, node, func([]clusters.Action) error { return nil })
	if heal != nil {
		err = errors.Join(err, heal(ctx))
	}
	if err != nil {
		return result(Broken, "the second time: %v", err)
	}
	if err := errors.Join(heal(ctx), b.waitReady(ctx)); err != nil {
		return result(Broken, "heal must succeed also if the fault is not active, as after a restart: %v", err)
	}
	return Kept, seen
}
