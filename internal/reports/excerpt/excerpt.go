// Package excerpt reads excerpts of nodes' logs and traces: the lines around a time of the run, found by their
// timestamps. It finds the place by binary search, and reads a long file only there. It assumes that timestamps
// increase: where a fault sets a node's clock back, an excerpt may be of another time. No line, however long or
// malformed, is an error.
package excerpt

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

const (
	maxEarlier  = 3         // lines before it
	maxUntimed  = 12        // last lines of a file without timestamps
	earlierRoom = 8 << 10   // bytes that are searched for them
	maxText     = 2 << 10   // bytes of a line
	maxPart     = 128 << 10 // bytes of an excerpt; of a longer one the end is read
	maxGap      = 1 << 20   // bytes that are searched for a timestamp
	maxCounted  = 512 << 20 // bytes in which lines are counted
)

// Line is a line of a file.
type Line struct {
	// since the run began, by the node's clock; a line without a timestamp has that of the line before
	At     time.Duration
	Timed  bool   // it has a timestamp
	Number int    // from 1; 0: not counted, too far from the beginning
	Text   string // truncated
}

// Part is an excerpt.
type Part struct {
	Earlier []Line // the last lines before it, or the last lines of a file without timestamps
	Lines   []Line
	Cut     bool // it has only the last lines of the time
}

// File is a text file of a node. It is for one goroutine.
type File struct {
	Mask *mask.Mask // of the lines; nil masks only what is secret by its name
	// Group restricts [File.Milestones] to one of several Raft groups. Empty: it returns those of all.
	Group string

	file    *tracefile.Text
	size    int64
	clock   *logfile.Clock
	silent  bool  // its lines have no timestamps
	counted int64 // bytes
	lines   int   // that end in them
}

// Open opens a log or a trace of a run that began and ended at these times.
func Open(path string, began, ended time.Time) (*File, error) {
	file, err := tracefile.OpenText(path, os.Open)
	if err != nil {
		return nil, fmt.Errorf("open log or trace: %w", err)
	}
	f := &File{file: file, size: file.Size(), clock: &logfile.Clock{Began: began}}
	f.learnZone(ended)
	if arrivals := logfile.LoadArrivals(path); arrivals.AreExact() || f.silent && len(arrivals) > 0 {
		f.clock.Arrivals = arrivals
		f.silent = false
	}
	return f, nil
}

// Close closes the file.
func (f *File) Close() error { return f.file.Close() }

// learnZone sets the time zone of lines that name none: the one in which the first line is within the run.
func (f *File) learnZone(ended time.Time) {
	for line := range f.from(0, maxGap) {
		if at, zoned, ok := f.clock.Read(line.text); ok {
			if !zoned {
				f.clock.Zone = logfile.ZoneOf(at, f.clock.Began, ended)
			}
			return
		}
	}
	f.silent = f.size > 0
}

// Timed reports whether the file's lines have timestamps. Without them an excerpt is the end of the file.
func (f *File) Timed() bool { return !f.silent }

// HasRunTimes reports whether the times of the lines are those at which the harness saw them, and not those of the
// node's clock.
func (f *File) HasRunTimes() bool { return len(f.clock.Arrivals) > 0 }

// Around returns the lines from one time to another.
func (f *File) Around(from, to time.Duration) Part {
	if f.silent {
		lines := f.before(f.dumpAt(), earlierRoom)
		return Part{Earlier: lines[max(0, len(lines)-maxUntimed):]}
	}
	start, end := f.find(from), f.find(to+1)
	part := Part{}
	if end-start > maxPart {
		start, part.Cut = f.lineAfter(end-maxPart), true
	}
	earlier := f.before(start, earlierRoom)
	at := from
	if n := len(earlier); n > 0 {
		at = earlier[n-1].At
	}
	if part.Cut || start <= earlierRoom && !slices.ContainsFunc(earlier, func(line Line) bool { return line.Timed }) {
		earlier = nil // in the second case the file begins with lines without timestamps: they may be later
	}
	part.Earlier = earlier[max(0, len(earlier)-maxEarlier):]
	number := f.number(start)
	for line := range f.from(start, maxPart) {
		if line.at >= end {
			break
		}
		now, timed := f.clock.Of(line.text, line.at)
		if timed {
			at = now
		}
		part.Lines = append(part.Lines, Line{At: at, Timed: timed, Number: number, Text: f.Mask.Text(string(line.text))})
		if number > 0 {
			number++
		}
	}
	return part
}

// Before returns the file up to the last place at which it has a passage, such as the output of a crash. It returns the
// whole file if its last megabyte lacks the passage. The result is valid until f is closed, and is not closed itself.
func (f *File) Before(passage []string) *File {
	const room = 1 << 20
	if len(passage) == 0 {
		return f
	}
	first := beginningOf(passage[0])
	var places []int64
	for line := range f.from(f.lineAfter(max(0, f.size-room)), room) {
		if beginningOf(string(line.text)) == first {
			places = append(places, line.at)
		}
	}
	// A chain of exceptions repeats its first line.
	repeats := len(lists.Filter(passage, func(line string) bool { return beginningOf(line) == first }))
	if first == "" || len(places) < repeats {
		return f
	}
	cut := *f
	cut.size = places[len(places)-repeats]
	return &cut
}

