package transactions

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// This file orders the appends that the agreed order of a list leaves open, which matters only to the weak models. The
// stronger ones are refuted by an aborted read anyway, or are decided by the search.

// appendOrder names a ww edge of a list.
type appendOrder struct{ from, to, key int32 }

// inference proves such an edge. It has the two values, and the read from which their order follows.
type inference struct {
	before, after int64
	read          int32
}

func (c *check) infer(order appendOrder, proof inference) {
	if _, isKnown := c.inferred[order]; isKnown || order.from == order.to {
		return
	}
	if c.inferred == nil {
		c.inferred = make(map[appendOrder]inference)
	}
	c.inferred[order] = proof
	c.connect(edge{from: order.from, to: order.to, kind: ww, key: order.key, why: none})
}

// dependAborted orders the committed elements of a read that also has an aborted one. Read uncommitted allows such a
// read, and removing the aborted element does not reorder the others.
func (c *check) dependAborted(at int32) {
	k, list := c.key[at], c.list(at)
	typeOf := func(value int64) Type { return c.txns[c.writes[c.writer(k, value)].txn].Type }
	isPhantom := func(value int64) bool { return c.writer(k, value) == none }
	isAborted := func(value int64) bool { return typeOf(value) == Fail }
	if !c.step(len(list)) || slices.ContainsFunc(list, isPhantom) || !slices.ContainsFunc(list, isAborted) {
		return
	}
	committed := lists.Filter(list, func(value int64) bool { return typeOf(value) == OK })
	for i := 1; i < len(committed); i++ {
		before, after := committed[i-1], committed[i]
		order := appendOrder{c.writes[c.writer(k, before)].txn, c.writes[c.writer(k, after)].txn, k}
		c.infer(order, inference{before, after, at})
	}
}

// searchByUpdates searches again for a model that forbids lost updates. If a transaction has read a whole list and then
// appended to it, its element must precede all others that nobody has read.
func (c *check) searchByUpdates() {
	if models[c.options.Model].forbids.shape != singleCycle || c.violated(ConsistentView) || c.over() {
		return
	}
	edges := len(c.edges)
	for k := range int32(len(c.keys)) {
		if key := &c.keys[k]; key.list && key.excluded == "" && c.lists[k].whole {
			c.dependOnUpdate(k)
		}
	}
	if len(c.edges) > edges {
		c.search(singleCycle, every[0])
		c.edges = c.edges[:edges]
	}
}

func (c *check) dependOnUpdate(k int32) {
	c.findUpdates(k)
	unread := c.unreadAppends(k)
	for _, at := range c.keys[k].reads {
		t := c.of[at]
		if c.updates[t] != at || len(c.list(at)) != c.lists[k].agreed {
			continue
		}
		if slices.ContainsFunc(unread, func(s sink) bool { return s.txn == t }) {
			for _, other := range unread {
				c.infer(appendOrder{t, other.txn, k}, inference{c.wrote(t, k), c.wrote(other.txn, k), at})
			}
			return // A second such transaction would be a lost update.
		}
	}
}

// explainInference explains a step that has an inference.
func (c *check) explainInference(s step, proof inference) string {
	from, to, key := c.name(s.from), c.name(s.to), c.keys[s.key].name
	if at := slices.Index(c.list(proof.read), proof.after); at >= 0 {
		return fmt.Sprintf("%s appended %d to %s before the %d of %s, since %s %s", from, proof.before, key, proof.after, to,
			c.name(c.of[proof.read]), c.readAround(proof.read, at))
	}
	return fmt.Sprintf("%s %s and appended %d, which would be a lost update if the %d of %s came in between", from,
		c.read(proof.read), proof.before, proof.after, to)
}

// inferenceOf returns the proof of a step, and reports whether it has one.
func (c *check) inferenceOf(s step) (inference, bool) {
	proof, exists := c.inferred[appendOrder{s.from, s.to, s.key}]
	return proof, exists && s.kind == ww
}
