// Package attached has the values that a caller attaches to one request of an adapter.
//
// Users implement the methods of an adapter, such as Put, so these cannot get a further parameter. What only some
// adapters can use therefore travels in the context of the request, as with package net/http/httptrace. An adapter that
// ignores a value is still correct. Nothing that belongs to a run or a search may be added here.
package attached

import (
	"context"
	"sync/atomic"

	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// Values are the values of a request. Each of them may be zero.
type Values struct {
	// ValueSize is the maximum size of a value in bytes, or 0 if values are plain integers. See package payload.
	ValueSize int64
	// HasExactSize is true if every value has that size.
	HasExactSize bool
	// ID is the same for all repetitions of the request.
	ID *ID
	// MayBeCut reports whether a fault may have closed the connection to a node.
	MayBeCut func(node string) bool

	// OnAnswer gets each answer to a request of a system file.
	OnAnswer func(answers.Received)
	// OnStatus learns why the answer to a request for a status does not show whether the node leads. The error is nil if
	// it does. The function must be safe for concurrent use.
	OnStatus func(error)
	// OnStart is called when the request begins to wait for a client program, and end when that wait is over. See package
	// startup.
	OnStart func() (end func())

	// isUnconfirmed is set by [NoteMissing].
	isUnconfirmed *atomic.Bool
}

type key struct{}

// To returns the values of a context.
func To(ctx context.Context) Values {
	v, _ := ctx.Value(key{}).(Values)
	return v
}

// With returns a context that has the values of ctx, with the changes that set makes to them.
func With(ctx context.Context, set func(*Values)) context.Context {
	v := To(ctx)
	set(&v)
	return context.WithValue(ctx, key{}, v)
}

// WatchMissing returns a context, and a function that reports whether [NoteMissing] was called with it.
func WatchMissing(ctx context.Context) (context.Context, func() bool) {
	missing := new(atomic.Bool)
	return With(ctx, func(v *Values) { v.isUnconfirmed = missing }), missing.Load
}

// NoteMissing records that a request only seems to have succeeded. No answer has confirmed it, so the caller of
// [WatchMissing] must expect that it may still take effect later.
func NoteMissing(ctx context.Context) {
	if missing := To(ctx).isUnconfirmed; missing != nil {
		missing.Store(true)
	}
}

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