// beginningOf returns enough of a line to recognize it, although it may have been shortened and indented differently.
func beginningOf(line string) string {
	const maxBytes = 60
	line = strings.Join(strings.Fields(line), " ")
	return line[:min(len(line), maxBytes)]
}

// Until returns the lines up to a time, inclusive, within the last room bytes.
func (f *File) Until(at time.Duration, room int64) []Line {
	if f.silent {
		return nil
	}
	return f.before(f.find(at+1), room)
}

// before returns the lines within room bytes before an offset.
func (f *File) before(place, room int64) []Line {
	var lines []Line
	at := time.Duration(0)
	for line := range f.from(f.lineAfter(max(0, place-room)), room) {
		if line.at >= place {
			break
		}
		now, timed := f.clock.Of(line.text, line.at)
		if timed {
			at = now
		}
		lines = append(lines, Line{At: at, Timed: timed, Text: f.Mask.Text(string(line.text))})
	}
	if number := f.number(place); number > 0 {
		for i := range lines {
			lines[i].Number = number - len(lines) + i
		}
	}
	return lines
}

// find returns the offset of the first line whose time is not before from.
func (f *File) find(from time.Duration) int64 {
	low, high := int64(0), f.size // low is where a line begins
	for high-low > 16<<10 {
		middle := f.lineAfter(low + (high-low)/2)
		earlier := false
		next := middle
		for line := range f.from(middle, min(maxGap, high-middle)) {
			next = line.end
			if at, timed := f.clock.Of(line.text, line.at); timed {
				earlier = at < from
				break
			}
		}
		if earlier {
			low = next
		} else {
			high = low + (high-low)/2
		}
	}
	for line := range f.from(low, maxGap) {
		if at, timed := f.clock.Of(line.text, line.at); timed && at >= from {
			return line.at
		}
		low = line.end
	}
	return low
}

// number returns the number of the line at an offset; 0 where that is too far from the beginning to count.
func (f *File) number(place int64) int {
	if place > maxCounted {
		return 0
	}
	if place < f.counted {
		f.counted, f.lines = 0, 0
	}
	block := make([]byte, 1<<20)
	for f.counted < place {
		n, err := f.file.ReadAt(block[:min(int64(len(block)), place-f.counted)], f.counted)
		f.counted += int64(n)
		f.lines += bytes.Count(block[:n], []byte{'\n'})
		if err != nil || n == 0 {
			break
		}
	}
	return f.lines + 1
}

// span is a line with its offsets.
type span struct {
	at, end int64
	text    []byte // without its end; valid until the next one
}

func newSpan(at, end int64, text []byte) span {
	if bytes.IndexByte(text, '\x1b') >= 0 { // a colour code can precede the timestamp
		text = []byte(words.Uncoloured(string(text)))
	}
	return span{at, end, text}
}

// lineAfter returns the offset of the first line that begins at or after an offset.
func (f *File) lineAfter(place int64) int64 {
	if place == 0 {
		return 0
	}
	for line := range f.from(place-1, f.size) {
		return line.end
	}
	return f.size
}

// from yields the lines that begin within most bytes of an offset.
func (f *File) from(place, most int64) func(yield func(span) bool) {
	return func(yield func(span) bool) {
		block := make([]byte, min(64<<10, max(0, f.size-place)))
		limit := place + most
		text := make([]byte, 0, maxText) // of the line that a block ended in
		begin := place
		for place < f.size {
			n, err := f.file.ReadAt(block[:min(int64(len(block)), f.size-place)], place)
			if n == 0 || err != nil && err != io.EOF { // ReadAt returns it as it is
				return
			}
			rest := block[:n]
			for len(rest) > 0 {
				end := bytes.IndexByte(rest, '\n')
				piece := rest
				if end >= 0 {
					piece = rest[:end]
				}
				text = append(text, piece[:min(len(piece), maxText-len(text))]...)
				if end < 0 {
					place += int64(len(rest))
					break
				}
				place += int64(end) + 1
				if !yield(newSpan(begin, place, text)) {
					return
				}
				begin, text, rest = place, text[:0], rest[end+1:]
				if begin >= limit {
					return
				}
			}
		}
		if len(text) > 0 {
			yield(newSpan(begin, f.size, text))
		}
	}
}

// Stamp returns the timestamp of a line of a log, and whether the line names its zone; the default is UTC. Year and day
// default to those of the run, which began at began.
func Stamp(line string, began time.Time) (at time.Time, zoned, ok bool) {
	return (&logfile.Clock{Began: began}).Read([]byte(line))
}
