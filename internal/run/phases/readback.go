package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/systems"
)

// stored is the only value that was written to a key outside of the history.
type stored struct {
	key       string
	value     int64
	size      int // of its text; 0: it is a plain integer
	isDeleted bool
}

// storeOf returns the write of a value.
func (r *Run) storeOf(s stored) attempt {
	return func(ctx context.Context, client systems.KV) error {
		_, err := r.marks.Write(payload.WithExactSize(ctx, s.size), client, s.key, s.value)
		return err
	}
}

// checkOf returns the read of a value, whose error is a [wrongAnswer] if the key is not as it should be.
func (r *Run) checkOf(s stored) attempt {
	return func(ctx context.Context, client systems.KV) error {
		found, answer, err := r.marks.Find(payload.WithExactSize(ctx, s.size), client, s.key, s.value)
		switch {
		case errors.Is(err, marks.ErrUnknown):
			return fmt.Errorf("%w: %w", errUndecided, err)
		case err != nil || found != s.isDeleted:
			return err
		case found:
			return wrong("the key %s still has the value %d", s.key, s.value)
		case answer.IsNil():
			return wrong("the key %s has no value, although its write was acknowledged", s.key)
		case answer.Equal(histories.Int(-s.value)):
			return wrong("the value of the key %s is damaged", s.key)
		}
		return wrong("the key %s has the value %s instead of %d", s.key, answer, s.value)
	}
}

// readBack reads values from the first of the nodes that answers, and returns how many were right. It ends at the first
// error, which is a [wrongAnswer] or that of [writer.demand]. A slow system gets fewer reads instead of more time.
func (r *Run) readBack(ctx context.Context, nodes []string, values []stored, limit time.Duration) (int, error) {
	ctx, cancel := r.Clock.WithTimeout(ctx, 3*r.longestDemand(limit))
	defer cancel()
	end := r.Clock.Now() + limit
	var right atomic.Int64
	returned, err := clock.Start(ctx, r.Clock, func(ctx context.Context) error {
		w := r.newWriter()
		defer w.open.Close()
		for i := 0; i < len(values) && r.Clock.Now() < end; i++ {
			if err := w.demandRight(ctx, nodes, limit, r.checkOf(values[i])); err != nil {
				return err
			}
			right.Add(1)
			r.activity.Note()
		}
		return nil
	}).Await(ctx)
	if !returned {
		err = errNoClient
	}
	return int(right.Load()), err
}

// demandRight is like [writer.demand], but no other node can make up for a wrong answer. If reads may be stale, such an
// answer counts only when it has lasted until the limit.
func (w *writer) demandRight(ctx context.Context, nodes []string, limit time.Duration, check attempt) error {
	r := w.run
	end := r.Clock.Now() + max(limit, r.Convergence)
	for {
		var mistake atomic.Pointer[error]
		err := w.demand(ctx, nodes, limit, func(ctx context.Context, client systems.KV) error {
			err := check(ctx, client)
			if isWrong(err) {
				mistake.Store(&err)
				return nil
			}
			return err
		})
		switch {
		case mistake.Load() == nil:
			return err
		case r.ReadsAreLatest() || r.Clock.Now() >= end:
			return *mistake.Load()
		case !clock.Sleep(ctx, r.Clock, probePause):
			return errUndecided
		}
	}
}

func isWrong(err error) bool { return errors.As(err, new(wrongAnswer)) }

// nodesFrom returns all nodes, beginning with the one at a position.
func (r *Run) nodesFrom(position int) []string {
	first := position % len(r.Nodes)
	return slices.Concat(r.Nodes[first:], r.Nodes[:first])
}
