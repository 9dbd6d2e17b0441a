package causes

import (
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// HiddenWrite returns a write that definitely failed, and the index of the operation of a violation's core that
// observed its value; -1 for none. A core lacks such a write, since checkers omit what failed.
func HiddenWrite(v checkers.Violation, history []histories.Event) (write histories.Operation, reader int) {
	var operations []histories.Operation
	for i, op := range v.Core {
		value, observes := observed(op)
		writes := func(o histories.Operation) bool {
			n, is := written(o)
			return is && n == value && o.Key == op.Key
		}
		if !observes || slices.ContainsFunc(v.Core, writes) {
			continue
		}
		if operations == nil {
			operations = histories.Operations(history)
		}
		at := slices.IndexFunc(operations, func(o histories.Operation) bool { return writes(o) && o.Call <= op.Return })
		if at >= 0 && !slices.ContainsFunc(operations, func(o histories.Operation) bool {
			return writes(o) && o.Type != histories.Fail
		}) {
			return operations[at], i
		}
	}
	return write, -1
}

func observed(op histories.Operation) (int64, bool) {
	if pair, _ := op.Input.Ints(); op.F == "cas" && op.Type == histories.OK && len(pair) == 2 {
		return pair[0], true
	}
	n, is := op.Output.Int()
	return n, is && (op.F == "read" || op.F == "dequeue" || op.Refused)
}

func written(op histories.Operation) (int64, bool) {
	if pair, _ := op.Input.Ints(); op.F == "cas" && len(pair) == 2 {
		return pair[1], true
	}
	n, is := op.Input.Int()
	return n, is && (op.F == "write" || op.F == "enqueue")
}

// failedWrite: an operation took effect although its answer was a definite failure.
func (r *Run) failedWrite() Cause {
	if len(r.Violations) == 0 {
		return Cause{}
	}
	v := r.Violations[0]
	write, reader := HiddenWrite(v, r.History)
	if len(v.Core) == 1 && v.Core[0].Refused { // by its own value?
		own, _ := written(v.Core[0])
		if found, is := observed(v.Core[0]); is && found == own {
			write, reader = v.Core[0], 0
		}
	}
	if reader < 0 {
		return Cause{}
	}
	value, _ := written(write)
	c := Cause{
		Text: fmt.Sprintf("%s reported a definite failure for the operation that writes %d, but the write took effect.",
			checkers.NodeOf(write), value),
		Certainty: "proven by the history: no other operation wrote that value",
		LookAt:    "where the node, or its client, takes an error for proof that a request had no effect", At: v.At,
	}
	switch {
	case write.Refused && write.Attempts > 1:
		c.LookAt = retries
	case write.Refused:
		c.LookAt = "whether a refused operation changes the state, and " + retries
	}
	return c
}

const retries = "how the state machine recognises a request that it has already executed"

// writtenTwice: the checker has proven by revisions that a write took effect twice.
func (r *Run) writtenTwice() Cause {
	if len(r.Violations) == 0 || r.Violations[0].Anomaly != checkers.AppliedTwice {
		return Cause{}
	}
	return Cause{
		Text: "a request was executed twice.", Certainty: "proven by the revisions in the answers", LookAt: retries,
		At: r.Violations[0].At,
	}
}

// culprit returns the operation whose answer completed a violation, and whether that answer was an old value.
func culprit(v checkers.Violation) (op histories.Operation, old bool) {
	at := slices.IndexFunc(v.Core, func(op histories.Operation) bool { return op.Return == v.At })
	if at < 0 {
		return op, false
	}
	return v.Core[at], slices.ContainsFunc(v.Order, func(p checkers.Precedence) bool {
		return p.From == at && (p.Kind == checkers.ReadWrite && p.Contradicts ||
			p.Kind == checkers.ByRevision && v.Core[at].F == "read")
	})
}

// deposedLeader: a leader answered while a later term had another one. Raft allows the two leaders, not the answer.
func (r *Run) deposedLeader() Cause {
	if len(r.Violations) == 0 {
		return Cause{}
	}
	op, _ := culprit(r.Violations[0])
	own, nodes := r.nodesAt(op.Call)[op.Node], r.nodesAt(op.Return)
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		if other := nodes[name]; name != op.Node && own.Role == "leader" && !own.restarted && other.Role == "leader" &&
			other.Term > own.Term {
			return Cause{
				Text: fmt.Sprintf("two leaders at once: %s answered as the leader of term %d, while %s led term %d.",
					op.Node, own.Term, name, other.Term),
				Certainty: "likely: the roles are from polls of the nodes' status",
				LookAt:    "whether a leader confirms with a quorum that it still leads, before it answers", At: op.Return,
			}
		}
	}
	return Cause{}
}

// oneNode: all violations end with an answer of the same node, although clients also used others.
func (r *Run) oneNode() Cause {
	const fewest = 3              // with five nodes, chance agrees in one case of 25
	keys := make(map[string]bool) // the violations of one key are not independent
	for _, v := range r.Violations {
		keys[v.Key] = true
	}
	if e, _ := violated[*checkers.FindingsEvidence](r); len(keys) < fewest || e != nil && e.More > 0 {
		return Cause{}
	}
	first, behind := culprit(r.Violations[0])
	for _, v := range r.Violations {
		op, old := culprit(v)
		if op.Node == "" || op.Node != first.Node {
			return Cause{}
		}
		behind = behind && old
	}
	if !slices.ContainsFunc(r.History, func(e histories.Event) bool {
		return e.Process >= 0 && e.Type == histories.OK && e.Node != first.Node
	}) {
		return Cause{}
	}
	c := Cause{
		Text: first.Node + " answers differently from the other nodes.", At: first.Return,
		Certainty: fmt.Sprintf("likely: all %d violations end with an answer of this node", len(r.Violations)),
	}
	if behind {
		c.Text, c.LookAt = first.Node+" is behind, and answers with old values.", readPath
	}
	return c
}

const readPath = "whether a read waits until its node has applied every acknowledged write"

// oldValue: one old value does not show whether the node lags, or the write is lost.
func (r *Run) oldValue() Cause {
	if len(r.Violations) == 0 {
		return Cause{}
	}
	op, old := culprit(r.Violations[0])
	if !old {
		return Cause{}
	}
	role := ""
	if node := r.nodesAt(op.Call)[op.Node]; node.Up && node.Role != "" {
		role = ", as " + node.Role + ","
	}
	return Cause{
		Text:      checkers.NodeOf(op) + role + " answered from a state that lacked an earlier write.",
		Certainty: "possible: a lost write, or one that took effect twice, can have the same symptom",
		LookAt:    readPath + ", and whether a write is acknowledged before its commit", At: op.Return,
	}
}

// aboveConsensus: clients got wrong answers although the traces show a correct protocol.
func (r *Run) aboveConsensus() Cause {
	for _, result := range r.Results {
		e, is := result.Evidence.(*checkers.InvariantsEvidence)
		if is && result.Verdict == checkers.Valid && len(e.Nodes) > 0 && len(r.Violations) > 0 {
			return Cause{
				Text: "the bug is outside of elections and replication.", At: r.Violations[0].At,
				Certainty: "possible: the nodes' traces violate none of Raft's invariants",
				LookAt: "how the state machine executes the operations of the proof; then retries, and how an answer is " +
					"matched with its request",
			}
		}
	}
	return Cause{}
}
