package kafka

import (
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// position is the last message that a process polled or sent.
type position struct {
	entry
	op *histories.Operation
}

// client is what a process has done so far.
type client struct {
	subscribed   bool                // the nodes choose its keys
	sent, polled map[string]position // by key
}

// checkOrders checks that each process polls every message of a key once and in order, and that its messages are in the
// order in which it sent them.
func (c *check) checkOrders(ops []histories.Operation) {
	clients := make(map[int]*client)
	for i := range ops {
		op := &ops[i]
		if clients[op.Process] == nil {
			clients[op.Process] = &client{sent: make(map[string]position), polled: make(map[string]position)}
		}
		if (op.F == Assign || op.F == Subscribe) && op.Type == histories.OK {
			clients[op.Process].assign(op)
		}
		c.checkSends(clients[op.Process], op)
		c.checkPolls(clients[op.Process], op)
	}
}

// assign forgets the positions that a new assignment makes meaningless.
func (cl *client) assign(op *histories.Operation) {
	assigned, _ := op.Input.Micros()
	continued := make(map[string]bool)
	for _, m := range assigned {
		continued[m.Key] = m.Value.IsNil()
	}
	maps.DeleteFunc(cl.sent, func(key string, _ position) bool { return !continued[key] })
	maps.DeleteFunc(cl.polled, func(key string, _ position) bool { return !continued[key] || cl.subscribed })
	cl.subscribed = op.F == Subscribe
}

// checkSends also compares messages whose offsets only a poll has shown.
func (c *check) checkSends(cl *client, op *histories.Operation) {
	if op.Type == histories.Fail || op.Type == histories.Info && op.F != checkers.Txn {
		return
	}
	for _, e := range sent(op) {
		if _, isPlaced := c.logs[e.key].index[e.message]; !isPlaced {
			continue
		}
		if before, follows := cl.sent[e.key]; follows {
			c.compare(Send, before, position{e, op})
		}
		cl.sent[e.key] = position{e, op}
	}
}

// checkPolls checks the polls of an operation of any type. Only a successful one moves the consumer on, because the
// messages of an aborted transaction must come again.
func (c *check) checkPolls(cl *client, op *histories.Operation) {
	rebalanced := make(map[string]bool)
	returned, _ := op.Output.Micros()
	for _, m := range returned {
		if m.F == rebalance {
			rebalanced[m.Key] = true
		}
	}
	inside := make(map[string]position)
	for _, e := range entries(op.Output, Poll) {
		if _, isPlaced := c.logs[e.key].index[e.message]; !isPlaced {
			continue
		}
		before, follows := inside[e.key]
		if !follows && !cl.subscribed {
			before, follows = cl.polled[e.key]
			follows = follows && continues(op, e.key, before.offset+1)
		}
		if from, isGiven := startOf(op, e.key); isGiven && !follows && e.hasOffset {
			c.checkStart(position{e, op}, from)
		}
		mayHaveMoved := rebalanced[e.key] || rebalanced[""] && cl.subscribed
		if follows && !mayHaveMoved {
			c.compare(Poll, before, position{e, op})
		}
		inside[e.key] = position{e, op}
	}
	if op.Type == histories.OK {
		maps.Copy(cl.polled, inside)
	}
}

// continues reports whether a poll begins where the last one of its process ended.
func continues(op *histories.Operation, key string, next int64) bool {
	if from, isGiven := startOf(op, key); isGiven {
		return from == next
	}
	return !op.Final // such a poll begins at the beginning
}

// startOf returns the offset from which an operation has asked for the messages of a key, if it names one.
func startOf(op *histories.Operation, key string) (from int64, isGiven bool) {
	asked, _ := op.Input.Micros()
	for _, m := range asked {
		if from, ok := m.Value.Int(); ok && m.F == Poll && m.Key == key {
			return from, true
		}
	}
	return 0, false
}

// checkStart compares the first message of a poll with the offset that it has asked for. A poll that begins later is no
// proof of a loss if some client had already polled the messages in between, because a log may drop those on purpose.
func (c *check) checkStart(first position, from int64) {
	key, l := first.key, c.logs[first.key]
	core := []histories.Operation{only(*first.op, key, first.message)}
	if first.offset < from {
		c.found.Add("nonmonotonic poll", core, "process %d polled %s from offset %d, but got the offset %d",
			first.op.Process, key, from, first.offset)
		return
	}
	begin, _ := slices.BinarySearch(l.offsets, from)
	end, _ := slices.BinarySearch(l.offsets, first.offset)
	for _, offset := range l.offsets[begin:end] {
		// A message that is never polled is reported as lost.
		polled := l.polls[l.at[offset][0]]
		if polled.earliest != nil && polled.earliest.Invoked > first.op.Returned {
			c.found.Add("skipped messages", core, "process %d polled %s from offset %d, and got offset %d but not offset %d",
				first.op.Process, key, from, first.offset, offset)
			return
		}
		if polled.successful != nil && c.dropped == nil {
			c.dropped = &entry{key: key, offset: offset}
		}
	}
}

// compare checks the order of two messages that a process polled or sent one after the other.
func (c *check) compare(kind string, before, now position) {
	key, l := now.key, c.logs[now.key]
	from, to := l.index[before.message], l.index[now.message]
	if to == from+1 || to > from && kind == Send {
		return
	}
	core := []histories.Operation{only(*now.op, key, before.message, now.message)}
	if before.op != now.op {
		core = []histories.Operation{only(*before.op, key, before.message), only(*now.op, key, now.message)}
	}
	if to <= from {
		c.found.Add("nonmonotonic "+kind, core,
			"process %d %s the message %d of %s after %d, but the log has them at the offsets %d and %d",
			now.op.Process, map[string]string{Send: "sent", Poll: "polled"}[kind], now.message, key, before.message,
			l.offsets[to], l.offsets[from])
		return
	}
	c.found.Add("skipped messages", core,
		"process %d polled offset %d of %s after %d, and not offset %d with the message %s",
		now.op.Process, l.offsets[to], key, l.offsets[from], l.offsets[from+1], join(l.at[l.offsets[from+1]]))
}
