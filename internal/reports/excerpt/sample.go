package excerpt

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Sample returns about room bytes of a log, and whether that is the whole log. Of a longer log, half of the room is for
// the lines around a time, and the rest is spread evenly from the first line to the last. Of a longer log without
// timestamps it returns the end.
func (f *File) Sample(around time.Duration, room int64) (lines []Line, whole bool) {
	if f.silent || f.size <= room {
		return f.before(f.size, room), f.size <= room
	}
	const pieces = 32
	piece, middle := room/2/pieces, f.find(around)
	var ends []int64
	for i := range int64(pieces) {
		ends = append(ends, piece+(f.size-piece)*i/(pieces-1), middle+(pieces/4-i)*piece)
	}
	slices.Sort(ends)
	done := int64(0)
	for _, end := range ends {
		if end = min(end, f.size); end > done {
			start := max(done, end-piece)
			done = f.lineAfter(end)
			part := f.before(done, done-start)
			for i := 0; i < len(part) && !part[i].Timed && len(lines) > 0; i++ {
				part[i].At = lines[len(lines)-1].At
			}
			lines = append(lines, part...)
		}
	}
	return lines, false
}

var milestone = lazy.Compile(
	`"ev": *"(boot|term|campaign|voteSend|leader|stepDown|truncate|conf\w+|snap\w+|compact)"`)

// Milestones returns the events of a trace that a node would log, in words: at most the last ones of that number. Of a
// long trace it reads the part around a time. It also reports whether the events are all.
func (f *File) Milestones(around time.Duration, most int) (lines []Line, whole bool) {
	const room = 16 << 20 // bytes
	start := f.lineAfter(max(0, min(f.size, f.find(around)+room/4)-room))
	number := 0 // counting would read the whole trace
	if start == 0 {
		number = 1
	}
	for line := range f.from(start, room) {
		if milestone.Match(line.text) {
			at, timed := f.clock.Since(line.text)
			if step, ok := stepOf(Line{Text: string(line.text)}); ok && timed && step.isOf(f.Group) {
				lines = append(lines, Line{At: at, Timed: true, Number: number, Text: inGroup(step.Event.Group) + step.Text})
			}
		}
		number += min(number, 1)
	}
	return lines[max(0, len(lines)-most):], f.size <= room && len(lines) <= most
}
