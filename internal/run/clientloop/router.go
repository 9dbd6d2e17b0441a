package clientloop

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Router chooses the nodes for the operations of all clients, and learns from the answers which node leads and how
// followers answer. It is safe for concurrent use once its exported fields are set.
type Router struct {
	Followers *Guess
	Nodes     []string
	Leader    *Inferred
	// SeveralGroups is true if a node that serves one key may be a follower for another.
	SeveralGroups bool

	writeAt sync.Map // where each home's writes go, if followers are ambiguous
}

// Ask calls perform with a client of the node first, and then of others: see [systems.AskLeader].
type Ask func(others []string, first string, perform func(node string, kv systems.KV) error) (asked string, err error)

// errTryNext sends a read to the next node. That is safe after any error, because a read has no effect.
var errTryNext = new(histories.NotLeader)

// Perform delivers an operation of a client whose node is home. send performs it once.
func (r *Router) Perform(
	op workloads.Op, home string, ask Ask, send func(systems.KV) (histories.Reply, error),
) (answer Answer) {
	began := time.Now()
	followers := r.Followers.Get()
	nodes := r.Nodes
	first := cmp.Or(op.Node, home)
	reads := op.F == "read"
	moves := !reads && op.Node == "" && followers.Ambiguous
	if op.Node != "" {
		nodes = nil // the operation tests this node
	} else if node, moved := r.writeAt.Load(first); moved && moves {
		first = node.(string)
	}
	var named string // the leader according to the last refusal
	var attempts Attempts
	answer.Node, answer.Err = ask(nodes, first, func(node string, kv systems.KV) (err error) {
		answer.Reply, err = send(kv)
		attempts.Add(node, err)
		if node == first {
			r.observe(op, node, err)
		}
		if refusal, ok := errors.AsType[*histories.NotLeader](err); ok {
			named = refusal.Leader
		} else if reads && followers.AmbiguousReads && IsAnswer(err) {
			return errTryNext
		}
		return err
	})
	answer.Earlier = attempts.Earlier
	if errors.Is(answer.Err, errTryNext) {
		answer.Err = attempts.err
	}
	needsLeader := !reads && followers.Refuse
	if answer.Err == nil && (answer.Node == named || needsLeader) {
		r.Leader.Answered(answer.Node, began)
	}
	if moves {
		next := answer.Node
		if !isServed(answer.Err) {
			next = nodes[(slices.Index(nodes, next)+1)%len(nodes)]
		}
		r.writeAt.Store(home, next)
	}
	if followers.AmbiguousReads && !r.Followers.Get().AmbiguousReads {
		r.writeAt.Clear() // the followers were only slow to start, so they may accept writes by now too
	}
	return answer
}

// observe compares an answer with the guess about the followers.
func (r *Router) observe(op workloads.Op, node string, err error) {
	switch {
	case op.Stale || r.SeveralGroups:
	case op.Node != "": // it may have been chosen because it leads
	case op.F == "read":
		r.Followers.observeRead(r.Nodes, node, err)
	case histories.IsUpdate(op.F, op.Value):
		r.Followers.observeWrite(r.Nodes, node, err)
	}
}

// Attempts collects the requests of one operation for the history.
type Attempts struct {
	Earlier []histories.Attempt // all but the last one

	node string
	err  error
}

// Add records the result of a request.
func (a *Attempts) Add(node string, err error) {
	if a.err != nil {
		a.Earlier = append(a.Earlier, histories.AttemptOf(a.node, a.err))
	}
	a.node = node
	a.err = err
}
