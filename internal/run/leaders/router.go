package leaders

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/answers"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Followers is what the start of a cluster has shown about the answers of its followers.
type Followers struct {
	Refuse bool // only the leader serves writes
	// Ambiguous: they answer writes with an error that does not say whether the write took effect. AmbiguousReads: reads
	// too.
	Ambiguous, AmbiguousReads bool
}

// AmbiguousGrace is how long a node must answer with an ambiguous error while another one serves, until it counts as a
// follower. The error may also be that of a node which is still starting.
const AmbiguousGrace = 2 * time.Second

// Router chooses the nodes for the operations of all clients, and learns the leader from the answers. It is safe for
// concurrent use once its exported fields are set.
type Router struct {
	Followers
	Nodes  []string
	Leader *Inferred

	writeAt sync.Map // where each home's writes go, if followers are ambiguous
}

// Ask calls perform with a client of the node first, and then of others: see [systems.AskLeader].
type Ask func(others []string, first string, perform func(systems.KV) error) (asked string, err error)

// errTryNext sends a read to the next node. That is safe after any error, because a read has no effect.
var errTryNext = new(histories.NotLeader)

// Perform delivers an operation of a client whose node is home. send performs it once.
func (r *Router) Perform(
	op workloads.Op, home string, ask Ask, send func(systems.KV) (histories.Reply, error),
) (answer clientloop.Answer) {
	began := time.Now()
	nodes := r.Nodes
	first := cmp.Or(op.Node, home)
	reads := op.F == "read"
	moves := !reads && op.Node == "" && r.Ambiguous
	if op.Node != "" {
		nodes = nil // the operation tests this node
	} else if node, moved := r.writeAt.Load(first); moved && moves {
		first = node.(string)
	}
	var named string // the leader according to the last refusal
	var ambiguous error
	answer.Node, answer.Err = ask(nodes, first, func(kv systems.KV) (err error) {
		answer.Reply, err = send(kv)
		if refusal, ok := errors.AsType[*histories.NotLeader](err); ok {
			named = refusal.Leader
		} else if reads && r.AmbiguousReads && IsAnswer(err) {
			ambiguous = err
			return errTryNext
		}
		return err
	})
	if errors.Is(answer.Err, errTryNext) {
		answer.Err = ambiguous
	}
	if answer.Err == nil && (answer.Node == named || !reads && r.Refuse) {
		r.Leader.Answered(answer.Node, began)
	}
	if moves {
		next := answer.Node
		if answer.Err != nil && !errors.As(answer.Err, new(*histories.Refusal)) {
			next = nodes[(slices.Index(nodes, next)+1)%len(nodes)]
		}
		r.writeAt.Store(home, next)
	}
	return answer
}

// IsAnswer reports whether a node has answered with this error, as opposed to a timeout or a lost connection.
func IsAnswer(err error) bool { return errors.As(err, new(answers.Error)) }
