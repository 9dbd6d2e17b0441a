package histories

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// Scanner reads a history file event by event, like a [bufio.Scanner], and checks each event like [Validate]. It keeps
// only the open operations and the retired processes.
//
// A Scanner must not be used by several goroutines at once.
type Scanner struct {
	path   string   // empty for NewScanner
	file   *os.File // nil for NewScanner
	size   int64    // of the file in bytes; 0: unknown
	lines  lineReader
	header Header
	decode *decoder
	check  *validator
	event  Event
	packed *unpacker // nil unless a [Packer] wrote the history

	ended     bool
	truncated string
	err       error
}

// scanBuffer is the size of a read. A larger one is not faster and displaces other data from the
// processor's cache.
const scanBuffer = 128 << 10

// Scan opens a history file and reads its header. The caller must close the Scanner. All errors name the
// file.
func Scan(path string) (*Scanner, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read history: %w", err)
	}
	s, err := newScanner(file, path)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	s.file = file
	if info, err := file.Stat(); err == nil {
		s.size = info.Size()
	}
	return s, nil
}

// NewScanner reads the header of a history from r.
func NewScanner(r io.Reader) (*Scanner, error) { return newScanner(r, "") }

func newScanner(r io.Reader, path string) (*Scanner, error) {
	s := &Scanner{
		path: path, lines: lineReader{r: bufio.NewReaderSize(r, scanBuffer)}, decode: newDecoder(), check: newValidator(),
	}
	first, err := s.lines.next()
	switch {
	case errors.Is(err, io.EOF):
		err = errors.New("the file is empty: nothing was recorded")
	case err == nil && !s.lines.whole:
		err = errors.New("the first line is incomplete: the run was killed at its start, nothing was recorded")
	case err == nil && string(first) == packedHeader():
		s.packed = &unpacker{lines: &s.lines}
	case err == nil:
		s.header, err = decodeHeader(first)
	}
	if err != nil {
		return nil, s.wrap(err)
	}
	return s, nil
}

// Header returns the file's first line.
func (s *Scanner) Header() Header { return s.header }

// Next advances to the next event and reports whether there is one. It returns false after the last
// event and after an error.
func (s *Scanner) Next() bool {
	if s.ended {
		return false
	}
	if s.packed != nil {
		err := s.packed.next(&s.event)
		if s.ended = err != nil; s.ended && !errors.Is(err, io.EOF) {
			s.fail(err)
		}
		return !s.ended
	}
	line, err := s.lines.next()
	for err == nil && s.lines.whole && len(bytes.TrimSpace(line)) == 0 { // an editor may leave empty lines
		line, err = s.lines.next()
	}
	switch {
	case errors.Is(err, io.EOF):
		s.ended = true
	case err != nil:
		s.fail(err)
	case !s.lines.whole && unfinished(line):
		s.ended, s.truncated = true, s.lines.describe(line)
	default:
		if err := s.decode.event(line, &s.event); err != nil {
			s.corrupt(line, err)
		} else if err := s.check.event(&s.event); err != nil {
			s.fail(fmt.Errorf("line %d: %w", s.lines.number, err))
		}
	}
	return !s.ended
}

// unfinished reports whether a line is the beginning of a value in JSON, without its end.
func unfinished(line []byte) bool {
	err := json.NewDecoder(bytes.NewReader(line)).Decode(new(json.RawMessage))
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF)
}

// corrupt handles an invalid line. It is an error even at the end of the file, because it may be the event that shows a
// violation. The exception is a last line with zero bytes, which a power failure leaves where data was not yet written.
func (s *Scanner) corrupt(line []byte, bad error) {
	where, what, zeros := s.lines.where(), s.lines.describe(line), bytes.IndexByte(line, 0) >= 0
	if _, err := s.lines.next(); zeros && errors.Is(err, io.EOF) {
		s.ended, s.truncated = true, what
		return
	}
	s.fail(fmt.Errorf("%s is corrupt: %w", where, bad))
}

// Left estimates the number of remaining events from the size of the file that [Scan] opened. It is 0 if
// the size is unknown.
func (s *Scanner) Left() int {
	if s.lines.end == 0 || s.size <= s.lines.end {
		return 0
	}
	return int(float64(s.size-s.lines.end) / float64(s.lines.end) * float64(s.lines.number))
}

// Event returns the current event. The next call of Next overwrites the event, but not what it points
// to, such as texts and faults: copy the event to keep it.
func (s *Scanner) Event() *Event { return &s.event }

// Truncated describes, at the end, an incomplete last line, which was ignored: the checker was killed
// during a write. It is empty for a complete file.
func (s *Scanner) Truncated() string { return s.truncated }

// UnknownFields returns the first names of fields that events had, but that the format lacks. They were ignored.
func (s *Scanner) UnknownFields() []string { return s.decode.unknown }

// Err returns why Next stopped before the end of the file, or nil. An incomplete last line is no error.
// Any other invalid line is an error with line and byte offset, and an event that contradicts earlier
// ones is an [*InvalidError].
func (s *Scanner) Err() error { return s.err }

// Close closes the file that [Scan] opened.
func (s *Scanner) Close() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}

func (s *Scanner) fail(err error) { s.ended, s.err = true, s.wrap(err) }

func (s *Scanner) wrap(err error) error {
	if s.path == "" {
		return err
	}
	return fmt.Errorf("read history %s: %w", s.path, err)
}
