// Package kafka checks logs like those of Kafka: each key has an append-only log, which gives each message that is sent
// an offset, and consumers poll the messages in that order. A message may become visible late, but then nothing may be
// missing before what is visible.
//
// An operation has micro-operations, as in jepsen.tests.kafka: ["send",key,message] and ["poll",key,offset] in its
// input, with the offset to begin at, or none to continue; ["send",key,[offset,message]] and
// ["poll",key,[offset,message]] in its output. A final poll has ["poll",key,null] in its output if it found the end of
// the log. A send without an offset in its output has ["send",key,message] there, too: its place is not known.
//
// An operation "assign" or "subscribe" names the keys that its process polls from then on. After "subscribe", the nodes
// may give a key to another process and back, so that only the messages of one poll must be in order: an operation with
// several polls has ["poll","",null] for each in its input.
//
// The violations are those of the Jepsen checker. Gaps between the offsets of sends
// are allowed, since other clients write, too.
package kafka

import (
	"context"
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

// endings is the number of final polls of a node that must find the end of a log without an acknowledged message before
// it counts as unseen.
const endings = 5

// Checker checks all logs of a history.
type Checker struct{}

// Name is "kafka".
func (Checker) Name() string { return "kafka" }

const polled = "polled messages"

// Check reads the history for the logs, for the messages in them, for the order of each process, and for cycles.
func (Checker) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	ops := histories.Operations(run.History)
	c := &check{found: checkers.NewFindings(run, polled), logs: make(map[string]*log)}
	for i := range ops {
		c.collect(&ops[i])
	}
	keys := make([]string, 0, len(c.logs))
	for key, l := range c.logs {
		keys = append(keys, key)
		l.number()
	}
	slices.Sort(keys)
	for _, key := range keys {
		if ctx.Err() != nil {
			return checkers.Result{Verdict: checkers.Unknown, Summary: "the check was interrupted"}
		}
		c.checkLog(key, c.logs[key])
	}
	c.checkOrders(ops)
	c.checkCycles(ops)
	return c.found.Result()
}

type check struct {
	found *checkers.Findings
	logs  map[string]*log
}

// log is what is known about the log of a key.
type log struct {
	sends    map[int64]*histories.Operation // by message
	acked    map[int64]int64                // message to offset
	readers  map[int64]*histories.Operation // by message: the first that polled it
	at       map[int64][]int64              // offset to messages: one, unless the nodes disagree
	offsets  []int64                        // of all known messages, in order
	index    map[int64]int                  // message to the index of its first offset in offsets
	furthest *histories.Operation           // the poll with the highest offset
	highest  int64                          // that offset; -1: none
	ended    map[string]int                 // node to the number of final polls that found the end
}

func (c *check) log(key string) *log {
	l := c.logs[key]
	if l == nil {
		l = &log{
			sends: make(map[int64]*histories.Operation), acked: make(map[int64]int64),
			readers: make(map[int64]*histories.Operation),
			at:      make(map[int64][]int64), index: make(map[int64]int), highest: -1, ended: make(map[string]int),
		}
		c.logs[key] = l
	}
	return l
}

// entry is a message with its offset.
type entry struct {
	key             string
	offset, message int64
}

// entries returns the messages that an operation sent or polled, with their offsets.
func entries(op *histories.Operation, kind string) []entry {
	if op.Type != histories.OK {
		return nil
	}
	micros, _ := op.Output.Micros()
	var list []entry
	for _, m := range micros {
		if pair, ok := m.Value.Ints(); ok && m.F == kind && len(pair) == 2 {
			list = append(list, entry{m.Key, pair[0], pair[1]})
		}
	}
	return list
}

// collect adds what an operation says about the logs.
func (c *check) collect(op *histories.Operation) {
	asked, _ := op.Input.Micros()
	for _, m := range asked {
		if message, ok := m.Value.Int(); ok && m.F == Send {
			c.log(m.Key).sends[message] = op
		}
	}
	returned, _ := op.Output.Micros()
	for _, m := range returned {
		if m.F == Poll && op.Final && m.Value.IsNil() {
			c.log(m.Key).ended[op.Node]++
		}
	}
	for _, e := range entries(op, Send) {
		l := c.log(e.key)
		if l.sends[e.message] == nil { // the request has another form than the answer
			l.sends[e.message] = op
		}
		l.acked[e.message] = e.offset
		l.put(e)
	}
	for _, e := range entries(op, Poll) {
		c.found.Count(polled, 1)
		l := c.log(e.key)
		l.put(e)
		if l.readers[e.message] == nil {
			l.readers[e.message] = op
		}
		if e.offset > l.highest {
			l.highest, l.furthest = e.offset, op
		}
	}
}

func (l *log) put(e entry) {
	if !slices.Contains(l.at[e.offset], e.message) {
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
