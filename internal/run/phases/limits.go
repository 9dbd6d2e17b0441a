package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/systems"
)

// limitProber drives a system to its [systems.Limits]. Each request has keys of its own, so it is known what a read
// must return. Its methods report whether the probes can continue.
type limitProber struct {
	*prober
	systems.Limits
	client systems.KV // is never asked; its type shows which requests exist
	keys   int        // used so far
	facts  []fact
}

// fact is what reads must show after a request.
type fact struct {
	limit   string // the name of the limit
	request string // for people
	check   attempt
}

// wrongAnswer is the error of a check that got an answer which no correct system gives.
type wrongAnswer struct{ error }

func wrong(format string, args ...any) error { return wrongAnswer{fmt.Errorf(format, args...)} }

// probeLimits sends requests at and around the limits, in some runs while a node is absent. It then reads their results
// from every node, and again after a restart.
func (p *prober) probeLimits(ctx context.Context) bool {
	if !p.may(faultspec.ProbeLimits) || !p.ReadsAreLatest() || p.Can.Limits == (systems.Limits{}) {
		return true
	}
	w := p.newWriter()
	defer w.open.Close()
	client, err := w.open.Of(p.Nodes[0])
	if err != nil {
		return p.continues(ctx, errNoClient)
	}
	l := &limitProber{prober: p, Limits: p.Can.Limits, client: client.KV}
	p.calibrate(ctx)
	var absent []string
	if p.spare() > 0 && p.Groups.Count <= 1 && p.random.IntN(2) == 0 {
		absent = []string{pick(p.random, p.Nodes)}
		if !p.takeAway(ctx, p.anyAbsence(), absent...) ||
			!p.demandService(ctx, histories.WriteAbsent, absent[0], p.describeAbsent()) {
			return false
		}
	}
	if !l.sendAll(ctx) || !p.bringBack(ctx, absent...) || !l.demandFacts(ctx, "") {
		return false
	}
	if !p.may(faultspec.ProbeKill) {
		return true
	}
	return p.restartAll(ctx) && l.demandFacts(ctx, ", and all nodes were restarted")
}

// sendAll probes each limit that takes a few requests, and one of those that take many.
func (l *limitProber) sendAll(ctx context.Context) bool {
	steps := []func(context.Context) bool{l.probeKeys, l.probeValues}
	costly := []func(context.Context) bool{l.probeBatch}
	if l.Groups.Count <= 1 { // otherwise it is unknown which keys can be used together
		steps = append(steps, l.probeTransactions, l.probeConditions, l.probeFormerOwner)
		costly = append(costly, l.probeSessions, l.probeGrowth, l.probeRange)
	}
	for _, step := range append(steps, pick(l.random, costly)) {
		if !step(ctx) {
			return false
		}
	}
	return true
}

func (l *limitProber) newKey() string {
	l.keys++
	return fmt.Sprint("capsize-limit-", l.keys)
}

// around returns the sizes to try for a limit; none if it is not declared.
func around(limit int) []int {
	if limit == 0 {
		return nil
	}
	return []int{limit - 1, limit, limit + 1, 2 * limit}
}

// send sends a request that may be repeated, and returns its outcome. One within its limit must be accepted.
func (l *limitProber) send(
	ctx context.Context, f fact, isWithin bool, request attempt,
) (outcome histories.Type, continues bool) {
	nodes := l.leaderFirst(l.present())
	if isWithin {
		return histories.OK, l.demand(ctx, histories.LimitServes, f.limit, f.request, func() error {
			return l.demandAny(ctx, nodes, l.patience(), request)
		})
	}
	outcomes, returned := l.sendEach(ctx, 1, 1, func(int) attempt { return request })
	if !returned {
		return histories.Info, l.continues(ctx, errNoClient)
	}
	return outcomes[0], l.demandService(ctx, histories.LimitServes, f.limit, "a small write after "+f.request)
}

