package checks

// This file sends requests at and around the limits that a system declares, such as its largest value or
// transaction.
//
// It catches a limit that is off by one, data that is silently truncated, a request that is refused but takes effect, a
// transaction that is applied in part, and a recent session that is forgotten. A request beyond a limit may be
// accepted, refused or left unanswered without an accusation, as long as later reads agree with that outcome.

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/systems"
)

var (
	limitServes = demands.Demand{
		Key: histories.LimitServes, Checker: demands.Limits, Class: demands.Liveness,
		Met:     "requests were answered at the limits of NODE",
		Unmet:   "a request within the limit of NODE is not served",
		Excuses: demands.NeedsEveryNode,
	}
	limitKept = demands.Demand{
		Key: histories.LimitKept, Checker: demands.Limits, Class: demands.Safety,
		Met:   "the results were right for NODE",
		Unmet: "a request at the limit of NODE has a wrong result",
	}
)

// prober sends the requests. Each request has keys of its own, so it is known what a read must return. Like the methods
// of a session, its methods report whether the session can continue.
type prober struct {
	*disturb.Session
	systems.Limits
	// client is never asked. Its type only shows which requests the system has.
	client systems.KV
	// keys counts the keys that were used so far.
	keys         int
	expectations []expectation
}

// expectation is what reads must show after a request.
type expectation struct {
	// limit names the limit, and request describes the request, for messages.
	limit   string
	request string
	check   probe.Request
}

// Limits sends the requests, in some runs while a node is absent. It then reads their results from every node, and does
// so again after a restart.
func Limits(ctx context.Context, s *disturb.Session) bool {
	if !s.May(faultspec.ProbeLimits) || !s.ReadsAreLatest() || s.Can.Limits == (systems.Limits{}) {
		return true
	}
	sender := s.Requests.NewClient()
	defer sender.Close()
	client, err := sender.Of(s.Nodes[0])
	if err != nil {
		return s.Continues(ctx, probe.ErrNoClient)
	}
	l := &prober{Session: s, Limits: s.Can.Limits, client: client.KV}
	s.FindReaders(ctx)
	var absent []string
	if s.Spare() > 0 && s.Groups.Count <= 1 && s.Random.IntN(2) == 0 {
		absent = []string{disturb.Pick(s.Random, s.Nodes)}
		if !s.TakeAway(ctx, s.AnyAbsence(), absent...) ||
			!s.DemandWrite(ctx, probe.WriteAbsent, absent[0], s.DescribeAbsent()) {
			return false
		}
	}
	if !l.sendAll(ctx) || !s.BringBack(ctx, absent...) || !l.verifyAll(ctx, "") {
		return false
	}
	if !s.May(faultspec.ProbeKill) {
		return true
	}
	return s.RestartAll(ctx) && l.verifyAll(ctx, ", and all nodes were restarted")
}

// sendAll probes every limit that needs only a few requests, and one random limit that needs many.
func (l *prober) sendAll(ctx context.Context) bool {
	steps := []func(context.Context) bool{l.probeKeys, l.probeValues}
	costly := []func(context.Context) bool{l.probeBatch}
	// With several Raft groups it is unknown which keys one request may combine.
	if l.Groups.Count <= 1 {
		steps = append(steps, l.probeTransactions, l.probeConditions, l.probeFormerOwner)
		costly = append(costly, l.probeSessions, l.probeGrowth, l.probeRange)
	}
	steps = append(steps, disturb.Pick(l.Random, costly))
	return lists.All(steps, func(step func(context.Context) bool) bool { return step(ctx) })
}

func (l *prober) newKey() string {
	l.keys++
	return fmt.Sprint("capsize-limit-", l.keys)
}

// around calls try with sizes below, at and above a limit, until it reports false. It does nothing if the limit is not
// declared.
func around(limit int, try func(size int) bool) bool {
	return limit == 0 || lists.All([]int{limit - 1, limit, limit + 1, 2 * limit}, try)
}

