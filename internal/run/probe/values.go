package probe

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/systems"
)

// Value is a value that a check has written. Its key is written only once, so it is known what a read must return.
type Value struct {
	Key    string
	Number int64
	// Size is the length to which the number is padded. If it is 0, the value is a plain integer.
	Size int
	// IsDeleted is true if a read must no longer find the value.
	IsDeleted bool
}

type wrongAnswer struct{ error }

// Wrong returns the error for an answer that no correct system gives. Unlike a missing answer, it is not undone by a
// later success.
func Wrong(format string, args ...any) error { return wrongAnswer{fmt.Errorf(format, args...)} }

// IsWrong reports whether an error comes from [Wrong].
func IsWrong(err error) bool { return errors.As(err, new(wrongAnswer)) }

// CatchWrong returns a request that treats a wrong answer to read as a success, so that a demand does not go on to
// another node, whose right answer would hide it. The function caught returns the first wrong answer, or nil.
func CatchWrong(read Request) (request Request, caught func() error) {
	var first atomic.Value
	request = func(ctx context.Context, client systems.KV) error {
		err := read(ctx, client)
		if !IsWrong(err) {
			return err
		}
		first.CompareAndSwap(nil, wrongAnswer{err})
		return nil
	}
	return request, func() error {
		err, _ := first.Load().(error)
		return err
	}
}

// Store returns a request that writes a value.
func (r Requests) Store(v Value) Request {
	return func(ctx context.Context, client systems.KV) error {
		_, err := r.env.Marks.Write(payload.WithExactSize(ctx, v.Size), client, v.Key, v.Number)
		return err
	}
}

// verify returns a request that reads a value, and fails with [Wrong] if the key is not as it should be.
func (r Requests) verify(v Value) Request {
	return func(ctx context.Context, client systems.KV) error {
		found, answer, err := r.env.Marks.Find(payload.WithExactSize(ctx, v.Size), client, v.Key, v.Number)
		switch {
		case errors.Is(err, marks.ErrUnknown):
			return fmt.Errorf("%w: %w", ErrUndecided, err)
		case err != nil || found != v.IsDeleted:
			return err
		case found:
			return Wrong("the key %s still has the value %d", v.Key, v.Number)
		case answer.IsNil():
			return Wrong("the key %s has no value, although its write was acknowledged", v.Key)
		case answer.Equal(histories.Int(-v.Number)):
			return Wrong("the value of the key %s is damaged", v.Key)
		}
		return Wrong("the key %s has the value %s instead of %d", v.Key, answer, v.Number)
	}
}

// ReadBack reads each value from the first of the nodes that answers, and returns how many were right. It stops at the
// first wrong or missing answer. A slow system gets fewer reads instead of more time.
func (r Requests) ReadBack(ctx context.Context, nodes []string, values []Value, limit time.Duration) (int, error) {
	end := r.env.Clock.Now() + limit
	var right atomic.Int64
	err := r.WithClient(ctx, 3*r.env.Timeouts.LongestDemand(limit), func(ctx context.Context, c *Client) error {
		for i := 0; i < len(values) && r.env.Clock.Now() < end; i++ {
			if err := c.demandRight(ctx, nodes, limit, r.verify(values[i])); err != nil {
				return err
			}
			right.Add(1)
			r.env.Activity.Note()
		}
		return nil
	})
	return int(right.Load()), err
}

// demandRight is like [Client.Demand], but no other node can make up for a wrong answer. If the system allows stale
// reads, a wrong answer counts only when it has lasted until the limit.
func (c *Client) demandRight(ctx context.Context, nodes []string, limit time.Duration, read Request) error {
	end := c.env.Clock.Now() + max(limit, c.env.Convergence)
	for {
		request, caught := CatchWrong(read)
		err := c.Demand(ctx, nodes, limit, request)
		switch {
		case caught() == nil:
			return err
		case c.env.ReadsAreLatest() || c.env.Clock.Now() >= end:
			return caught()
		case !c.env.Sleep(ctx, RetryPause):
			return ErrUndecided
		}
	}
}
