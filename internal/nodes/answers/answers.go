// Package answers limits the size of the answers that clients read from the system under test, so that a history stays
// small whatever the system sends. An oversized answer is never used in part. Instead its operation gets an unknown
// result, with [ErrTooLong] as the reason. The package also helps callers to tell an error that a node has sent from an
// answer that never arrived.
package answers

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

const (
	// MaxBytes is the size of the largest answer that a client reads.
	MaxBytes = 1 << 20
	// MaxElements is the length of the longest list that a history records as a result. It is needed for clients whose
	// library reads the answer, where MaxBytes cannot be enforced. No answer within MaxBytes has more elements.
	MaxElements = MaxBytes / 2
	// MaxErrorBytes is the size of the longest error text that a history records for an operation.
	MaxErrorBytes = 1 << 10
)

// ErrTooLong is the error of an operation whose answer exceeds MaxBytes or MaxElements.
var ErrTooLong = errors.New("the answer was cut off, because it exceeds Capsize's limit of 1 MiB or 524,288 elements")

// Error is an error with which a node has answered, as opposed to a timeout or a lost connection.
type Error struct {
	Text string
	// Unmatched is the status if no rule of the system file matches the answer, and 0 otherwise.
	Unmatched uint16
}

func (e Error) Error() string { return e.Text }

// UnmatchedStatus returns the status of an answer that matches no rule, and 0 for any other error.
func UnmatchedStatus(err error) uint16 {
	if unread, is := errors.AsType[Unread](err); is {
		return unread.Status
	}
	if _, is := errors.AsType[Unreadable](err); is {
		return Malformed
	}
	answer, _ := errors.AsType[Error](err)
	return answer.Unmatched
}

// Unread is the error of an answer that has begun to arrive, but that Capsize could not read. It may hide any result,
// so it counts as unmatched, and not as a lost connection.
type Unread struct {
	// Status is [Malformed] or [Incomplete].
	Status uint16
	Err    error
}

func (u Unread) Error() string { return u.Err.Error() }
func (u Unread) Unwrap() error { return u.Err }

// Unreadable is the error of a request that the system has reported as successful, but whose result is missing or is
// nothing that a client writes. The operation gets an unknown result, although the answer may be a damaged value.
type Unreadable struct{ Err error }

func (u Unreadable) Error() string { return u.Err.Error() }
func (u Unreadable) Unwrap() error { return u.Err }

// Reader reads up to MaxBytes of an answer, and fails with [ErrTooLong] if there is more.
type Reader struct {
	from io.Reader
	read int
}

// NewReader returns a Reader that is ready for the first answer on a connection.
func NewReader(from io.Reader) *Reader { return &Reader{from: from} }

// Allow raises the limit for the current answer by the given number of bytes. A client calls it if the answer may
// contain a large value that the workload wrote.
func (r *Reader) Allow(bytes int64) *Reader {
	r.read -= int(bytes)
	return r
}

// Reset restores the full limit for the next answer on the same connection.
func (r *Reader) Reset() { r.read = 0 }

func (r *Reader) Read(p []byte) (int, error) {
	if r.read > MaxBytes {
		return 0, ErrTooLong
	}
	n, err := r.from.Read(p[:min(len(p), MaxBytes+1-r.read)])
	r.read += n
	if r.read > MaxBytes {
		return n - 1, ErrTooLong
	}
	return n, err
}

// Shorten returns an error text of at most MaxErrorBytes. It keeps the beginning and the end, where wrapped errors have
// their cause, and says how much it left out.
func Shorten(text string) string {
	if len(text) <= MaxErrorBytes {
		return text
	}
	const head, tail = MaxErrorBytes * 5 / 8, MaxErrorBytes / 4
	shortened := fmt.Sprintf("%s … (%d bytes cut) … %s", text[:head], len(text)-head-tail, text[len(text)-tail:])
	return strings.ToValidUTF8(shortened, "") // A cut may have split a character.
}

// NotLeader matches the words with which most servers say that a node does not lead. It does not match the words of a
// leader that has lost its office, whose request may still take effect.
var NotLeader = lazy.Compile(`(?i)(?:not|n't|non|wrong)[ _-]?(?:(?:the|a|current|raft|cluster)[ _-]?)*leader`)

// Received is an answer to a request of a system file, with what the rules have made of it.
type Received struct {
	// Request is the key of the request in the file, such as "client.put".
	Request, Node string
	Status        int
	Body          []byte
	// Means is the meaning of the rule that has matched, or "" if none has.
	Means string
	// IsStated is true if that rule is in the file, and no default.
	IsStated bool
	// Err is the outcome of the request.
	Err error
}

// Lost matches the messages with which Go's network packages, and most other programs, report a lost connection or a
// timeout.
var Lost = lazy.Compile(`(?i)context (deadline exceeded|canceled)|time(d )?-?out|deadline exceeded|connection (refused|reset|aborted|closed|is shut)|broken pipe|\bEOF\b` +
	`|no route to host|(network|host) is (unreachable|down)|use of closed network connection|server closed idle connection|transport is closing` +
	`|operation was canceled`)

// NotReady is the error of an operation that was not sent, because its node was still starting.
const NotReady = "the node is not ready"
