package sizes

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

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
