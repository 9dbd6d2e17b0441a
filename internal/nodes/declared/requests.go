package declared

// This file defines the names and types of the workloads that only a system file can describe: an
// application's own requests, and a plain lock. The workloads and the clients of a system file share these definitions,
// so that neither has to import the other.

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"time"
)

// These are the names by which a plan selects the workloads.
const (
	Application = "application"
	Pairs       = "pairs"
	PlainLock   = "plain-lock"
	Model       = "model"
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
	Name      string
	IsRead    bool
	UsesKey   bool
	UsesValue bool
	// ShownBy names the read that must keep showing the value of a change. It may also be empty, or [NoRead].
	ShownBy   string
	Retention Retention
	Freshness Freshness
	// Keeps names the values that this request saves from its answer. Needs names the values that other requests must
	// have saved for the same key before this one can be sent.
	Needs, Keeps []string
	// Ignore holds patterns for the fields that are left out when answers are compared.
	Ignore []string
	// Unordered is true if the comparison ignores the order of the elements in arrays.
	Unordered bool
}

// NoRead is the value of ShownBy for a change whose value need not stay.
const NoRead = "none"

// MayBeShown reports whether a request is a change that can be part of a pair.
func (r Request) MayBeShown() bool { return !r.IsRead && r.UsesValue && r.ShownBy != NoRead }

// Retention says which values of a change an application keeps at least. A field that is 0 sets no limit.
type Retention struct {
	Count int
	Time  time.Duration
}

// IsStated reports whether the system file has the key.
func (r Retention) IsStated() bool { return r != Retention{} }

// Keeps reports whether a value of some age must still exist after a number of newer changes.
func (r Retention) Keeps(age time.Duration, newer int) bool {
	return (r.Count == 0 || newer < r.Count) && (r.Time == 0 || age < r.Time)
}

// Freshness says whether a read must show every change that was acknowledged before it began.
type Freshness int

// These are the promises that a system file can make for a read.
const (
	Unstated Freshness = iota
	Fresh
	MayBeStale
)

// PairValue returns the value that [Pairs] writes to the key with a number. It differs from that number, because an
// answer may repeat its key. It fits into 31 bits, but is too large for the nanoseconds of a time. As a number of
// seconds it is in the year 2008, which neither a real nor a simulated clock shows.
func PairValue(number int64) int64 { return 1_200_000_000 + number }

// Answer holds the answer to a request.
type Answer struct {
	Found bool
	// IsRefused is true if the answer means refused. It tells such an answer from one that has found nothing.
	IsRefused bool
	Data      []byte
	// Status is 0 unless the request uses HTTP or gRPC. Package answers defines the statuses of gRPC.
	Status int
	// IsAssumed is true if the meaning of the answer follows from a default, and not from the file or its program.
	IsAssumed bool
}

// Client sends the requests of an application.
type Client interface {
	// Send sends a request once. A read ignores the value. If the node has answered with an error, Send returns both.
	Send(ctx context.Context, name, key string, value int64) (Answer, error)
}

// ModelClient sends the requests that a model has chosen.
type ModelClient interface {
	// SendWith sends a request once, with some arguments in place of the kept values. A refusal is no error.
	SendWith(ctx context.Context, name, key string, value int64, args map[string]jsontext.Value) (Answer, error)
}

// Source is the text of a model in Starlark.
type Source struct {
	// File is the name of the model in the system file.
	File string `yaml:"file"`
	// Text is set by Capsize, so that the copy of a system file has the model with which its run was judged.
	Text string `yaml:"text,omitempty"`
}

// Keeper is a [Client] that keeps parts of its answers for later requests.
type Keeper interface {
	// CopyKept gives the key to the values that were kept for the key from, each changed by edit.
	CopyKept(from, to string, edit func(string) string)
}

// ErrNotKept means that a request was not sent, because it needs a value that no earlier answer has provided.
var ErrNotKept = errors.New("no earlier answer has the value that the request needs")

// ErrUnfit means that a gRPC call was not sent, because the server lacks its method or its fields. Repeating it is
// pointless.
var ErrUnfit = errors.New("the call cannot be made")

// These are the operations of [PlainLock]. The value of an operation is the number that identifies the owner.
const (
	Acquire = "acquire"
	Renew   = "renew"
	Release = "release"
	// Probe acquires and releases a lock that nobody else uses.
	Probe = "probe"
	// Try shows whether a lock is held, by acquiring and releasing it for a new owner. It returns [Held] or [Free].
	Try = "try"
)

// These are the texts that [Try] returns.
const (
	Held = "held"
	Free = "free"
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
