package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// endings is the number of final polls of a node or a process that must find the end of a log without an acknowledged
// message before it counts as unseen. A single one proves little, because a consumer fetches in the background.
const endings = 5

// rereading is a consumer that has assigned itself logs from their beginning.
type rereading struct {
	keys  []string
	empty []*histories.Operation // its successful polls since it last got a message
}

// findFinalPolls notes which logs were polled to their end. Capsize marks its final polls. Jepsen does not, but its
// consumers assign themselves all logs from the beginning, and poll until they have every message or their time ends.
// So a log counts as drained if the last polls of such a consumer returned nothing.
func (c *check) findFinalPolls(ops []histories.Operation) {
	consumers := make(map[int]*rereading) // by process
	var all []*rereading
	for i := range ops {
		op := &ops[i]
		if op.Final && op.Type == histories.OK {
			c.collectFinal(op)
		}
		asked, _ := op.Input.Micros()
		switch r := consumers[op.Process]; {
		case op.F == Assign && op.Type == histories.OK:
			consumers[op.Process] = &rereading{keys: rewound(asked)}
			all = append(all, consumers[op.Process])
		case op.F == Assign || op.F == Subscribe:
			delete(consumers, op.Process)
		case r == nil || len(r.keys) == 0:
		case len(entries(op.Output, Poll)) > 0:
			r.empty = nil
		case op.Type == histories.OK && slices.ContainsFunc(asked, func(m histories.Micro) bool { return m.F == Poll }):
			r.empty = append(r.empty, op)
		}
	}
	for _, r := range all {
		if len(r.empty) < endings {
			continue
		}
		first := r.empty[len(r.empty)-endings]
		for _, key := range r.keys {
			if l := c.log(key); l.drained == nil || first.Invoked > l.drained.Invoked {
				l.drained = first
			}
		}
	}
}

// ending is a final poll that has found the end of a log, after some messages or from the beginning.
type ending struct {
	poll *histories.Operation
	// offset is behind the highest one that the poll has returned, or 0 if it has returned none.
	offset int64
}

// collectFinal records how far a successful final poll has read each log, and whether it has found the end.
func (c *check) collectFinal(op *histories.Operation) {
	ends := make(map[string]int64)
	for _, e := range entries(op.Output, Poll) {
		ends[e.key] = max(ends[e.key], e.offset+1)
	}
	asked, _ := op.Input.Micros()
	fromBeginning := rewound(asked)
	for _, key := range fromBeginning {
		c.log(key).rereadOn[op.Node] = true
	}
	returned, _ := op.Output.Micros()
	for _, m := range returned {
		if m.F != Poll || !m.Value.IsNil() {
			continue
		}
		l := c.log(m.Key)
		l.ended[op.Node]++
		// A poll that only continues where others have stopped may find nothing in a log that is whole.
		if end, hasMessages := ends[m.Key]; hasMessages || slices.Contains(fromBeginning, m.Key) {
			l.lastEndings[op.Node] = ending{poll: op, offset: end}
		}
	}
}

// shortfall describes a message that was acknowledged or polled, although the final polls of a node later found the log
// to end before it. It returns "" if there is none. That is no proof of a loss, because a node may show a message late.
func (l *log) shortfall(key string) string {
	for _, node := range slices.Sorted(maps.Keys(l.lastEndings)) {
		end := l.lastEndings[node]
		isEarlier := func(op *histories.Operation) bool {
			return op != nil && op.Type == histories.OK && op.Returned < end.poll.Invoked
		}
		wasKnown := func(message int64) bool { return isEarlier(l.sends[message]) || isEarlier(l.polls[message].successful) }
		for _, offset := range l.offsets {
			if offset >= end.offset && slices.ContainsFunc(l.at[offset], wasKnown) {
				return fmt.Sprintf("the final polls on %s found the end of %s before the message at offset %d, which had been "+
					"acknowledged or polled, so it may be lost", cmp.Or(node, "a node"), key, offset)
			}
		}
	}
	return ""
}

// unreadEnd describes a node whose final polls have begun to read the log, but have run out of time before its end. It
// returns "" if there is none.
func (l *log) unreadEnd(key string) string {
	for _, node := range slices.Sorted(maps.Keys(l.rereadOn)) {
		if _, hasEnded := l.lastEndings[node]; !hasEnded {
			return fmt.Sprintf("the final polls on %s did not reach the end of %s, so raise --op-timeout or lower "+
				"--ops-per-key", cmp.Or(node, "a node"), key)
		}
	}
	return ""
}

// rewound returns the keys that an assignment or a poll asks for from the beginning.
func rewound(assigned []histories.Micro) (keys []string) {
	for _, m := range assigned {
		if m.Value.Equal(histories.Int(0)) {
			keys = append(keys, m.Key)
		}
	}
	return keys
}
