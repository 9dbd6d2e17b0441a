package conform

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// The tests in this file write through every node while the leader fails, and then check the effect of each write.

const (
	writers       = 8
	writeLimit    = 8 * time.Second        // for a write: the leader may answer only after it was healed
	healthyTime   = 500 * time.Millisecond // of writes before the fault
	disturbedTime = 1500 * time.Millisecond
	electionLimit = 5 * time.Second
)

// disturbance is a fault of the leader.
type disturbance struct {
	name         string // what happened to the leader
	inject, heal func(ctx context.Context, b *bench, leader string) error
	losesNone    bool // acknowledged writes must stay
}

var (
	killed = disturbance{
		name:      "killed",
		inject:    func(ctx context.Context, b *bench, leader string) error { return b.Signal(ctx, leader, "kill") },
		heal:      func(ctx context.Context, b *bench, leader string) error { return b.Start(ctx, leader) },
		losesNone: true,
	}
	paused = disturbance{
		name:   "paused",
		inject: func(ctx context.Context, b *bench, leader string) error { return b.Signal(ctx, leader, "stop") },
		heal:   func(ctx context.Context, b *bench, leader string) error { return b.Signal(ctx, leader, "cont") },
	}
	isolated = disturbance{
		name:   "isolated",
		inject: isolate,
		heal:   func(ctx context.Context, b *bench, _ string) error { return b.Block(ctx, nil) },
	}
)

func failIsFinal(ctx context.Context, b *bench) (Outcome, string) { return b.writeWhile(ctx, killed) }
func failAfterPause(ctx context.Context, b *bench) (Outcome, string) {
	return b.writeWhile(ctx, paused)
}
func failAfterIsolation(ctx context.Context, b *bench) (Outcome, string) {
	if b.Block == nil || len(b.Cluster.Nodes()) < 3 {
		return Untested, "only in a cluster of three or more nodes does another one lead then"
	}
	return b.writeWhile(ctx, isolated)
}

// isolate first cuts what the leader receives. Its followers then have entries of which it has no acknowledgement, and
// which the next leader commits.
func isolate(ctx context.Context, b *bench, leader string) error {
	var incoming, all []faultspec.Pair
	for _, node := range b.Cluster.Nodes() {
		if node != leader {
			incoming = append(incoming, faultspec.Pair{From: node, To: leader})
			all = append(all, faultspec.Pair{From: node, To: leader}, faultspec.Pair{From: leader, To: node})
		}
	}
	if err := b.Block(ctx, incoming); err != nil {
		return err
	}
	wait.Sleep(ctx, disturbedTime/3)
	return b.Block(ctx, all)
}

// write is a write with its result.
type write struct {
	key   string
	value int64
	node  string
	err   error
}

// writeWhile writes through every node while the leader is disturbed, until another one leads.
func (b *bench) writeWhile(ctx context.Context, d disturbance) (Outcome, string) {
	if !b.marks.CanFind() {
		return b.cannotFind()
	}
	leader := b.Cluster.Nodes()[0]
	var reported []leadership
	if b.Status != nil {
		if reported, _ = b.leaders(ctx); reported != nil {
			leader = reported[0].node
		}
	}
	stop := make(chan struct{})
	written := make(chan []write, 1)
	go func() { written <- b.writeAll(ctx, stop) }()
	wait.Sleep(ctx, healthyTime)
	err := d.inject(ctx, b, leader)
	if err == nil {
		wait.Sleep(ctx, disturbedTime)
		if reported != nil && len(b.Cluster.Nodes()) > 2 {
			b.awaitLeader(ctx, reported[0], electionLimit)
		}
	}
	healed := d.heal(ctx, b, leader)
	close(stop)
	all := <-written
	if err != nil {
		return result(Untested, "the leader cannot be %s: %v", d.name, err)
	}
	if err := errors.Join(healed, b.waitReady(ctx)); err != nil {
		return result(Broken, "after %s was %s the cluster does not serve requests: %v", leader, d.name, err)
	}
	return b.checkWrites(ctx, fmt.Sprintf("%s was %s", leader, d.name), all, d.losesNone)
}

// writeAll writes with clients of all nodes until stop is closed, each time to a new key.
func (b *bench) writeAll(ctx context.Context, stop <-chan struct{}) []write {
	var mu sync.Mutex
	var all []write
	var working sync.WaitGroup
	for i := range writers {
		node := b.Cluster.Nodes()[i%len(b.Cluster.Nodes())]
		working.Go(func() {
			for !wait.Closed(stop) && ctx.Err() == nil {
				c, err := b.open(node)
				if err != nil {
					return // refused-is-fail reports it
				}
				mu.Lock()
				w := write{key: b.key(), value: b.value()}
				mu.Unlock()
				_, w.err = c.putWithin(ctx, writeLimit, w.key, w.value)
				w.node = c.served
				c.close()
				mu.Lock()
				all = append(all, w)
				mu.Unlock()
				wait.Sleep(ctx, retryInterval/5)
			}
		})
	}
	working.Wait()
	return all
}

// checkWrites reads every key and compares it with the result of the write.
func (b *bench) checkWrites(ctx context.Context, fault string, all []write, losesNone bool) (Outcome, string) {
	c, err := b.open(b.Cluster.Nodes()[0])
	if err != nil {
		return result(Broken, "%v", err)
	}
	defer c.close()
	counts := make(map[histories.Type]int)
	for _, w := range all {
		outcome := histories.Outcome(w.err)
		counts[outcome]++
		if outcome == histories.Info || outcome == histories.OK && !losesNone {
			continue
		}
		found, seen := retry(ctx, func() (Outcome, string, error) { return w.check(ctx, c, fault) })
		if found != Kept {
			return found, seen
		}
	}
	seen := fmt.Sprintf("%d puts while %s: %d ok, %d failed, %d indeterminate",
		len(all), fault, counts[histories.OK], counts[histories.Fail], counts[histories.Info])
	if counts[histories.Fail] == 0 {
		return Untested, "no put failed definitely; " + seen
	}
	return Kept, seen
}

// check reads the key of a write that was acknowledged or failed.
func (w write) check(ctx context.Context, c client, fault string) (Outcome, string, error) {
	there, _, err := c.find(ctx, w.key, w.value)
	if err != nil {
		return "", "", fmt.Errorf("get: %w", err)
	}
	if w.err != nil && there {
		return Broken, fmt.Sprintf("while %s, a put at %s took effect, but the client reported a definite failure: %v",
			fault, w.node, w.err), nil
	}
	if w.err == nil && !there {
		return Broken, fmt.Sprintf("while %s, a put at %s was acknowledged, but its value is lost", fault, w.node), nil
	}
	return Kept, "", nil
}
