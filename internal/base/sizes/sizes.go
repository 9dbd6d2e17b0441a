// Package sizes parses amounts of memory and disk space.
package sizes

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"unicode"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// maxBytes is the largest size. An overflow in the library gives a larger or a negative one.
const maxBytes = 1 << 62

// withUnit matches a number with a unit. It excludes NaN, which the library would accept.
var withUnit = lazy.Compile(`^[+\d.].*[A-Za-z]$`)

// Parse returns the bytes of a size such as 4096, 64KiB or 1.5g. Units are powers of 1024, as in Docker.
func Parse(text string) (int64, error) {
	text = strings.Join(strings.Fields(text), " ")
	n, err := strconv.ParseInt(text, 10, 64) // The library would round a plain number of bytes, and drop its fraction.
	if withUnit.MatchString(text) {
		n, err = units.RAMInBytes(text)
	}
	if err != nil || n < 0 || n > maxBytes {
		return 0, fmt.Errorf("%q is not a number of bytes, such as 64KiB", text)
	}
	return n, nil
}

// Bytes is an amount of memory or disk space. Its text is a number with a unit: 512MiB, 2GiB.
type Bytes uint64

// String returns the exact amount in the largest unit that needs no fraction.
func (b Bytes) String() string {
	names := []string{"B", "KiB", "MiB", "GiB"}
	for b != 0 && b%1024 == 0 && len(names) > 1 {
		b, names = b/1024, names[1:]
	}
	return strconv.FormatUint(uint64(b), 10) + names[0]
}

// MarshalText returns the same text as String.
func (b Bytes) MarshalText() ([]byte, error) { return []byte(b.String()), nil }

// UnmarshalText parses a number with a unit. Units are powers of 1024, as in Docker: 1GB is 1GiB. A
// number without a unit is rejected, since "--max-size 2" would delete almost everything.
func (b *Bytes) UnmarshalText(text []byte) error {
	s := strings.TrimSpace(string(text))
	n, err := Parse(s)
	if err != nil || strings.TrimRightFunc(s, unicode.IsLetter) == s {
		return fmt.Errorf("invalid size %q: want a number with a unit, such as 512MiB or 2GiB", s)
	}
	*b = Bytes(n)
	return nil
}
