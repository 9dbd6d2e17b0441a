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
	}
	for _, message := range slices.Sorted(maps.Keys(l.polls)) {
		c.checkPolled(key, l, message)
	}
	for _, message := range slices.Sorted(maps.Keys(l.committed)) {
		if l.polls[message].successful == nil {
			c.checkUnread(key, l, message)
		}
	}
}

// checkPolled checks that a message was sent before it was polled.
func (c *check) checkPolled(key string, l *log, message int64) {
	switch send, p := l.sends[message], l.polls[message]; {
	case send == nil:
		c.found.Add("unknown message", l.about(key, message), "a poll%s returned the message %d of %s, which no client sent",
			checkers.On(*p.earliest), message, key)
	case send.Type == histories.Fail && p.successful != nil:
		c.found.Add("aborted read", []histories.Operation{only(*send, key, message), only(*p.successful, key, message)},
			"a poll%s returned the message %d of %s, but it had been rejected%s",
			checkers.On(*p.successful), message, key, checkers.On(*send))
	case p.earliest.Returned < send.Invoked:
		c.found.Add("early read", l.about(key, message), "a poll%s returned the message %d of %s before it was sent",
			checkers.On(*p.earliest), message, key)
	}
}

// checkUnread checks a committed message that no successful poll returned.
func (c *check) checkUnread(key string, l *log, message int64) {
	send, p := l.sends[message], l.polls[message]
	core := []histories.Operation{only(*send, key, message)}
	what := fmt.Sprintf("the message %d of %s", message, key)
	index, hasOffset := l.index[message]
	if hasOffset {
		what += fmt.Sprintf(" at offset %d", l.offsets[index])
	}
	none := "no poll"
	if p.earliest != nil {
		none = "no successful poll"
	}
	missing := fmt.Sprintf("%s acknowledged %s, but %s returned it", checkers.NodeOf(*send), what, none)
	if proof, isIndeterminate := c.proofs[send]; isIndeterminate {
		core = append(core, only(*c.logs[proof.key].polls[proof.message].successful, proof.key, proof.message))
		missing = fmt.Sprintf("a transaction has committed, since its message %d of %s was polled, and it also sent %s, but "+
			"%s returned that", proof.message, proof.key, what, none)
	}
	node, hasEnded := l.endedNode()
	switch {
	case hasOffset && l.offsets[index] < l.highest && !p.indeterminate: // such a poll may have consumed it
		c.found.Add("lost write", append(core, only(*l.furthest, key, l.at[l.highest]...)),
			"%s, though one returned offset %d", missing, l.highest)
	case send.Type != histories.OK: // final polls do not wait for a message that was not acknowledged
	case hasEnded:
		c.found.Add("unseen", core, "%s, not even the last %d on %s", missing, l.ended[node], cmp.Or(node, "a node"))
	case l.drained != nil && send.Returned < l.drained.Invoked:
		c.found.Add("unseen", append(core, *l.drained), "%s, though process %d polled that log from its beginning, and "+
			"then found nothing %d times", missing, l.drained.Process, endings)
	default:
		c.unpolled++
	}
}

// endedNode returns a node whose final polls found the end of the log often enough.
func (l *log) endedNode() (node string, exists bool) {
	for _, node := range slices.Sorted(maps.Keys(l.ended)) {
		if l.ended[node] >= endings {
			return node, true
		}
	}
	return "", false
}

// about returns the operations that sent and polled messages first, in order of time.
func (l *log) about(key string, messages ...int64) []histories.Operation {
	var core []histories.Operation
	for _, message := range messages {
		for _, op := range []*histories.Operation{l.sends[message], l.polls[message].earliest} {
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

func join(numbers []int64) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(numbers), " ", ", "), "[]")
}
