// Package sizes parses amounts of memory and disk space.
package sizes

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/docker/go-units"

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
