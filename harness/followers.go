package harness

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/answers"
	"github.com/capsize-raft/capsize/systems"
)

// followers has what the start of a cluster has shown about the answers of its followers.
type followers struct {
	// ambiguous: they answer writes with an error that does not say whether the write took effect. ambiguousReads: reads
	// too.
	ambiguous, ambiguousReads atomic.Bool

	mu                sync.Mutex
	servers, refusers []string // the nodes that have served and refused a write; the latest is last
	started           bool     // the lists are complete
}

// How long a follower that refuses requests is asked again, once another node serves requests. Most such nodes never
// serve them. An ambiguous error may also be that of a node which is still starting.
const (
	refusalGrace   = time.Second
	ambiguousGrace = 2 * time.Second
)

// grace returns how long a node must answer with this error to count as a follower; 0 if it does not count. An
// ambiguous error counts only where followers do not serve, as most nodes would otherwise have served by now.
func (d *deployment) grace(err error) time.Duration {
	f := &d.followers
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case !d.served.Load():
		return 0
	case errors.As(err, new(*histories.NotLeader)), isAnswer(err) && f.ambiguous.Load():
		return refusalGrace
	case isAnswer(err) && !f.started && 2*len(f.servers) <= d.run.plan.Nodes:
		return ambiguousGrace
	}
	return 0
}

func isAnswer(err error) bool { return errors.As(err, new(answers.Error)) }

// noteReady records that a node has served a write if err is nil, and otherwise that it keeps refusing with err.
func (d *deployment) noteReady(ctx context.Context, node string, client systems.KV, err error) {
	f := &d.followers
	f.mu.Lock()
	started, list := f.started, &f.refusers
	if err == nil {
		list = &f.servers
	}
	if !started {
		*list = append(slices.DeleteFunc(*list, func(other string) bool { return other == node }), node)
	}
	f.mu.Unlock()
	if started || !isAnswer(err) || f.ambiguous.Swap(true) {
		return
	}
	d.run.note("%s answers writes with an error while another node serves them (%s), so it is taken for a follower. "+
		"Such a write is indeterminate, and its client continues at the next node; if the error proves that the write "+
		"had no effect, describe it as not-leader", node, shortText(err))
	ctx, cancel := context.WithTimeout(ctx, maxAnswerLimit)
	defer cancel()
	_, err = client.Get(ctx, readyKey)
	f.ambiguousReads.Store(isAnswer(err))
}

// finish ends the start. It returns the node that served last if only the leader serves writes, and otherwise "".
func (f *followers) finish() (leader string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.started = true; len(f.servers) == 0 || len(f.refusers) < len(f.servers) {
		return ""
	}
	return f.servers[len(f.servers)-1]
}
