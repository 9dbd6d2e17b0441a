package harness

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/systems"
)

// followers has what the start of a cluster has shown about the answers of its followers.
type followers struct {
	ambiguous, ambiguousReads atomic.Bool // see [leaders.Followers]

	mu                sync.Mutex
	servers, refusers []string // the nodes that have served and refused a write; the latest is last
	started           bool     // the lists are complete
}

// refusalGrace is how long a follower that refuses requests is asked again, once another node serves requests. Most
// such nodes never serve them.
const refusalGrace = time.Second

// grace returns how long a node must answer with this error to count as a follower; 0 if it does not count. An
// ambiguous error counts only where followers do not serve, as most nodes would otherwise have served by now.
func (d *deployment) grace(err error) time.Duration {
	f := &d.followers
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case !d.served.Load():
		return 0
	case errors.As(err, new(*histories.NotLeader)), leaders.IsAnswer(err) && f.ambiguous.Load():
		return refusalGrace
	case leaders.IsAnswer(err) && !f.started && 2*len(f.servers) <= d.run.plan.Nodes:
		return leaders.AmbiguousGrace
	}
	return 0
}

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
	if started || !leaders.IsAnswer(err) || f.ambiguous.Swap(true) {
		return
	}
	d.run.note("%s answers writes with an error while another node serves them (%s), so it is taken for a follower. "+
		"Such a write is indeterminate, and its client continues at the next node; if the error proves that the write "+
		"had no effect, describe it as not-leader", node, shortText(err))
	ctx, cancel := context.WithTimeout(ctx, maxAnswerLimit)
	defer cancel()
	_, err = client.Get(ctx, readyKey)
	f.ambiguousReads.Store(leaders.IsAnswer(err))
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

// newRouter returns the router for the clients of a cluster that has started.
func (d *deployment) newRouter() *leaders.Router {
	return &leaders.Router{Nodes: d.cluster.Nodes(), Followers: leaders.Followers{
		Refuse: d.firstLeader != "", Ambiguous: d.followers.ambiguous.Load(),
		AmbiguousReads: d.followers.ambiguousReads.Load(),
	}}
}
