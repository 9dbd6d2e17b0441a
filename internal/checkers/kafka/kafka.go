// Package kafka checks logs like those of Kafka: each key has an append-only log, which gives each message that is sent
// an offset, and consumers poll the messages in that order. A message may become visible late, but then nothing may be
// missing before what is visible.
//
// An operation has micro-operations, as in jepsen.tests.kafka: ["send",key,message] and ["poll",key,offset] in its
// input, with the offset to begin at, or none to continue; ["send",key,[offset,message]] and
// ["poll",key,[offset,message]] in its output. A final poll has ["poll",key,null] in its output if it found the end of
// the log. A send without an offset in its output has ["send",key,message] there, too: its place is not known.
//
// An operation "txn" is atomic. Its completion may have such an output even if it failed or is indeterminate. What it
// polled then still shows the log, and its sends count if a poll proves that it has committed.
//
// An operation "assign" or "subscribe" names the keys that its process polls from then on. A key with the offset 0 in
// its input is polled from the beginning. After "subscribe", the nodes may give a key to another process and back, so
// that only the messages within one operation must be in order. If that happened during the operation, its output has
// ["rebalance",key,null], or ["rebalance","",null] if it may have happened to any key.
//
// The violations are those of the Jepsen checker, and a poll that names an offset must also begin there. Gaps between
// the offsets of sends are allowed, since other clients write, too.
package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// The micro-operations, and the operations that have only one kind of them.
const (
	Send = "send"
	Poll = "poll"
)

// The operations that change what a process polls.
const (
	Assign    = "assign"
	Subscribe = "subscribe"
)

const rebalance = "rebalance"

// Checker checks all logs of a history. Its result is incomplete if an acknowledged message was never polled, and the
// history does not show whether it is lost, or if the final polls of a node do not find the last messages of a log.
type Checker struct{ Limits checkers.Limits }

// Name is "kafka".
func (Checker) Name() string { return "kafka" }

const polled = "polled messages"

// Check reads the history for the logs, for the messages in them, for the order of each process, and for cycles.
func (k Checker) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	ops := operations(run.History)
	c := &check{
		found: checkers.NewFindings(run, polled), logs: make(map[string]*log),
		proofs: make(map[*histories.Operation]entry),
	}
	for i := range ops {
		c.collect(&ops[i])
	}
	for i := range ops {
		c.collectCommitted(&ops[i])
	}
	c.findFinalPolls(ops)
	shortfall := ""
	for _, key := range slices.Sorted(maps.Keys(c.logs)) {
		if ctx.Err() != nil {
			return checkers.Result{Verdict: checkers.Unknown, Summary: "the check was interrupted"}
		}
		c.logs[key].number()
		c.checkLog(key, c.logs[key])
		shortfall = cmp.Or(shortfall, c.logs[key].shortfall(key), c.logs[key].unreadEnd(key))
	}
	c.checkOrders(ops)
	c.checkCycles(ops)
	if c.unpolled > 0 {
		c.found.Count("messages sent at the end and not polled", c.unpolled)
	}
	result := c.found.Result()
	switch {
	case result.Verdict != checkers.Valid:
		return result
	case shortfall != "":
		result.Summary = shortfall + ": " + result.Summary
	case c.dropped != nil:
		result.Summary = fmt.Sprintf("a poll began behind the message at offset %d of %s, which an earlier poll had "+
			"returned, so it is lost unless the log drops old messages on purpose: %s", c.dropped.offset, c.dropped.key,
			result.Summary)
	case c.unpolled > 0:
		result.Summary = "no final polls show whether the last messages are lost: " + result.Summary
	default:
		return result
	}
	return k.Limits.MarkIncomplete(result)
}

// operations is [histories.Operations], but keeps the output of transactions that did not succeed.
func operations(events []histories.Event) []histories.Operation {
	outputs := make(map[int]histories.Value) // by the index of the completion
	for i := range events {
		if e := &events[i]; e.F == checkers.Txn && (e.Type == histories.Fail || e.Type == histories.Info) {
			outputs[e.Index] = e.Value
		}
	}
	ops := histories.Operations(events)
	for i := range ops {
		if op := &ops[i]; op.Type != histories.OK {
			op.Output = outputs[op.Returned]
		}
	}
	return ops
}

type check struct {
	found *checkers.Findings
	logs  map[string]*log
	// proofs has the indeterminate transactions that have committed, each with one of its messages that was polled.
	proofs   map[*histories.Operation]entry
	unpolled int // acknowledged messages that may be lost or not
	// dropped is the first polled message that a later poll has left out at its beginning. It is nil if there is none.
	dropped *entry
}

