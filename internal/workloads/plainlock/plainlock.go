// Package plainlock is the workload of a lock service that has only acquire and release, and perhaps leases, renewals
// and fencing tokens.
//
// Each attempt to acquire a lock has an owner of its own. An owner releases only a lock that it was granted, and only
// once, so the workload also suits a service that lets anybody release a lock. A lock whose state is unknown after a
// timeout is soon replaced by a new one, because it may never be free again.
package plainlock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/exclusion"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// Workload is the workload "plain-lock".
type Workload struct{ declared.Lock }

// Name is "plain-lock".
func (Workload) Name() string { return declared.PlainLock }

// Fits rejects every client that does not perform the operations by their names.
func (Workload) Fits(any) error {
	return errors.New("the plain-lock workload needs its operations in a system file")
}

// Perform is never called, because no client fits.
func (w Workload) Perform(_ context.Context, client any, _ workloads.Op) (histories.Reply, error) {
	return histories.Reply{}, histories.InHarness(w.Fits(client))
}

// Checkers returns the checker of the holders, and that of the tokens if they must rise.
func (w Workload) Checkers(checkers.Limits) []checkers.Checker {
	all := []checkers.Checker{Holders{Lease: w.Lease}}
	if w.Fencing {
		all = append(all, &exclusion.Fencing{})
	}
	return all
}

// holdTimes has the longest time for which each of the locks in use is held. Short holds give many grants, and only a
// long one can be lost in a failover.
var holdTimes = []time.Duration{0, 20 * time.Millisecond, 500 * time.Millisecond, 5 * time.Second, 20 * time.Second}

// NewGenerator returns the generator of a run.
func (w Workload) NewGenerator(seed uint64, threads int) workloads.Generator {
	g := &generator{Lock: w.Lock, dice: rolling.NewDice(seed, threads), pending: make(map[int64]*owner)}
	for range holdTimes {
		g.locks = append(g.locks, g.newLock())
	}
	return g
}

type generator struct {
	declared.Lock
	dice    rolling.Dice
	locks   []string         // in the order of holdTimes
	holders []*owner         // that wait for their next operation
	pending map[int64]*owner // whose operations have not completed
	made    int              // locks
	owners  int64
}

// owner is one attempt to hold a lock. Its times are those of the generator.
type owner struct {
	number   int64
	lock     string
	asked    time.Duration // for the grant or for the last renewal
	releases time.Duration
}

func (g *generator) newLock() string {
	g.made++
	return fmt.Sprint("lock-", g.made)
}

// Next lets a holder renew or release its lock if that is due, and otherwise asks for a lock.
func (g *generator) Next(now workloads.Moment) workloads.Step {
	g.holders = slices.DeleteFunc(g.holders, func(o *owner) bool { // it lets its lease end
		return g.Lease > 0 && now.Now > o.asked+g.Lease*3/4
	})
	for i, o := range g.holders {
		if f := g.dueOperation(o, now.Now); f != "" {
			g.holders = slices.Delete(g.holders, i, i+1)
			return g.perform(f, o, now.Now)
		}
	}
	dice := g.dice[now.Thread]
	slot := dice.IntN(len(g.locks))
	g.owners++
	held := time.Duration(dice.Int64N(int64(holdTimes[slot]) + 1))
	return g.perform(declared.Acquire, &owner{number: g.owners, lock: g.locks[slot], releases: now.Now + held}, now.Now)
}

func (g *generator) dueOperation(o *owner, now time.Duration) string {
	switch {
	case now >= o.releases:
		return declared.Release
	case g.Renews && now >= o.asked+g.Lease/3:
		return declared.Renew
	}
	return ""
}

func (g *generator) perform(f string, o *owner, now time.Duration) workloads.Step {
	o.asked = now
	g.pending[o.number] = o
	return workloads.Perform(workloads.Op{F: f, Key: o.lock, Value: histories.Int(o.number)})
}

// Completed replaces a lock that may be held by an owner which will not release it. One with a known holder stays,
// because a failover must not give it to anybody else. So does one whose release was refused, because its next token
// shows whether the service has lost the grant.
func (g *generator) Completed(op histories.Operation) {
	number, _ := op.Input.Int()
	o := g.pending[number]
	delete(g.pending, number)
	switch {
	case o == nil, op.F == declared.Release && (op.Type == histories.OK || op.Refused):
	case op.Type == histories.OK:
		g.holders = append(g.holders, o)
	case op.F == declared.Acquire && (op.Type == histories.Fail || g.isHeld(o.lock)):
	case op.F == declared.Renew: // its lease ends
	default:
		if slot := slices.Index(g.locks, o.lock); slot >= 0 {
			g.locks[slot] = g.newLock()
		}
	}
}

func (g *generator) isHeld(lock string) bool {
	return slices.ContainsFunc(g.holders, func(o *owner) bool { return o.lock == lock })
}

// Final shows whether a node has recovered.
func (*generator) Final() []workloads.Op {
	return []workloads.Op{{F: declared.Probe, Key: keyscan.ReadyKey, Final: true}}
}
