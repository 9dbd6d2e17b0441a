package logfile

// This file reads the timestamps at the beginning of log lines, in the formats of the common loggers.

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Clock reads the timestamps of lines. Zone, year and day default to those of the run.
type Clock struct {
	Began time.Time
	Zone  time.Duration // of times that name none, east of UTC
	// Arrivals are those of the log whose lines [Clock.Of] gets. There may be none.
	Arrivals Arrivals
}

// Since returns when a line was written, since the run began.
func (c *Clock) Since(line []byte) (at time.Duration, ok bool) {
	t, zoned, ok := c.Read(line)
	if !ok {
		return 0, false
	}
	if !zoned {
		t = t.Add(-c.Zone)
	}
	return t.Sub(c.Began), true
}

const months = `(Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)`

// TimeFormats are those of timestamps, with named groups.
var TimeFormats = []*lazy.Regexp{
	// RFC 3339, Go's log, log4j, zap, logrus, TiKV: 2026-12-17T18:34:53.115Z, 2026/12/17 18:34:53.115488, 2026-12-17
	// 18:34:53,115
	lazy.Compile(`(?P<year>\d{4})[-/](?P<month>\d{2})[-/](?P<day>\d{2})[T _](?P<hour>\d{2}):(?P<minute>\d{2}):(?P<second>\d{2})(?:[.,](?P<fraction>\d{1,9}))?(?: ?(?P<zone>Z|[+-]\d{2}:?\d{2}))?`),
	// Redis, Apache: 17 Dec 2026 18:34:53.115
	lazy.Compile(`\b(?P<day>\d{1,2})[ /]` + `(?P<name>` + months +
		`)[ /](?P<year>\d{4})[ :](?P<hour>\d{2}):(?P<minute>\d{2}):(?P<second>\d{2})(?:[.,](?P<fraction>\d{1,9}))?(?: (?P<zone>[+-]\d{4}))?`),
	// syslog: Dec 17 18:34:53
	lazy.Compile(`\b(?P<name>` + months +
		`) {1,2}(?P<day>\d{1,2}) (?P<hour>\d{2}):(?P<minute>\d{2}):(?P<second>\d{2})(?:[.,](?P<fraction>\d{1,9}))?`),
	// CockroachDB and klog: I261217 18:34:53.115488, I1217 18:34:53.115488
	lazy.Compile(`^[DIWEF](?:\d{2})?(?P<month>\d{2})(?P<day>\d{2}) (?P<hour>\d{2}):(?P<minute>\d{2}):(?P<second>\d{2})(?:\.(?P<fraction>\d{1,9}))?`),
	// The time of day only: 18:34:53.115
	lazy.Compile(`^\W?(?P<hour>\d{2}):(?P<minute>\d{2}):(?P<second>\d{2})(?:[.,](?P<fraction>\d{1,9}))?`),
}

var (
	// Key precedes the timestamp of a JSON line.
	Key = lazy.Compile(`"(?:ts|time|timestamp|@timestamp|t)"\s*:\s*"?`)
	// A number of seconds, or of milli-, micro- or nanoseconds, since 1970.
	epoch = lazy.Compile(`^(\d{9,19})(?:\.(\d{1,9}))?`)
)

// MaxHead is the latest column at which a timestamp of the line begins. Later ones belong to its message.
const MaxHead = 80

// Read returns the timestamp of a line, and whether the line names its zone; the default is UTC.
func (c *Clock) Read(line []byte) (at time.Time, zoned, ok bool) {
	if bytes.HasPrefix(line, []byte("{")) {
		place := Key.FindIndex(line)
		if place == nil {
			return at, false, false
		}
		line = line[place[1]:]
		if number := epoch.FindSubmatch(line); number != nil {
			return sinceEpoch(number), true, true
		}
	}
	line = line[:min(len(line), MaxHead)]
	for _, stamp := range TimeFormats {
		if found := stamp.FindSubmatch(line); found != nil {
			return c.date(stamp.SubexpNames(), found)
		}
	}
	return at, false, false
}

func sinceEpoch(number [][]byte) time.Time {
	whole, _ := strconv.ParseInt(string(number[1]), 10, 64) // 19 digits may be too many: then it is the largest
	unit := int64(time.Second)
	for most := int64(1e11); whole >= most && unit > 1; most *= 1000 {
		unit /= 1000
	}
	at := time.Unix(whole/(int64(time.Second)/unit), whole%(int64(time.Second)/unit)*unit)
	if unit == int64(time.Second) {
		at = at.Add(fraction(number[2]))
	}
	return at
}

func fraction(digits []byte) time.Duration {
	n, _ := strconv.Atoi((string(digits) + "000000000")[:9])
	return time.Duration(n)
}

// date returns the time of a pattern's groups.
func (c *Clock) date(names []string, found [][]byte) (at time.Time, zoned, ok bool) {
	began := c.Began.UTC()
	n := map[string]int{"year": began.Year(), "month": int(began.Month()), "day": began.Day()}
	var rest time.Duration
	for i, name := range names {
		switch text := found[i]; {
		case name == "" || len(text) == 0:
		case name == "fraction":
			rest = fraction(text)
		case name == "name":
			month, err := time.Parse("Jan", string(text))
			if err != nil {
				return at, false, false
			}
			n["month"] = int(month.Month())
		case name == "zone":
			zoned = true
			rest -= offset(string(text))
		default:
			n[name], _ = strconv.Atoi(string(text)) // digits only
		}
	}
	if n["month"] < 1 || n["month"] > 12 || n["day"] < 1 || n["day"] > 31 || n["hour"] > 23 || n["minute"] > 59 ||
		n["second"] > 60 {
		return at, false, false
	}
	at = time.Date(n["year"], time.Month(n["month"]), n["day"], n["hour"], n["minute"], n["second"], 0, time.UTC).Add(rest)
	if !slices.Contains(names, "year") {
		at = c.nearest(at, !slices.Contains(names, "day"))
	}
	return at, zoned, true
}

// nearest chooses the year, or the day, of a time without one, so that it is nearest to the beginning of the run.
func (c *Clock) nearest(at time.Time, dayless bool) time.Time {
	best := at
	for _, by := range []int{-1, 1} {
		other := at.AddDate(by, 0, 0)
		if dayless {
			other = at.AddDate(0, 0, by)
		}
		if other.Sub(c.Began).Abs() < best.Sub(c.Began).Abs() {
			best = other
		}
	}
	return best
}

// offset reads Z, +0800 or +08:00.
func offset(zone string) time.Duration {
	for _, layout := range []string{"Z0700", "Z07:00"} {
		if t, err := time.Parse(layout, zone); err == nil {
			_, seconds := t.Zone()
			return time.Duration(seconds) * time.Second
		}
	}
	return 0
}

// ZoneOf returns the offset from UTC at which a time is within the run. Zones are multiples of a quarter of an hour; of
// several that fit, it returns the one nearest to UTC.
func ZoneOf(at, began, ended time.Time) time.Duration {
	const quarter, slack = 15 * time.Minute, 5 * time.Minute // a node logs before the clients begin
	for n := range time.Duration(14*4 + 1) {
		for _, zone := range []time.Duration{n * quarter, -n * quarter} {
			if utc := at.Add(-zone); !utc.Before(began.Add(-slack)) && !utc.After(ended.Add(slack)) {
				return zone
			}
		}
	}
	return 0
}
