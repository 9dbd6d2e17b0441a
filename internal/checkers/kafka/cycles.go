package kafka

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/transactions"
)

// checkCycles looks for committed operations of which each polled what the one before had sent, or began after it, in a
// circle (G1c, also with the order of processes or of real time). The order of their messages in the logs does not
// count: Kafka does not isolate the sends of transactions from each other.
func (c *check) checkCycles(ops []histories.Operation) {
	sendsAndPolls := func(op histories.Operation) bool { return len(sent(&op)) > 0 && len(entries(op.Output, Poll)) > 0 }
	if !slices.ContainsFunc(ops, sendsAndPolls) {
		return // each cycle would then contain an early read
	}
	var members []*histories.Operation
	var txns []transactions.Txn
	for i := range ops {
		if op := &ops[i]; c.hasCommitted(op) {
			members = append(members, op)
			txns = append(txns, c.transactionOf(op))
		}
	}
	for _, a := range transactions.Check(txns, transactions.Options{Model: transactions.ReadCommitted}).Anomalies {
		c.reportCycle(a.Cycle, members)
	}
}

// transactionOf describes an operation by registers that are written once: each operation has one, which those read
// that polled any of its messages.
func (c *check) transactionOf(op *histories.Operation) transactions.Txn {
	txn := transactions.Txn{ID: op.Invoked, Process: op.Process, Call: int64(op.Invoked), Return: int64(op.Returned)}
	if op.Type != histories.OK {
		txn.Return = transactions.Never
	}
	txn.Micros = []transactions.Micro{{F: "w", Key: fmt.Sprint(op.Invoked), Value: 1}}
	read := map[*histories.Operation]bool{op: true}
	for _, e := range entries(op.Output, Poll) {
		if sender := c.logs[e.key].sends[e.message]; sender != nil && !read[sender] && c.hasCommitted(sender) {
			read[sender] = true
			txn.Micros = append(txn.Micros, transactions.Micro{F: "r", Key: fmt.Sprint(sender.Invoked), Value: 1})
		}
	}
	return txn
}

func (c *check) reportCycle(cycle []transactions.Step, members []*histories.Operation) {
	var core []histories.Operation
	var order []checkers.Precedence
	var steps []string
	polls := 0
	for i, step := range cycle {
		from, to := members[step.From], members[step.To]
		p := checkers.Precedence{
			From: i, To: (i + 1) % len(cycle), Kind: checkers.PrecedenceKind(step.Kind),
			Why: fmt.Sprintf("the one of process %d returned before that of process %d began", from.Process, to.Process),
		}
		if step.Key != "" {
			polls++
			received := entries(to.Output, Poll)
			e := received[slices.IndexFunc(received, func(e entry) bool { return c.logs[e.key].sends[e.message] == from })]
			p.Key = fmt.Sprintf("%d of %s", e.message, e.key)
			p.Why = fmt.Sprintf("the one of process %d polled the message %s, which that of process %d had sent",
				to.Process, p.Key, from.Process)
		}
		core = append(core, *from)
		order = append(order, p)
		steps = append(steps, p.Why)
	}
	if polls > 1 { // a cycle with one is an early read
		c.found.AddOrder("cycle", core, order, fmt.Sprintf("a cycle of %d transactions, each of which must precede the "+
			"next: %s", len(core), strings.Join(steps, "; ")))
	}
}
