package jepsen

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// ReadLog reads the operations in a console log of Jepsen, or in its history.txt. It ignores other lines, the
// analysis after the history, and completions without an invoke, which [Reader.Scan] reports. Each line counts as a
// millisecond. A log of several tests needs [Reader.NextTest].
func ReadLog(r io.Reader) ([]histories.Event, error) { return Reader{Syntax: Log}.all(r) }

const maxLine = 16 << 20

// logReader reads the operations that a [console] has found in a log of any age ("INFO  jepsen.util - 4 :invoke :cas
// [1 2]"), or in history.txt: process, type, function, then value and error in EDN.
type logReader struct {
	lines  *bufio.Scanner
	forms  *edn.Reader
	number int // of the last line
}

func newLogReader(r io.Reader, forms *edn.Reader, skippedLines int) *logReader {
	l := &logReader{lines: bufio.NewScanner(r), forms: forms, number: skippedLines}
	l.lines.Buffer(make([]byte, 1<<16), maxLine)
	return l
}

// next reads an operation. After the last one it returns io.EOF.
func (l *logReader) next(o *op) error {
	for l.lines.Scan() {
		l.number++
		if line := l.lines.Bytes(); len(line) > 0 && l.lines.Err() == nil {
			*o = op{logged: true, line: l.number, index: noIndex}
			o.Time = time.Duration(l.number) * time.Millisecond
			return l.fill(o, line)
		}
	}
	switch err := l.lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("line %d is longer than %d MiB, which is the limit", l.number+1, maxLine>>20)
	case err != nil:
		return fmt.Errorf("line %d: %w", l.number, err)
	}
	return io.EOF
}

// operationIn returns the part of a line from the process of an operation on, or nil. A line that begins like one of
// history.txt is meant as an operation even if its process or its type is wrong. So is an operation with a named
// process that Jepsen's logger has written, unless it is the information of a nemesis.
func operationIn(line []byte) []byte {
	whole := line
	for first := len(line) > 0 && line[0] > ' '; ; first = false {
		word, rest := cutWord(line)
		if len(word) == 0 {
			return nil
		}
		kind, after := cutWord(rest)
		if len(kind) > 1 && kind[0] == ':' {
			f, _ := cutWord(after)
			isNumber := !slices.ContainsFunc(word, func(c byte) bool { return c-'0' > 9 })
			isWellFormed := len(f) > 1 && f[0] == ':' && isType(kind)
			if isNumber && (first || isWellFormed) || first && word[0] != ':' && string(kind) == ":invoke" {
				return line
			}
			if isWellFormed && isNamedClient(word, kind) && (first || endsWithLogger(whole[:len(whole)-len(line)])) {
				return line
			}
		}
		line = rest
	}
}

// isNamedClient reports whether two words may be the process and the type of a client. They are not if they are a part
// of a map, which the analysis and error messages print.
func isNamedClient(process, kind []byte) bool {
	return string(kind) != ":info" && !bytes.HasSuffix(process, []byte(":type")) && !isNemesis(string(process))
}

// endsWithLogger reports whether the beginning of a line is only what Jepsen's logger writes before an operation.
func endsWithLogger(prefix []byte) bool {
	prefix = bytes.TrimRight(prefix, " \t-:")
	return bytes.HasSuffix(prefix, []byte("jepsen.util")) || bytes.HasSuffix(prefix, []byte("jepsen.print"))
}

func isType(keyword []byte) bool {
	_, err := histories.ParseType(string(keyword[1:]))
	return err == nil
}

func cutWord(text []byte) (word, rest []byte) {
	from := 0
	for from < len(text) && text[from] <= ' ' {
		from++
	}
	to := from
	for to < len(text) && text[to] > ' ' {
		to++
	}
	return text[from:to], text[to:]
}

// fill reads the forms of an operation. Jepsen prints an error as it is, so one that is no EDN is still an error.
func (l *logReader) fill(o *op, line []byte) (err error) {
	var parts [4]edn.Value // process, type, function and value
	l.forms.Reset(line, l.number)
	for i := range parts {
		if parts[i], err = l.forms.Next(); errors.Is(err, io.EOF) && i < 3 {
			return fmt.Errorf("line %d: %.100q: want process, type, function and value", l.number, line)
		} else if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	if err := errors.Join(o.setProcess(&parts[0]), o.setType(&parts[1])); err != nil {
		return fmt.Errorf("line %d: %w", l.number, err)
	}
	if o.processName != "" && o.processName != "nemesis" { // any word may stand in front of :invoke
		return fmt.Errorf("line %d: :process %.100s: want a number from 0 for each client", l.number, &parts[0])
	}
	o.F, o.value, o.size = parts[2].Text, parts[3], l.forms.Size()
	if rest := bytes.TrimSpace(l.forms.Rest()); len(rest) > 0 {
		o.value = o.value.Clone() // the next form reuses its memory
		reason, err := l.forms.Next()
		o.setError(&reason)
		switch {
		case err == nil && reason.Kind != edn.Symbol, errors.Is(err, io.EOF):
		case err != nil && (o.Type == histories.Invoke || o.Type == histories.OK):
			return err
		default:
			o.Error = string(rest)
		}
	}
	return nil
}
