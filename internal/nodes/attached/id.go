package attached

import (
	"context"
	"sync/atomic"
)

// ID lets all repetitions of a request carry the same number, by which a server removes duplicates (Raft dissertation,
// 6.3). A client whose server does that sends the result of [TakeID]. Other clients ignore the ID, and the caller then
// repeats nothing.
//
// The zero value is an ID that no client has taken. It is safe for concurrent use.
type ID struct{ number atomic.Int64 }

// IsTaken reports whether a client has put the ID into its request, so that the request may be repeated.
func (id *ID) IsTaken() bool { return id.number.Load() != 0 }

// TakeID returns the number that an earlier repetition of the request has carried. For a new request it returns unused,
// which must be positive and unique in the run.
func TakeID(ctx context.Context, unused int64) int64 {
	id := To(ctx).ID
	if id == nil {
		return unused
	}
	id.number.CompareAndSwap(0, unused)
	return id.number.Load()
}
