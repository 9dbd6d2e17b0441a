// Package requests defines the names and types of the two workloads that only a system file can describe: an
// application's own requests, and a plain lock. The workloads and the clients of a system file share these definitions,
// so that neither has to import the other.
package requests

import (
	"context"
	"errors"
	"time"
)

// These are the names by which a plan selects the two workloads.
const (
	Application = "application"
	PlainLock   = "plain-lock"
)

// These are the operations of [Application]. The value of an operation is the name of its request, and a change also
// carries a unique number. If the name is missing, the client chooses a request, which suits callers that only want to
// know whether the system serves.
const (
	Change = "change"
	Read   = "read"
)

// Request describes a request of an application.
type Request struct {
	Name    string
	IsRead  bool
	UsesKey bool
	// Keeps names the values that this request saves from its answer. Needs names the values that other requests must
	// have saved for the same key before this one can be sent.
	Needs, Keeps []string
	// Ignore holds patterns for the fields that are left out when answers are compared.
	Ignore []string
	// Unordered is true if the comparison ignores the order of the elements in arrays.
	Unordered bool
}

// Answer holds the result of a read.
type Answer struct {
	Found bool
	Data  []byte
}

// Client sends the requests of an application.
type Client interface {
	// Send sends a request once. A read ignores the value.
	Send(ctx context.Context, name, key string, value int64) (Answer, error)
}

// ErrNotKept means that a request was not sent, because it needs a value that no earlier answer has provided.
var ErrNotKept = errors.New("no earlier answer has the value that the request needs")

// These are the operations of [PlainLock]. The value of an operation is the number that identifies the owner.
const (
	Acquire = "acquire"
	Renew   = "renew"
	Release = "release"
	// Probe acquires and releases a lock that nobody else uses.
	Probe = "probe"
)

// Lock holds the properties that a system file declares for its locks.
type Lock struct {
	// IsStated is true if the file says whether locks have a lease.
	IsStated bool
	// Lease is the time after which a lock expires. Zero means that a lock is held until it is released.
	Lease  time.Duration
	Renews bool
	// Fencing is true if each grant of a lock carries a greater token than all earlier grants.
	Fencing bool
}
