// Package requests has what the clients of a system file share with the two workloads that only such a file can
// describe: an application's own requests, and a plain lock.
package requests

import (
	"context"
	"errors"
	"time"
)

// The names of the workloads.
const (
	Application = "application"
	PlainLock   = "plain-lock"
)

// The operations of [Application]. Their value is the name of the request, and for a change also a unique number.
// Without a name the client chooses a request, for callers that only ask whether the system serves.
const (
	Change = "change"
	Read   = "read"
)

// Request describes a request of an application.
type Request struct {
	Name    string
	IsRead  bool
	UsesKey bool
	// Needs are the values that other requests must have kept for the same key, and Keeps those that this one keeps.
	Needs, Keeps []string
	Ignore       []string // patterns of the fields that are not compared
	Unordered    bool     // the order of the elements of arrays is not compared
}

// Answer is what a read has returned.
type Answer struct {
	Found bool
	Data  []byte
}

// Client sends the requests of an application.
type Client interface {
	// Send sends a request once. A read ignores the value.
	Send(ctx context.Context, name, key string, value int64) (Answer, error)
}

// ErrNotKept means that a request was not sent, because it needs a value that no answer has had.
var ErrNotKept = errors.New("no earlier answer has the value that the request needs")

// The operations of [PlainLock]. Their value is the number of the owner.
const (
	Acquire = "acquire"
	Renew   = "renew"
	Release = "release"
	// Probe acquires and releases a lock that nobody else uses.
	Probe = "probe"
)

// Lock is what a system file says about its locks.
type Lock struct {
	IsStated bool          // the file says whether there is a lease
	Lease    time.Duration // 0: a lock is held until it is released
	Renews   bool
	Fencing  bool // each grant of a lock has a greater token than the earlier ones
}
