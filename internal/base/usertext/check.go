package usertext

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// Error says in which line, and why, a text cannot be read.
type Error struct {
	Line  int
	cause string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d %s", e.Line, e.cause) }

const (
	hasZeros  = "has zero bytes, as binary data and UTF-16 without a byte order mark do: save the text as UTF-8"
	isNotUTF8 = "is not in UTF-8: save the text as UTF-8"
	hasReturn = "has a carriage return without a line feed: save the text with the line ends of Unix or Windows"
)

// Check refuses a decoded text that has zero bytes, is not UTF-8, or has a carriage return in the middle of a line. A
// parser would take all that follows such a return for the same line, which may be a comment.
func Check(text []byte) error { return CheckFrom(1, text) }

// CheckFrom is like [Check] for a part of a text that begins in the line with that number.
func CheckFrom(line int, text []byte) error {
	return cmp.Or(checkZeros(line, text), checkUTF8(line, text), checkLineEnds(line, text))
}

// CheckEncoding is like [Check] for a format such as YAML, in which a carriage return ends a line.
func CheckEncoding(text []byte) error { return cmp.Or(checkZeros(1, text), checkUTF8(1, text)) }

func checkZeros(line int, text []byte) error {
	before, _, found := bytes.Cut(text, []byte{0})
	if !found {
		return nil
	}
	return &Error{line + countLines(before), hasZeros}
}

func checkUTF8(line int, text []byte) error {
	if utf8.Valid(text) {
		return nil
	}
	for part := range bytes.Lines(text) {
		if !utf8.Valid(part) {
			break
		}
		line++
	}
	return &Error{line, isNotUTF8}
}

func checkLineEnds(line int, text []byte) error {
	for rest := text; ; {
		_, rest, _ = bytes.Cut(rest, []byte("\r"))
		if len(rest) == 0 {
			return nil
		}
		if rest[0] != '\n' && rest[0] != '\r' {
			return &Error{line + countLines(text[:len(text)-len(rest)]), hasReturn}
		}
	}
}

func countLines(text []byte) int { return bytes.Count(text, []byte("\n")) }

// Checked returns a reader that applies [Check] to a long text, one buffer at a time. It leaves zero bytes and an
// incomplete last character to the parser, because a crash leaves them at the end of a record.
func Checked(text *bufio.Reader) io.Reader { return &checked{text: text, line: 1} }

type checked struct {
	text *bufio.Reader
	// ready is the number of buffered bytes that have passed the checks, and line is the line in which they end.
	ready, line int
}

func (c *checked) Read(p []byte) (int, error) {
	if c.ready == 0 {
		if err := c.checkBuffer(); err != nil {
			return 0, err
		}
	}
	n, err := c.text.Read(p[:min(len(p), c.ready)])
	c.ready -= n
	return n, err
}

// checkBuffer fills the buffer and checks it.
func (c *checked) checkBuffer() error {
	block, err := c.text.Peek(c.text.Size())
	if err != nil && (len(block) == 0 || !errors.Is(err, io.EOF)) {
		return err
	}
	isLast := err != nil
	// The last character may be incomplete, or a carriage return before a line feed, so the next buffer begins with it.
	last := len(block) - 1
	for last > max(0, len(block)-utf8.UTFMax) && !utf8.RuneStart(block[last]) {
		last--
	}
	if isLast && utf8.FullRune(block[last:]) {
		last = len(block)
	}
	if err := cmp.Or(checkUTF8(c.line, block[:last]), checkLineEnds(c.line, block)); err != nil {
		return err
	}
	c.line += countLines(block[:last])
	c.ready = last
	if isLast {
		c.ready = len(block)
	}
	return nil
}
