// Package answers has the limits for what a system under test answers, so that a history stays small whatever the
// system does. An answer beyond a limit is never used in part: its operation is indeterminate, and says why.
package answers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
)

const (
	// MaxBytes is the size of the largest answer that a client reads.
	MaxBytes = 1 << 20
	// MaxElements is the length of the longest list that a history records as a result. It limits the clients whose
	// library reads the answer. No answer of MaxBytes has more.
	MaxElements = MaxBytes / 2
	// MaxErrorBytes is the size of the longest error text that a history records for an operation.
	MaxErrorBytes = 1 << 10
)

// ErrTooLong is the error of an operation whose answer exceeds MaxBytes or MaxElements.
var ErrTooLong = errors.New("the answer was cut off, because it exceeds Capsize's limit of 1 MiB or 524,288 elements")

// Error is an error with which a node has answered, as opposed to a timeout or a lost connection.
type Error struct {
	Text      string
	Unmatched uint16 // the HTTP status, if no rule of the system file matches the answer
}

func (e Error) Error() string { return e.Text }

// UnmatchedStatus returns the HTTP status of an answer that matches no rule, and 0 for any other error.
func UnmatchedStatus(err error) uint16 {
	answer, _ := errors.AsType[Error](err)
	return answer.Unmatched
}

// Reader reads an answer, and returns [ErrTooLong] instead of anything beyond MaxBytes.
type Reader struct {
	from io.Reader
	read int
}

// NewReader returns a reader of the first answer.
func NewReader(from io.Reader) *Reader { return &Reader{from: from} }

// Allow raises the limit of the present answer, for one that contains a large value that the client wrote.
func (r *Reader) Allow(bytes int64) *Reader {
	r.read -= int(bytes)
	return r
}

// Reset begins the next answer on the same connection.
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
	return strings.ToValidUTF8(shortened, "") // a cut may have split a character
}

type missingKey struct{}

// WatchMissing returns a context, and a function that reports whether [NoteMissing] was called with it.
func WatchMissing(ctx context.Context) (context.Context, func() bool) {
	missing := new(atomic.Bool)
	return context.WithValue(ctx, missingKey{}, missing), missing.Load
}

// NoteMissing tells the caller that a request only seems to have succeeded, since no answer has confirmed it.
func NoteMissing(ctx context.Context) {
	if missing, watched := ctx.Value(missingKey{}).(*atomic.Bool); watched {
		missing.Store(true)
	}
}
