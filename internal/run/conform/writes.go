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
	key         string
	value       int64
	node        string
	err         error
	sent, ended time.Time
}

// episode is a disturbance that has happened.
type episode struct {
	// state completes the words "while" and "before", as "n1 was paused" does.
	state string
	// The fault was certainly active from injected until healing, and certainly not before injecting or after healed.
	injecting, injected, healing, healed time.Time
}

// period says how a write lies in relation to an [episode].
type period int

const (
	before period = iota
	// during is the period of a write that was both sent and ended while the fault was active.
	during
	// atEdge is the period of a write that was open while the fault was injected or healed.
	atEdge
	after
)

func (e episode) periodOf(w write) period {
	switch {
	case w.ended.Before(e.injecting):
		return before
	case w.sent.After(e.healed):
		return after
	case w.sent.After(e.injected) && w.ended.Before(e.healing):
		return during
	}
	return atEdge
}

// describe returns the words for a period, such as "while n1 was paused".
func (e episode) describe(p period) string {
	return map[period]string{
		before: "before " + e.state,
		during: "while " + e.state,
		atEdge: "at the start or the end of the time in which " + e.state,
		after:  "after the time in which " + e.state,
	}[p]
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
	e := episode{state: leader + " was " + d.name, injecting: time.Now()}
	err := d.inject(ctx, b, leader)
	e.injected = time.Now()
	if err == nil {
		wait.Sleep(ctx, disturbedTime)
		if reported != nil && len(b.Cluster.Nodes()) > 2 {
			b.awaitLeader(ctx, reported[0], electionLimit)
		}
	}
	e.healing = time.Now()
	healErr := d.heal(ctx, b, leader)
	e.healed = time.Now()
	close(stop)
	all := <-written
	if err != nil {
		return result(Untested, "the leader cannot be %s: %v", d.name, err)
	}
	if err := errors.Join(healErr, b.waitReady(ctx)); err != nil {
		return result(Broken, "after %s the cluster does not serve requests: %v", e.state, err)
	}
	return b.checkWrites(ctx, e, all, d.losesNone)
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
				w.sent = time.Now()
				_, w.err = c.putWithin(ctx, writeLimit, w.key, w.value)
				w.ended = time.Now()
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
func (b *bench) checkWrites(ctx context.Context, e episode, all []write, losesNone bool) (Outcome, string) {
	c, err := b.open(b.Cluster.Nodes()[0])
	if err != nil {
		return result(Broken, "%v", err)
	}
	defer c.close()
	for _, w := range all {
		outcome := histories.Outcome(w.err)
		if outcome == histories.Info || outcome == histories.OK && !losesNone {
			continue
		}
		found, seen := retry(ctx, func() (Outcome, string, error) { return w.check(ctx, c, e.describe(e.periodOf(w))) })
		if found != Kept {
			return found, seen
		}
	}
	return e.summarize(all)
}

// summarize counts the writes that the fault can have met. The others show nothing about it, even if they have failed.
func (e episode) summarize(all []write) (Outcome, string) {
	counts := map[period]tally{during: {}, atEdge: {}, before: {}, after: {}}
	for _, w := range all {
		counts[e.periodOf(w)][histories.Outcome(w.err)]++
	}
	seen := counts[during].describe(e.describe(during)) + "; " +
		counts[atEdge].describe("were open as that began or ended")
	if counts[during][histories.Fail]+counts[atEdge][histories.Fail] == 0 {
		return Untested, "none of these puts failed definitely; " + seen
	}
	return Kept, seen
}

// tally has the number of writes for each outcome.
type tally map[histories.Type]int

func (t tally) describe(when string) string {
	ok, failed, unknown := t[histories.OK], t[histories.Fail], t[histories.Info]
	return fmt.Sprintf("%d puts %s: %d ok, %d failed, %d indeterminate", ok+failed+unknown, when, ok, failed, unknown)
}

// check reads the key of a write that was acknowledged or failed.
func (w write) check(ctx context.Context, c client, when string) (Outcome, string, error) {
	there, _, err := c.find(ctx, w.key, w.value)
	if err != nil {
		return "", "", fmt.Errorf("get: %w", err)
	}
	if w.err != nil && there {
		return Broken, fmt.Sprintf("%s, a put at %s took effect, but the client reported a definite failure: %v",
			when, w.node, w.err), nil
	}
	if w.err == nil && !there {
		return Broken, fmt.Sprintf("%s, a put at %s was acknowledged, but its value is lost", when, w.node), nil
	}
	return Kept, "", nil
}
