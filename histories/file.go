package histories

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
)

// A history file has JSON lines: a [Header], then one [Event] per line, in order of index:
//
//	{"capsize":"history","version":1,"run":"…","started":"2026-01-02T15:04:05.123456789Z"}
//	{"index":0,"time":1234,"process":3,"type":"invoke","f":"write","key":"k3","value":17,"node":"n2"}
//	{"index":1,"time":2345,"process":4,"type":"invoke","f":"read","key":"k3","value":null,"stale":true,"node":"n1"}
//	{"index":2,"time":3456,"process":4,"type":"ok","f":"read","key":"k3","value":16,"revision":9,"node":"n1"}
//	{"index":3,"time":5678,"process":3,"type":"info","f":"write","key":"k3","value":17,"node":"n2","error":"timed out"}
//	{"index":4,"time":5789,"process":4,"type":"invoke","f":"cas","key":"k3","value":[15,18],"node":"n1"}
//	{"index":5,"time":5890,"process":4,"type":"fail","f":"cas","key":"k3","value":16,"revision":9,"refused":true,"node":"n1","error":"refused: found 16"}
//	{"index":6,"time":6012,"process":5,"type":"invoke","f":"txn","value":[["r","k1",null],["append","k2",19]],"node":"n3"}
//	{"index":7,"time":6123,"process":5,"type":"ok","f":"txn","value":[["r","k1",[17,18],9],["append","k2",19]],"revision":10,"node":"n3","attempts":2}
//	{"index":8,"time":6789,"process":"nemesis","type":"info","f":"pause","fault":{"id":1,"name":"pause","phase":"landed","nodes":["n2"]}}
//	{"index":9,"time":9876,"process":"observer","type":"info","f":"lost","node":"n3","error":"the agent: …","since":7654}
//
// Times are in nanoseconds. A value is null, an integer, a list of integers, or a list of micro-operations
// ([Micro]): [f, key, value], followed by the revision if there is one. Empty, false and zero fields are omitted,
// except for a client's value. A process is a number, "nemesis" or "observer". [Event], [Fault] and [Status]
// document the fields. Readers ignore unknown fields.

// History is the content of a history file.
type History struct {
	Header Header
	Events []Event
	// Truncated describes an incomplete last line, which is ignored: the checker was killed during a
	// write. It is empty for a complete file.
	Truncated string
}

// ReadFile reads a whole history file, like [Scan].
func ReadFile(path string) (*History, error) {
	s, err := Scan(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = s.Close() }() // only read
	return s.all()
}

// Read reads a whole history, like [NewScanner].
func Read(r io.Reader) (*History, error) {
	s, err := NewScanner(r)
	if err != nil {
		return nil, err
	}
	return s.all()
}

// all reads the remaining events.
func (s *Scanner) all() (*History, error) {
	h := &History{Header: s.Header()}
	for s.Next() {
		if n := len(h.Events); n == cap(h.Events) {
			h.Events = slices.Grow(h.Events, s.room(n))
		}
		h.Events = append(h.Events, *s.Event())
	}
	h.Truncated = s.Truncated()
	return h, s.Err()
}

// room returns for how many more events to allocate memory. Early estimates are small.
func (s *Scanner) room(events int) int {
	const minRoom = 1024
	left := int(float64(s.Left()) * 1.02)
	if events < minRoom || left == 0 {
		return max(minRoom, events/2)
	}
	return max(minRoom, left)
}

// maxLine bounds a line. The longest are faults with their evidence and errors of clients, with a few
// KiB.
const maxLine = 16 << 20

// lineReader reads lines and counts them.
type lineReader struct {
	r      *bufio.Reader
	long   []byte // a line that does not fit the reader's buffer
	number int    // of the line last read, from 1
	offset int64  // of its first byte
	end    int64  // offset of the byte after it
	whole  bool   // it ended with a newline
}

// next returns the next line without its newline. The slice is valid until the next call. After the last
// line it returns io.EOF.
func (l *lineReader) next() ([]byte, error) {
	l.number++
	l.offset = l.end
	l.long = l.long[:0]
	for {
		part, err := l.r.ReadSlice('\n')
		l.end += int64(len(part))
		if len(l.long) > 0 || errors.Is(err, bufio.ErrBufferFull) {
			l.long = append(l.long, part...)
			part = l.long
		}
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			if len(l.long) > maxLine {
				return nil, fmt.Errorf("%s is longer than %d MiB, the limit of an event", l.where(), maxLine>>20)
			}
		case err == nil:
			l.whole = true
			return part[:len(part)-1], nil
		case errors.Is(err, io.EOF) && len(part) > 0:
			l.whole = false
			return part, nil
		case errors.Is(err, io.EOF):
			return nil, io.EOF
		default:
			return nil, fmt.Errorf("%s: %w", l.where(), err)
		}
	}
}

func (l *lineReader) where() string { return fmt.Sprintf("line %d at byte %d", l.number, l.offset) }

func (l *lineReader) describe(line []byte) string {
	const shown = 60
	text := line[:min(len(line), shown)]
	dots := ""
	if len(line) > shown {
		dots = "…"
	}
	return fmt.Sprintf("%s, %d bytes: %s%s", l.where(), len(line), bytes.ToValidUTF8(text, []byte("?")), dots)
}
