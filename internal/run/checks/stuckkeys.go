package checks

// This file demands that a key whose last requests have failed is served again after healing.
//
// A workload replaces a key after a few timeouts, so nothing else would notice that the key is stuck for good, for
// example behind a lock that a deposed leader never released. The check must not accuse a key that is only slow, that
// is locked for a while, or that only one node serves. Nor does it blame a key if the whole cluster accepts no writes.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

var (
	keyReadable = demands.Demand{
		Key: histories.KeyReadable, Checker: demands.Progress, Class: demands.Liveness,
		Met:     "each key whose final reads had failed answered",
		Unmet:   "a key cannot be read after healing",
		Excuses: demands.NeedsEveryNode,
	}
	keyWritable = demands.Demand{
		Key: histories.KeyWritable, Checker: demands.Writes, Class: demands.Liveness,
		Met:     "each key whose updates had failed repeatedly accepted one",
		Unmet:   "a key accepts no write after healing",
		Excuses: demands.NeedsEveryNode,
	}
)

// StuckKeys makes the demands on the keys.
type StuckKeys struct {
	*probe.Env
	Old *OldKeys

	hasRun bool
}

// Run demands a read of each unreadable key, and then a write of each unwritable one. It needs the results of the reads
// of the old keys, and only its first call after them has an effect. The history does not record its writes, so no read
// of the workload may follow.
func (c *StuckKeys) Run(ctx context.Context) {
	workload, replacesKeys := c.Workload.(rolling.Workload)
	if !replacesKeys || !c.Old.HasRead || c.hasRun {
		return
	}
	c.hasRun = true
	if c.IsScripted || !c.Recovery.Healed || c.Demands.AnyUnmet() || !c.MayProbe(ctx) {
		return
	}
	read := func(key string) workloads.Op { return workload.FinalReadsOf(key)[0] }
	// Each try has a value of its own, because a correct system may reject an element that it has already.
	write := func(key string) workloads.Op { return workload.UpdateOf(key, c.Old.Keys.UnusedValue()) }
	if c.demandEach(ctx, keyReadable, c.Old.Keys.Unreadable(), read) {
		c.demandEach(ctx, keyWritable, c.Old.Keys.Unwritable(), write)
	}
}

// demandEach demands an operation on each of the keys, records the result, and reports whether the demand was met.
func (c *StuckKeys) demandEach(
	ctx context.Context, kind demands.Demand, keys []UsedKey, opOf func(string) workloads.Op,
) bool {
	if len(keys) == 0 {
		return true
	}
	p := c.newKeyProber(opOf)
	// A key has one limit, one for each of two other writes, and two further rounds.
	allowed := 4 * c.Timeouts.LongestDemand(c.DemandLimit())
	for range c.Nodes {
		allowed += 3 * c.Timeouts.Longest(c.lastTryTimeout())
	}
	err := c.AwaitSteps(ctx, maxOutages*allowed, func(ctx context.Context, step func()) error {
		defer p.callers.Close(c.Nodes...)
		return p.demandAll(ctx, kind, keys, step)
	})
	if errors.Is(err, probe.ErrUndecided) && ctx.Err() == nil {
		c.SetAsideUndecided(err)
	}
	return err == nil
}

// lastTryTimeout is generous, because a key that is only slow must not be taken for a stuck one.
func (c *StuckKeys) lastTryTimeout() time.Duration {
	return max(c.OpTimeout, c.AnswerTimeout, probe.MaxAnswerTimeout)
}

// keyProber sends operations of the workload without recording them. It is for one goroutine.
type keyProber struct {
	*StuckKeys
	opOf    func(key string) workloads.Op
	callers *clientloop.Callers
	// nodes begins with the node that has served last.
	nodes []string
	// last is the completion of the latest operation.
	last histories.Event
}

