package clientloop

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
)

// invocation is an operation whose invocation is in the history, and whose completion is not. Its request may be sent
// several times if the system removes duplicates.
type invocation struct {
	loop  *Loop
	op    workloads.Op
	event histories.Event
	id    attached.ID
	// answer is the result of all requests so far.
	answer Answer
	// isInDoubt is true if a request may have had an effect, and no answer has said which.
	isInDoubt bool
}

// invoke records the invocation of an operation.
func (l *Loop) invoke(process int, node string, op workloads.Op) *invocation {
	event := histories.Event{
		Process: process, Type: histories.Invoke, F: op.F, Key: op.Key, Value: op.Value, Node: node,
		Stale: op.Stale, Final: op.Final,
	}
	if l.GroupOf != nil {
		event.Group = l.GroupOf(op)
	}
	return &invocation{loop: l, op: op, event: l.Record(event)}
}

// send sends the request, and waits for its answer until the timeout or the end of ctx. It reports false for a
// repetition that has failed without an effect.
func (i *invocation) send(ctx context.Context, client Client, timeout time.Duration) (isAccepted bool) {
	if i.loop.RemovesDuplicates && i.op.F != "read" {
		ctx = attached.With(ctx, func(v *attached.Values) { v.ID = &i.id })
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answer := client.Perform(ctx, i.op)
	outcome := histories.Outcome(answer.Err)
	if i.isInDoubt {
		// A repetition that has failed says nothing about the earlier request. A refusal does, because the system answers a
		// duplicate with the result of the request.
		if outcome == histories.Fail && !errors.As(answer.Err, new(*histories.Refusal)) {
			return false
		}
		answer.Attempts = max(i.answer.Attempts, 1) + max(answer.Attempts, 1)
	}
	i.answer = answer
	i.isInDoubt = outcome == histories.Info
	return true
}

// mayRepeat reports whether the result is unknown, and the system would recognize the request if it came again.
func (i *invocation) mayRepeat() bool { return i.isInDoubt && i.id.IsTaken() }

// complete records the completion of the operation.
func (i *invocation) complete() histories.Operation {
	answer := i.answer
	done := histories.Completion(i.event, answer.Reply, answer.Err)
	done.Node = cmp.Or(answer.AnsweredBy, answer.Node)
	done.SetEarlier(answer.Earlier)
	if answer.Attempts > 1 {
		done.Attempts = answer.Attempts
	}
	performed := histories.OperationOf(i.event, i.loop.Record(done))
	// Generators and triggers of faults go by the node that was asked, so that a saved test keeps its events.
	performed.Node = cmp.Or(answer.Node, i.event.Node)
	return performed
}

// maxRepetitions is how often a client of the workload repeats a request. Two repetitions reach every node of the
// smallest cluster, and more would keep the client from other operations during a long outage.
const maxRepetitions = 2

// repeatElsewhere repeats an indeterminate request on the following nodes, until it has a result or ctx ends.
func (i *invocation) repeatElsewhere(ctx context.Context) {
	nodes := i.loop.Nodes
	position := slices.Index(nodes, cmp.Or(i.answer.Node, i.event.Node))
	for n := 1; n <= maxRepetitions && i.mayRepeat() && ctx.Err() == nil; n++ {
		node := nodes[(position+n)%len(nodes)]
		client := i.loop.Open(node, false)
		// If the client is not ready, the operation stays indeterminate, and the next one reports the cause.
		if client.Ready(ctx, node) == nil {
			i.repeatWith(ctx, client)
		}
		_ = client.Close() // nothing is lost with a connection
	}
}

// repeatWith repeats the request until a node accepts it, for the timeout of an operation at most. Answers are usually
// lost with their leader, so a single try would mostly come during an election.
func (i *invocation) repeatWith(ctx context.Context, client Client) {
	l := i.loop
	end := l.Clock.Now() + l.OpTimeout
	for !i.send(context.Background(), client, l.OpTimeout) {
		if l.Clock.Now() >= end || !clock.Sleep(ctx, l.Clock, DefaultBackoff.Max) {
			return
		}
	}
}
