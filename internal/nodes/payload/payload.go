// Package payload turns the integers of a workload into large values and back, so that a system stores megabytes while
// the history holds only the integers.
//
// A value such as 17_4096_xkq… consists of the integer, the length of the whole text, and letters that are derived from
// these two. The encoding is deterministic, so a compare-and-swap can rebuild the value that it expects, and a read can
// detect a damaged value.
package payload

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
)

// MaxSize is the size of the largest supported value, in bytes.
const MaxSize = 16 << 20

// WithSize returns a context in which [Encode] makes values of up to size bytes.
func WithSize(ctx context.Context, size int64) context.Context {
	if size == 0 {
		return ctx
	}
	return attached.With(ctx, func(v *attached.Values) { v.ValueSize = size })
}

// WithExactSize is like [WithSize], but every value has that size.
func WithExactSize(ctx context.Context, size int) context.Context {
	if size == 0 {
		return ctx
	}
	return attached.With(ctx, func(v *attached.Values) {
		v.ValueSize = int64(size)
		v.HasExactSize = true
	})
}

// Encode returns the text that stands for an integer. If ctx has no size, the text is just its digits. With [WithSize],
// about half of the values have at least three quarters of that size, and the others are smaller by up to four orders
// of magnitude.
func Encode(ctx context.Context, value int64) string {
	request := attached.To(ctx)
	size := request.ValueSize
	if size == 0 {
		return strconv.FormatInt(value, 10)
	}
	if request.HasExactSize {
		return text(value, int(size))
	}
	random := rand.New(rand.NewPCG(uint64(value), 0))
	size >>= max(0, random.IntN(28)-14)
	return text(value, int(size-random.Int64N(size/4+1)))
}

// letters returns the random text that pads the values. It is longer than the window of a fast compression algorithm,
// so that such an algorithm finds no repetition in a value.
var letters = sync.OnceValue(func() string {
	random := rand.New(rand.NewPCG(0, 0))
	all := make([]byte, 100_003)
	for i := range all {
		all[i] = 'a' + byte(random.IntN(26))
	}
	return string(all)
})

func text(value int64, length int) string {
	digits := strconv.FormatInt(value, 10)
	head := digits + "_" + strconv.Itoa(length) + "_"
	if length <= len(head) {
		return digits
	}
	var b strings.Builder
	b.Grow(length)
	b.WriteString(head)
	for from := uint64(value) * 7919 % uint64(len(letters())); b.Len() < length; from = 0 {
		rest := letters()[from:]
		b.WriteString(rest[:min(len(rest), length-b.Len())])
	}
	return b.String()
}

// Decode returns the integer that a text stands for. If the value is damaged, it returns the negated integer. No
// workload with large values writes a negative number, so the checkers then reject the read. The error for a text that
// stands for no integer is an [answers.Unreadable].
func Decode(encoded string) (int64, error) {
	digits, rest, large := strings.Cut(encoded, "_")
	value, err := strconv.ParseInt(digits, 10, 64)
	switch {
	case err != nil:
		return value, answers.Unreadable{Err: err}
	case !large:
		return value, nil
	case !strings.Contains(rest, "_"):
		// Encode never produces a text with a single underscore.
		return 0, answers.Unreadable{Err: &strconv.NumError{Func: "ParseInt", Num: encoded, Err: strconv.ErrSyntax}}
	case encoded != text(value, len(encoded)):
		return -value, nil
	}
	return value, nil
}
