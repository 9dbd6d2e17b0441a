package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// checkLog checks the offsets and the messages of a key.
func (c *check) checkLog(key string, l *log) {
	places := make(map[int64][]int64)
	for _, offset := range l.offsets {
		if messages := l.at[offset]; len(messages) > 1 {
			c.found.Add("inconsistent offset", l.about(key, messages...), "offset %d of %s has the messages %s",
				offset, key, join(messages))
		}
		for _, message := range l.at[offset] {
			places[message] = append(places[message], offset)
		}
	}
	for _, message := range slices.Sorted(maps.Keys(places)) {
		if offsets := places[message]; len(offsets) > 1 {
			c.found.Add("duplicate", l.about(key, message), "%s has the message %d at the offsets %s",
				key, message, join(offsets))
		}
		send, reader := l.sends[message], l.readers[message]
		switch {
		case reader == nil:
			c.checkUnread(key, l, message)
		case send == nil:
			c.found.Add("unknown message", l.about(key, message), "a poll%s returned the message %d of %s, which no client sent",
				checkers.On(*reader), message, key)
		case send.Type == histories.Fail:
			c.found.Add("aborted read", l.about(key, message),
				"a poll%s returned the message %d of %s, but it had been rejected%s",
				checkers.On(*reader), message, key, checkers.On(*send))
		case reader.Return < send.Call:
			c.found.Add("early read", l.about(key, message), "a poll%s returned the message %d of %s before it was sent",
				checkers.On(*reader), message, key)
		case reader == send:
			c.found.Add("precommitted read", l.about(key, message),
				"a transaction polled the message %d of %s, which it had sent itself", message, key)
		}
	}
}

// checkUnread checks an acknowledged message that no poll returned.
func (c *check) checkUnread(key string, l *log, message int64) {
	offset := l.acked[message]
	send := only(*l.sends[message], key, message)
	if offset < l.highest {
		beyond := l.at[l.highest][0]
		c.found.Add("lost write", []histories.Operation{send, only(*l.furthest, key, beyond)},
			"%s acknowledged the message %d of %s at offset %d, but no poll returned it, though one returned offset %d",
			checkers.NodeOf(send), message, key, offset, l.highest)
		return
	}
	for _, node := range slices.Sorted(maps.Keys(l.ended)) {
		if l.ended[node] >= endings {
			c.found.Add("unseen", []histories.Operation{send},
				"%s acknowledged the message %d of %s at offset %d, but no poll returned it, not even the last %d on %s",
				checkers.NodeOf(send), message, key, offset, l.ended[node], cmp.Or(node, "a node"))
			return
		}
	}
	c.found.Count("messages sent at the end and not polled", 1)
}

// about returns the operations that sent and polled messages first, in order of time.
func (l *log) about(key string, messages ...int64) []histories.Operation {
	var core []histories.Operation
	for _, message := range messages {
		for _, op := range []*histories.Operation{l.sends[message], l.readers[message]} {
			if op != nil && !slices.ContainsFunc(core, func(o histories.Operation) bool { return o.Invoked == op.Invoked }) {
				core = append(core, only(*op, key, messages...))
			}
		}
	}
	slices.SortFunc(core, func(a, b histories.Operation) int { return a.Invoked - b.Invoked })
	return core
}

// only returns an operation with the given messages alone: a poll may have thousands.
func only(op histories.Operation, key string, messages ...int64) histories.Operation {
	all, _ := op.Output.Micros()
	kept := lists.Filter(all, func(m histories.Micro) bool {
		pair, ok := m.Value.Ints()
		return ok && len(pair) == 2 && m.Key == key && slices.Contains(messages, pair[1])
	})
	if len(kept) > 0 {
		op.Output = histories.Micros(kept...)
	}
	return op
}

// position is the last message that a process polled or sent.
type position struct {
	message, next int64 // next: the offset at which a poll continues
	op            *histories.Operation
}

// checkOrders checks that each process polls every message of a key once and in order, and that its messages are in the
// order in which it sent them.
func (c *check) checkOrders(ops []histories.Operation) {
	type consumer struct {
		process   int
		kind, key string
	}
	last := make(map[consumer]position)
	subscribed := make(map[int]bool) // processes whose keys the nodes choose
	for i := range ops {
		op := &ops[i]
		if (op.F == Assign || op.F == Subscribe) && op.Type == histories.OK {
			keys, _ := op.Input.Micros()
			maps.DeleteFunc(last, func(c consumer, _ position) bool {
				kept := !subscribed[op.Process] && slices.ContainsFunc(keys, func(m histories.Micro) bool { return m.Key == c.key })
				return c.process == op.Process && !kept
			})
			subscribed[op.Process] = op.F == Subscribe
		}
		for _, kind := range []string{Send, Poll} {
			inside := make(map[string]bool) // keys with an earlier message in this operation
			for _, e := range entries(op, kind) {
				at := consumer{op.Process, kind, e.key}
				before, known := last[at]
				follows := kind == Send || inside[e.key] || continues(op, e.key, before.next)
				if kind == Poll && subscribed[op.Process] {
					follows = inside[e.key] && polls(op) <= 1
				}
				if known && follows {
					c.compare(kind, e, before, op)
				}
				inside[e.key] = true
				last[at] = position{e.message, e.offset + 1, op}
			}
		}
	}
}

// polls returns the number of polls that an operation asked for.
func polls(op *histories.Operation) (n int) {
	asked, _ := op.Input.Micros()
	for _, m := range asked {
		if m.F == Poll {
			n++
		}
	}
	return n
}

// continues reports whether a poll begins where the last one of its process ended.
func continues(op *histories.Operation, key string, next int64) bool {
	asked, _ := op.Input.Micros()
	for _, m := range asked {
		if from, ok := m.Value.Int(); ok && m.F == Poll && m.Key == key {
			return from == next
		}
	}
	return !op.Final // such a poll begins at the beginning
}

// compare checks the order of two messages that a process polled or sent one after the other.
func (c *check) compare(kind string, e entry, before position, op *histories.Operation) {
	l := c.logs[e.key]
	from, to := l.index[before.message], l.index[e.message]
	core := []histories.Operation{only(*before.op, e.key, before.message)}
	if before.op != op {
		core = append(core, only(*op, e.key, e.message))
	} else {
		core[0] = only(*op, e.key, before.message, e.message)
	}
	switch {
	case to <= from:
		c.found.Add("nonmonotonic "+kind, core,
			"process %d %s the message %d of %s after %d, but the log has them at the offsets %d and %d",
			op.Process, map[string]string{Send: "sent", Poll: "polled"}[kind], e.message, e.key, before.message,
			l.offsets[to], l.offsets[from])
	case to > from+1 && kind == Poll:
		skipped := l.at[l.offsets[from+1]]
		c.found.Add("skipped messages", core,
			"process %d polled offset %d of %s after %d, and not offset %d with the message %s",
			op.Process, e.offset, e.key, l.offsets[from], l.offsets[from+1], join(skipped))
	}
}

func join(numbers []int64) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(numbers), " ", ", "), "[]")
}
