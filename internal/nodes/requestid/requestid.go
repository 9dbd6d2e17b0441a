// Package requestid lets all repetitions of a request carry the same ID, by which a server removes duplicates (Raft
// dissertation, 6.3).
//
// The caller of a client passes one [ID] in the context of each repetition. A client whose server removes duplicates of
// the request sends the result of [Take] with it. Other clients ignore the ID, and the caller then repeats nothing.
package requestid

import (
	"context"
	"sync/atomic"
)

// ID is the ID of one request. The zero value is an ID that no client has taken. It is safe for concurrent use.
type ID struct{ number atomic.Int64 }

// IsTaken reports whether a client has put the ID into its request, so that the request may be repeated.
func (id *ID) IsTaken() bool { return id.number.Load() != 0 }

type contextKey struct{}

// With returns a context whose request has the ID.
func With(ctx context.Context, id *ID) context.Context {
	return context.WithValue(ctx, contextKey{}, id)
}

// Take returns the number that an earlier repetition of the request has carried. For a new request it returns unused,
// which must be positive and unique in the run.
func Take(ctx context.Context, unused int64) int64 {
	id, has := ctx.Value(contextKey{}).(*ID)
	if !has {
		return unused
	}
	id.number.CompareAndSwap(0, unused)
	return id.number.Load()
}