func (c *StuckKeys) newKeyProber(opOf func(string) workloads.Op) *keyProber {
	p := &keyProber{StuckKeys: c, opOf: opOf, nodes: c.LeaderFirst(c.Nodes)}
	loop := &clientloop.Loop{
		Open: c.Loop.Open, Clock: c.Clock, OpTimeout: c.lastTryTimeout(),
		Record: func(e histories.Event) histories.Event {
			p.last = e
			return e
		},
	}
	p.callers = loop.NewCallers()
	return p
}

// maxOutages is how often a key is tried if the whole cluster fails each time.
const maxOutages = 3

// errOutage means that a key has failed together with all others, which are served again now.
var errOutage = probe.Undecided(grounds.ByGuess("short-outage", "raise --op-timeout if the system is only slow"),
	"a key failed each time while the whole healed cluster had a short outage", "")

// demandAll calls step after each key that was served.
func (p *keyProber) demandAll(ctx context.Context, kind demands.Demand, keys []UsedKey, step func()) error {
	began := p.History.Elapsed()
	for _, key := range keys {
		var of probe.Subject
		err := errOutage
		for try := 0; try < maxOutages && errors.Is(err, errOutage); try++ {
			of.Since = p.History.Elapsed()
			err = p.demand(ctx, key.Name)
		}
		if err != nil {
			if !errors.Is(err, probe.ErrUndecided) {
				p.Demands.Record(kind, of, err)
			}
			return err
		}
		step()
	}
	p.Demands.Record(kind, probe.Subject{Since: began}, nil)
	return nil
}

// demand returns nil if some node serves a key within the limit. The key is blamed only if the cluster accepts another
// write both before that limit and after it, and then still does not serve the key.
func (p *keyProber) demand(ctx context.Context, key string) error {
	isOver := p.Timeouts.Begin(p.DemandLimit())
	for round := 0; ; round++ {
		err := p.askEachNode(ctx, key, max(p.OpTimeout, p.AnswerTimeout))
		if err == nil || errors.Is(err, probe.ErrUndecided) {
			return err
		}
		isLast := isOver()
		if round == 0 || isLast {
			if err := p.Requests.DemandWrite(ctx, p.nodes, p.AnswerTimeout); err != nil {
				return p.explainOutage(ctx)
			}
		}
		if isLast {
			return p.askEachNode(ctx, key, p.lastTryTimeout())
		}
		p.Sleep(ctx, probe.RetryPause)
	}
}

// explainOutage is called when the cluster has failed a write of another key too. The key gets another try if the
// outage ends, as after an election. A cluster that stays read-only may be full, but it may also be stuck.
func (p *keyProber) explainOutage(ctx context.Context) error {
	err := p.Requests.DemandWrite(ctx, p.nodes, p.DemandLimit())
	switch {
	case err == nil:
		return errOutage
	case errors.Is(err, probe.ErrUndecided):
		return err
	}
	guess := grounds.ByGuess("read-only-cluster", "if the system is full, raise its quota or lower --rate")
	return probe.Undecided(guess, "a key fails, and the healed cluster accepts no other write either", err.Error())
}

// askEachNode asks one node after the other until one serves a key.
func (p *keyProber) askEachNode(ctx context.Context, key string, timeout time.Duration) error {
	var refusal error
	for i, node := range p.nodes {
		op := p.opOf(key)
		op.Node = node
		done, err := p.callers.Call(ctx, op, timeout, func() {})
		switch {
		case ctx.Err() != nil:
			return probe.ErrUndecided
		case err != nil || p.last.Harness:
			return probe.ErrNoClient
		case done.Type == histories.OK || done.Refused || p.last.Cut:
			p.nodes = slices.Concat(p.nodes[i:], p.nodes[:i])
			return nil
		case refusal == nil:
			refusal = fmt.Errorf("each %s of %s failed, although another key could be written (%s: %.200s)", op.F, key, node,
				done.Error)
		}
	}
	return refusal
}
