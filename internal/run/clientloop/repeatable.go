package clientloop

import (
	"context"
	"errors"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// Repeatable is an operation that stays open while its caller sends its request to one node after the other, always
// with the same ID. Only one goroutine at a time may use it.
type Repeatable struct{ invocation *invocation }

// errAnswerIgnored is the result of an operation whose only answer was ignored.
var errAnswerIgnored = errors.New("connection reset: the script has dropped the answer")

// Begin records the invocation of an operation at op.Node by a new process. The caller must call
// [Repeatable.Send] at least once, and then [Repeatable.End].
func (c *Callers) Begin(op workloads.Op) Repeatable {
	return Repeatable{c.loop.invoke(c.loop.newProcess(), op.Node, op)}
}

// Send sends the request to a node alone, and waits for the answer until the timeout or the end of ctx. It calls
// sending when the client is ready. After the first call it may be called only while [Repeatable.MayRepeat] is true.
func (r Repeatable) Send(ctx context.Context, node string, timeout time.Duration, sending func()) {
	i := r.invocation
	client := i.loop.Open(node, true)
	defer func() { _ = client.Close() }() // nothing is lost with a connection
	if err := client.Ready(ctx, node); err != nil {
		if !i.isInDoubt {
			i.answer = Answer{Node: node, Err: histories.Definite(err)}
		}
		return
	}
	i.op.Node = node
	sending()
	i.send(ctx, client, timeout)
}

// IgnoreSuccess lets the operation continue as if the answer to its successful request were lost. It does nothing if
// the request has not succeeded, or if the system would not recognize a repetition.
func (r Repeatable) IgnoreSuccess() (isIgnored bool) {
	i := r.invocation
	if i.answer.Err != nil || !i.id.IsTaken() {
		return false
	}
	i.answer.Reply = histories.Reply{}
	i.answer.Err = errAnswerIgnored
	i.isInDoubt = true
	return true
}

// MayRepeat reports whether the result is unknown, and the system would recognize the request if it came again.
func (r Repeatable) MayRepeat() bool { return r.invocation.mayRepeat() }

// Sent returns how many of its requests the system may have executed.
func (r Repeatable) Sent() int { return max(r.invocation.answer.Attempts, 1) }

// End records the completion of the operation.
func (r Repeatable) End() {
	done := r.invocation.complete()
	if completed := r.invocation.loop.Completed; completed != nil {
		completed(done)
	}
}
