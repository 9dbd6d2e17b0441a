package kafka

import (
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

// collectFinal records how far a successful final poll has read each log, and whether it has found the end.
func (c *check) collectFinal(op *histories.Operation) {
	// A poll that only continues where others have stopped may find nothing in a log that is whole.
	showsLog := make(map[string]bool)
	asked, _ := op.Input.Micros()
	for _, key := range rewound(asked) {
		showsLog[key] = true
	}
	for _, e := range entries(op.Output, Poll) {
		showsLog[e.key] = true
		l := c.log(e.key)
		l.finalEnd = max(l.finalEnd, e.offset+1)
	}
	returned, _ := op.Output.Micros()
	for _, m := range returned {
		if m.F != Poll || !m.Value.IsNil() {
			continue
		}
		l := c.log(m.Key)
		l.ended[op.Node]++
		if showsLog[m.Key] {
			l.reread = op
		}
	}
}

// hasShrunk reports whether a message was polled, but the final polls found the log to end before it on every node.
// That is no proof of a loss, because a node may show a message late, and the final polls wait only for messages that
// no client has polled.
func (l *log) hasShrunk() bool {
	return l.reread != nil && l.highest >= l.finalEnd && l.furthest.Returned < l.reread.Invoked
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
