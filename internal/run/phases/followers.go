package phases

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/durable"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// followers has what the start of a cluster has shown about the answers of its followers.
type followers struct {
	mu                sync.Mutex
	leaders.Followers          // Refuse is set when the start has finished
	served            bool     // a node has served a write and a read
	servers, refusers []string // the nodes that have served and refused a write; the latest is last
	finished          bool     // the lists are complete
}

// refusalGrace is how long a follower that refuses requests is asked again, once another node serves requests. Most
// such nodes never serve them.
const refusalGrace = time.Second

// grace returns how long a node must answer with this error to count as a follower; 0 if it does not count. An
// ambiguous error counts only where followers do not serve, as most nodes would otherwise have served by now.
func (f *followers) grace(err error, nodes int) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case !f.served:
		return 0
	case errors.As(err, new(*histories.NotLeader)), leaders.IsAnswer(err) && f.Ambiguous:
		return refusalGrace
	case leaders.IsAnswer(err) && !f.finished && 2*len(f.servers) <= nodes:
		return leaders.AmbiguousGrace
	}
	return 0
}

// add records that a node has served a write if err is nil, and otherwise that it keeps refusing with err. It reports
// whether the node is the first follower with an ambiguous error.
func (f *followers) add(node string, err error) (firstAmbiguous bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.served = true
	if f.finished {
		return false
	}
	list := &f.refusers
	if err == nil {
		list = &f.servers
	}
	*list = append(schedule.Without(*list, []string{node}), node)
	if f.Ambiguous || !leaders.IsAnswer(err) {
		return false
	}
	f.Ambiguous = true
	return true
}

// noteReady records that a node is ready. err is its last answer, which is nil unless it is a follower that refuses.
func (r *Run) noteReady(ctx context.Context, node string, client systems.KV, err error) {
	if r.followers.add(node, err) {
		r.Note("%s answers writes with an error while another node serves them (%s), so it is taken for a follower. "+
			"Such a write is indeterminate, and its client continues at the next node; if the error proves that the write "+
			"had no effect, describe it as not-leader", node, shortText(err))
		limited, cancel := r.Clock.WithTimeout(ctx, maxAnswerTimeout)
		defer cancel()
		_, readErr := client.Get(limited, durable.ReadyKey)
		r.followers.mu.Lock()
		r.followers.AmbiguousReads = leaders.IsAnswer(readErr)
		r.followers.mu.Unlock()
	}
	r.startErrors.set(node, nil)
	if r.AfterServing != nil {
		r.AfterServing(ctx, node)
	}
}

// finish ends the start.
func (f *followers) finish() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.finished = true
	f.Refuse = len(f.servers) > 0 && len(f.refusers) >= len(f.servers)
}

// result returns how followers answer. If only the leader serves writes, leader is the node that served last.
func (f *followers) result() (answers leaders.Followers, leader string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.Refuse {
		leader = f.servers[len(f.servers)-1]
	}
	return f.Followers, leader
}