// log is what is known about the log of a key.
type log struct {
	sends     map[int64]*histories.Operation // by message
	committed map[int64]bool                 // the messages that must be in the log
	polls     map[int64]pollers              // by message
	at        map[int64][]int64              // offset to messages: one, unless the nodes disagree
	offsets   []int64                        // of all known messages, in order
	index     map[int64]int                  // message to the index of its first offset in offsets
	furthest  *histories.Operation           // the successful poll with the highest offset
	highest   int64                          // that offset; -1: none
	ended     map[string]int                 // node to the number of final polls that found the end
	drained   *histories.Operation           // see [check.findFinalPolls]; nil: none
	// lastEndings has the last ending that each node has shown.
	lastEndings map[string]ending
	// rereadOn has the nodes on which a final poll has asked for the log from its beginning.
	rereadOn map[string]bool
}

// pollers are the operations that returned a message.
type pollers struct {
	earliest      *histories.Operation // by its completion, of any type
	successful    *histories.Operation // the first one; nil: none
	indeterminate bool                 // one of them is
}

func (c *check) log(key string) *log {
	l := c.logs[key]
	if l == nil {
		l = &log{
			sends: make(map[int64]*histories.Operation), committed: make(map[int64]bool), polls: make(map[int64]pollers),
			at: make(map[int64][]int64), index: make(map[int64]int), highest: -1, ended: make(map[string]int),
			lastEndings: make(map[string]ending), rereadOn: make(map[string]bool),
		}
		c.logs[key] = l
	}
	return l
}

// entry is a message with its offset.
type entry struct {
	key             string
	offset, message int64
	hasOffset       bool
}

// entries returns the messages that were sent or polled according to the input or the output of an operation.
func entries(v histories.Value, kind string) []entry {
	micros, _ := v.Micros()
	var list []entry
	for _, m := range micros {
		pair, _ := m.Value.Ints()
		message, isSingle := m.Value.Int()
		switch {
		case m.F != kind:
		case len(pair) == 2:
			list = append(list, entry{m.Key, pair[0], pair[1], !histories.IsWord(pair[0])}) // a word such as nil
		case isSingle && kind == Send:
			list = append(list, entry{key: m.Key, message: message})
		}
	}
	return list
}

// sent returns the messages of an operation, with the offsets that it learnt.
func sent(op *histories.Operation) []entry {
	if list := entries(op.Output, Send); len(list) > 0 {
		return list
	}
	return entries(op.Input, Send)
}

// collect adds the messages that an operation tried to send, and those that it polled.
func (c *check) collect(op *histories.Operation) {
	for _, e := range entries(op.Input, Send) {
		c.log(e.key).sends[e.message] = op
	}
	for _, e := range entries(op.Output, Send) {
		if l := c.log(e.key); l.sends[e.message] == nil { // the request has another form than the answer
			l.sends[e.message] = op
		}
	}
	for _, e := range entries(op.Output, Poll) {
		l := c.log(e.key)
		l.put(e)
		l.notePoll(e, op)
		if op.Type == histories.OK {
			c.found.Count(polled, 1)
		}
		if l.sends[e.message] == op {
			c.found.Add("precommitted read", []histories.Operation{only(*op, e.key, e.message)},
				"a transaction polled the message %d of %s, which it had sent itself", e.message, e.key)
		}
	}
}

func (l *log) notePoll(e entry, op *histories.Operation) {
	p := l.polls[e.message]
	if p.earliest == nil || op.Returned < p.earliest.Returned {
		p.earliest = op
	}
	if p.successful == nil && op.Type == histories.OK {
		p.successful = op
	}
	p.indeterminate = p.indeterminate || op.Type == histories.Info
	l.polls[e.message] = p
	if op.Type == histories.OK && e.hasOffset && e.offset > l.highest {
		l.highest, l.furthest = e.offset, op
	}
}

// collectCommitted adds the sends of an operation if it has committed. The offset of any other send proves nothing,
// because a later leader may have given it to another message.
func (c *check) collectCommitted(op *histories.Operation) {
	messages := sent(op)
	if op.Type == histories.Info && op.F == checkers.Txn {
		wasPolled := func(e entry) bool { return c.logs[e.key].polls[e.message].successful != nil }
		if i := slices.IndexFunc(messages, wasPolled); i >= 0 {
			c.proofs[op] = messages[i]
		}
	}
	if !c.hasCommitted(op) {
		return
	}
	for _, e := range messages {
		c.logs[e.key].committed[e.message] = true
		c.logs[e.key].put(e)
	}
}

func (c *check) hasCommitted(op *histories.Operation) bool {
	_, proven := c.proofs[op]
	return proven || op.Type == histories.OK
}

func (l *log) put(e entry) {
	if e.hasOffset && !slices.Contains(l.at[e.offset], e.message) {
		l.at[e.offset] = append(l.at[e.offset], e.message)
	}
}

// number gives each message its place in the log, without the gaps between offsets.
func (l *log) number() {
	l.offsets = slices.Sorted(maps.Keys(l.at))
	for i, offset := range l.offsets {
		for _, message := range l.at[offset] {
			if _, before := l.index[message]; !before {
				l.index[message] = i
			}
		}
	}
}
