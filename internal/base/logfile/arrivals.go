package logfile

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"time"
)

// Arrivals say when the harness saw the parts of a log. They give a line its time in the run even if it has no
// timestamp, if that has only whole seconds, or if a fault has changed the clock of its node.
type Arrivals []Arrival

// Arrival is the part of a log that ends at an offset. It was written between two times of the harness's clock, in Unix
// nanoseconds, which are equal in virtual time.
type Arrival struct {
	End   int64 `json:"end"`
	After int64 `json:"after"`
	By    int64 `json:"by"`
}

// ArrivalsSuffix follows the name of a log in the name of the file with its arrivals.
const ArrivalsSuffix = ".times"

const maxArrivals = 50_000 // later lines have only their own timestamps

// Add records that the log has grown to a size between two times.
func (a *Arrivals) Add(size int64, after, by time.Time) {
	next := Arrival{size, after.UnixNano(), by.UnixNano()}
	switch n := len(*a); {
	case size > HeadSize, n == maxArrivals: // the lines of a log that is cut reach the file late
	case n > 0 && size <= (*a)[n-1].End:
	case n > 0 && next.By == (*a)[n-1].By:
		(*a)[n-1].End = size
	default:
		*a = append(*a, next)
	}
}

// Save writes the arrivals beside their log, unless there are none.
func (a Arrivals) Save(log string) error {
	if len(a) == 0 {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(log), 0o755); err != nil {
		return err
	}
	text, _ := json.Marshal(a) // it has only numbers
	return os.WriteFile(log+ArrivalsSuffix, text, 0o644)
}

// LoadArrivals returns those of a log. No verdict depends on them, so a missing or damaged file has none.
func LoadArrivals(log string) (a Arrivals) {
	text, err := os.ReadFile(log + ArrivalsSuffix)
	if err != nil || json.Unmarshal(text, &a) != nil {
		return nil
	}
	return a
}

// AreExact reports whether each line was seen at the moment at which it was written.
func (a Arrivals) AreExact() bool {
	return len(a) > 0 && !slices.ContainsFunc(a, func(part Arrival) bool { return part.After != part.By })
}

// Of is like [Clock.Since] for the line that begins at an offset of the log. If the arrival of the line is known, its
// timestamp counts only if it agrees with that.
func (c *Clock) Of(line []byte, offset int64) (at time.Duration, ok bool) {
	i := sort.Search(len(c.Arrivals), func(i int) bool { return c.Arrivals[i].End > offset })
	if i == len(c.Arrivals) {
		return c.Since(line)
	}
	after := time.Unix(0, c.Arrivals[i].After).Sub(c.Began)
	by := time.Unix(0, c.Arrivals[i].By).Sub(c.Began)
	if after == by {
		return by, true
	}
	if at, ok := c.Since(line); ok && after <= at && at <= by {
		return at, true
	}
	return after + (by-after)/2, true
}