// sendEach sends a number of requests to the leader, each once, from several clients at a time. Those for which the
// time does not suffice count as failed.
func (l *limitProber) sendEach(
	ctx context.Context, count, clients int, request func(i int) attempt,
) (outcomes []histories.Type, returned bool) {
	outcomes = slices.Repeat([]histories.Type{histories.Fail}, count)
	node := l.leaderFirst(l.present())[0]
	end := l.Clock.Now() + l.patience()
	ctx, cancel := l.Clock.WithTimeout(ctx, l.longestDemand(l.patience()))
	defer cancel()
	senders := clock.NewGroup(ctx, l.Clock)
	for first := range min(clients, count) {
		senders.Go(func(ctx context.Context) error {
			w := l.newWriter()
			defer w.open.Close()
			for i := first; i < count && l.Clock.Now() < end && ctx.Err() == nil; i += clients {
				outcomes[i] = histories.Outcome(w.ask(ctx, node, request(i)))
			}
			return nil
		})
	}
	returned, _ = senders.Await(ctx) // they return no error
	return outcomes, returned
}

// askOnce sends one request with the client that a writer has for a node.
func (l *limitProber) askOnce(ctx context.Context, w *writer, node string, request attempt) error {
	ctx, cancel := l.Clock.WithTimeout(ctx, l.longestDemand(0))
	defer cancel()
	returned, err := clock.Start(ctx, l.Clock, func(ctx context.Context) error {
		return w.ask(ctx, node, request)
	}).Await(ctx)
	if !returned {
		return errNoClient
	}
	return err
}

func (l *limitProber) expect(f fact, check attempt) {
	f.check = check
	l.facts = append(l.facts, f)
}

// demandFacts checks all facts on each node, or on any node if not all of them serve reads.
func (l *limitProber) demandFacts(ctx context.Context, since string) bool {
	readers := [][]string{l.leaderFirst(l.Nodes)}
	if l.allRead {
		readers = slices.Collect(slices.Chunk(l.Nodes, 1))
	}
	for _, nodes := range readers {
		for _, f := range l.facts {
			if !l.demandFact(ctx, f, nodes, f.request+since+"; a read from "+nodes[0]) {
				return false
			}
		}
	}
	return true
}

// demandFact demands that one of the nodes answers the reads of a fact, and that the answer is right.
func (l *limitProber) demandFact(ctx context.Context, f fact, nodes []string, story string) bool {
	wrongs := make(chan error, 1)
	read := func(ctx context.Context, client systems.KV) error {
		err := f.check(ctx, client)
		if !errors.As(err, new(wrongAnswer)) {
			return err
		}
		select {
		case wrongs <- err:
		default: // the first one suffices
		}
		return nil
	}
	answered := l.demand(ctx, histories.LimitServes, f.limit, story, func() error {
		return l.demandAny(ctx, nodes, l.patience(), read)
	})
	return answered && l.demand(ctx, histories.LimitKept, f.limit, story, func() error {
		if len(wrongs) > 0 {
			return <-wrongs
		}
		return nil
	})
}

// checkWhole returns an error unless all parts of a request have taken effect or none has, as its outcome allows.
func checkWhole(outcome histories.Type, found, parts int) error {
	switch {
	case found != 0 && found != parts:
		return wrong("%d of its %d parts have taken effect", found, parts)
	case found == 0 && outcome == histories.OK:
		return wrong("it was acknowledged, but has no effect")
	case found != 0 && outcome == histories.Fail:
		return wrong("it was refused, but has taken effect")
	}
	return nil
}

// putOf returns the write of a value of a size, which is 0 for a plain integer.
func putOf(key string, value int64, size int) attempt {
	return func(ctx context.Context, client systems.KV) error {
		_, err := client.Put(payload.WithExactSize(ctx, size), key, value)
		return err
	}
}

// checkPut returns the check for the only write of a key.
func checkPut(key string, value int64, size int, outcome histories.Type) attempt {
	return func(ctx context.Context, client systems.KV) error {
		reply, err := client.Get(payload.WithExactSize(ctx, size), key)
		switch {
		case err != nil:
			return err
		case reply.Value.IsNil():
			return checkWhole(outcome, 0, 1)
		case !reply.Value.Equal(histories.Int(value)):
			return wrong("it returns a damaged value, or that of another write")
		}
		return checkWhole(outcome, 1, 1)
	}
}