// send sends an idempotent request, and returns its outcome. A request within the limit must be accepted. After any
// other, the cluster must still accept a small write.
func (l *prober) send(
	ctx context.Context, e expectation, isWithin bool, request probe.Request,
) (outcome histories.Type, continues bool) {
	nodes := l.LeaderFirst(l.Present())
	if isWithin {
		return histories.OK, l.Demand(ctx, limitServes, e.limit, e.request, func() error {
			return l.Requests.Demand(ctx, nodes, l.Patience(), request)
		})
	}
	outcomes, returned := l.sendEach(ctx, 1, 1, func(int) probe.Request { return request })
	if !returned {
		return histories.Info, l.Continues(ctx, probe.ErrStuckClient)
	}
	return outcomes[0], l.DemandWrite(ctx, limitServes, e.limit, "a small write after "+e.request)
}

// sendEach sends each of count requests to the leader once, from several clients at a time. A request that is not sent
// before the time is over counts as failed.
func (l *prober) sendEach(
	ctx context.Context, count, clients int, request func(i int) probe.Request,
) (outcomes []histories.Type, returned bool) {
	outcomes = slices.Repeat([]histories.Type{histories.Fail}, count)
	node := l.LeaderFirst(l.Present())[0]
	end := l.Clock.Now() + l.Patience()
	ctx, cancel := context.WithTimeout(ctx, l.Timeouts.LongestDemand(l.Patience()))
	defer cancel()
	clients = min(clients, count)
	senders := l.Requests.StartClients(ctx, clients, func(ctx context.Context, n int, sender *probe.Client) error {
		for i := n; i < count && l.Clock.Now() < end && ctx.Err() == nil; i += clients {
			outcomes[i] = histories.Outcome(sender.Ask(ctx, node, request(i)))
		}
		return nil
	})
	returned, _ = senders.Await(ctx)
	return outcomes, returned
}

// askOnce sends one request with a given client, so that the request belongs to that client's session.
func (l *prober) askOnce(ctx context.Context, sender *probe.Client, node string, request probe.Request) error {
	ask := func(ctx context.Context) error { return sender.Ask(ctx, node, request) }
	return l.Await(ctx, l.Timeouts.LongestDemand(0), ask)
}

func (l *prober) expect(e expectation, check probe.Request) {
	e.check = check
	l.expectations = append(l.expectations, e)
}

// verifyAll checks all expectations on each node, or on any one node if not all of them serve reads.
func (l *prober) verifyAll(ctx context.Context, since string) bool {
	readers := [][]string{l.LeaderFirst(l.Nodes)}
	if l.AllServeReads {
		readers = slices.Collect(slices.Chunk(l.Nodes, 1))
	}
	for _, nodes := range readers {
		for _, e := range l.expectations {
			if !l.verify(ctx, e, nodes, e.request+since+"; a read from "+nodes[0]) {
				return false
			}
		}
	}
	return true
}

// verify demands that one of the nodes answers the reads of an expectation, and that the answer is right.
func (l *prober) verify(ctx context.Context, e expectation, nodes []string, situation string) bool {
	read, caught := probe.CatchWrong(e.check)
	answered := l.Demand(ctx, limitServes, e.limit, situation, func() error {
		return l.Requests.Demand(ctx, nodes, l.Patience(), read)
	})
	return answered && l.Demand(ctx, limitKept, e.limit, situation, caught)
}

// checkWhole returns an error unless all parts of a request have taken effect or none has, as its outcome allows.
func checkWhole(outcome histories.Type, found, parts int) error {
	switch {
	case found != 0 && found != parts:
		return probe.Wrong("%d of its %d parts have taken effect", found, parts)
	case found == 0 && outcome == histories.OK:
		return probe.Wrong("it was acknowledged, but has no effect")
	case found != 0 && outcome == histories.Fail:
		return probe.Wrong("it was refused, but has taken effect")
	}
	return nil
}

// putOf returns a request that writes a value padded to a size. The size 0 means a plain integer.
func putOf(key string, value int64, size int) probe.Request {
	return func(ctx context.Context, client systems.KV) error {
		_, err := client.Put(payload.WithExactSize(ctx, size), key, value)
		return err
	}
}

// checkPut returns a read that checks the only write of a key.
func checkPut(key string, value int64, size int, outcome histories.Type) probe.Request {
	return func(ctx context.Context, client systems.KV) error {
		reply, err := client.Get(payload.WithExactSize(ctx, size), key)
		switch {
		case err != nil:
			return err
		case reply.Value.IsNil():
			return checkWhole(outcome, 0, 1)
		case !reply.Value.Equal(histories.Int(value)):
			return probe.Wrong("it returns a damaged value, or that of another write")
		}
		return checkWhole(outcome, 1, 1)
	}
}
