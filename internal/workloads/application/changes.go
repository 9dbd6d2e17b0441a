package application

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

const (
	minNewKeys = 4
	// An absent node must miss more entries than a log keeps with low settings for snapshots. A slow system gets fewer.
	backlog     = 250
	backlogTime = 3 * time.Second
	// failurePause follows a request that no node has served.
	failurePause = 100 * time.Millisecond
)

// Change sends changes for new keys, so that there is data which no snapshot has yet, and so that the old keys keep
// what the faults have done to them. It reports whether one has succeeded.
//
// Each change is the last one of some key, because a later one could undo it, as a deletion does.
func (c *Comparison) Change(ctx context.Context) bool {
	changes := c.changes()
	began := c.cluster.Now()
	for range max(minNewKeys, len(changes)) {
		c.keys = append(c.keys, key{keyName(len(c.keys)), began})
	}
	fresh := c.newestKeys()
	s := sender{Comparison: c, lastSuccess: began}
	for sent := 0; sent < backlog && c.cluster.Now() < began+backlogTime; sent++ {
		s.send(ctx, changes[c.random.IntN(len(changes))], fresh[c.random.IntN(len(fresh))])
	}
	for i, k := range fresh {
		for _, r := range c.requests { // a read may keep a value too
			if len(r.Keeps) > 0 {
				s.send(ctx, r, k)
			}
		}
		last := changes[i%len(changes)]
		for _, other := range changes { // it may need what another one has made
			if s.send(ctx, last, k) {
				break
			}
			s.send(ctx, other, k)
		}
		s.send(ctx, last, k)
	}
	if !s.hasSucceeded {
		c.Note(evidence.AnswersIncomplete, "no change of a new key has succeeded: %v", s.lastError)
	}
	return s.hasSucceeded
}

// ChangeAgain sends further changes for the newest keys, whose answers the nodes have already served.
func (c *Comparison) ChangeAgain(ctx context.Context) {
	changes := c.changes()
	s := sender{Comparison: c, lastSuccess: c.cluster.Now()}
	for i, k := range c.newestKeys() {
		s.send(ctx, changes[i%len(changes)], k)
		s.send(ctx, changes[(i+1)%len(changes)], k)
	}
}

func (c *Comparison) changes() []declared.Request {
	return lists.Filter(c.requests, func(r declared.Request) bool { return !r.IsRead })
}

// newestKeys returns the keys that the last call of Change has added.
func (c *Comparison) newestKeys() []key {
	return c.keys[len(c.keys)-max(minNewKeys, len(c.changes())):]
}

// sender sends changes to the node that has served the last one, until none has succeeded for too long.
type sender struct {
	*Comparison
	position     int // of that node
	hasSucceeded bool
	lastSuccess  time.Duration
	lastError    error
}

func (s *sender) send(ctx context.Context, r declared.Request, k key) (succeeded bool) {
	nodes := s.cluster.Present()
	for range nodes {
		if ctx.Err() != nil || s.cluster.Now() > s.lastSuccess+s.patience {
			return false
		}
		s.written++
		_, err := s.cluster.Send(ctx, nodes[s.position%len(nodes)], r.Name, k.name, s.written)
		if err == nil {
			s.hasSucceeded = s.hasSucceeded || !r.IsRead
			s.lastSuccess = s.cluster.Now()
			return true
		}
		if errors.Is(err, declared.ErrNotKept) {
			// This request was never sent, so the answer to an earlier one says more.
			s.lastError = cmp.Or(s.lastError, err)
			return false
		}
		s.lastError = err
		if errors.As(err, new(*histories.Refusal)) {
			if !s.hasSucceeded {
				// The node may be a follower whose answer the rules take for a refusal.
				s.position++
			}
			return false
		}
		s.position++
	}
	if !s.hasSucceeded {
		s.cluster.Sleep(ctx, failurePause)
	}
	return false
}
