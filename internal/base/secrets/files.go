package secrets

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// HideInFile replaces the values of all resolved secrets in a file that a node wrote. It replaces the file atomically,
// and only if it contains one.
func HideInFile(path string) error {
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // only read
	info, err := from.Stat()
	if err != nil {
		return err
	}
	if _, changed, err := CopyLines(io.Discard, from, path, Hide); err != nil || !changed {
		return err
	}
	to, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, _, err = CopyLines(to, io.NewSectionReader(from, 0, info.Size()), path, Hide)
	if err = errors.Join(err, to.Close()); err != nil {
		return errors.Join(err, os.Remove(to.Name()))
	}
	return os.Rename(to.Name(), path)
}

var jsonString = lazy.Compile(`"(?:[^"\\]|\\.)*"`)

// CopyLines copies the text of the file with that name, and applies replace to each line. It returns the size of the
// copy, and whether it differs. A file of JSON lines remains valid, because a secret that consists of digits must not
// damage the numbers of a trace.
func CopyLines(to io.Writer, from io.Reader, name string, replace func(string) string) (int64, bool, error) {
	reader := bufio.NewReader(from)
	writer := bufio.NewWriter(to)
	isJSON := strings.Contains(name, ".jsonl")
	size := int64(0)
	changed := false
	for {
		line, err := reader.ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return size, changed, err
		}
		replaced := replace(line)
		if replaced != line && isJSON && json.Valid([]byte(line)) && !json.Valid([]byte(replaced)) {
			replaced = jsonString.ReplaceAllStringFunc(line, replace)
		}
		size += int64(len(replaced))
		changed = changed || replaced != line
		if _, writeErr := writer.WriteString(replaced); writeErr != nil || err != nil {
			return size, changed, writer.Flush() // which repeats the error
		}
	}
}

// maxHeldBytes is how much of an incomplete line a [Writer] holds back.
const maxHeldBytes = 64 << 10

// Writer hides values in the output of a program. It passes on whole lines, because one write may end inside a value.
type Writer struct {
	to     io.Writer
	values Values
	held   []byte
}

// NewWriter returns a writer that hides these values.
func NewWriter(to io.Writer, values []string) *Writer {
	w := &Writer{to: to}
	for _, value := range values {
		w.values.Add(value)
	}
	return w
}

func (w *Writer) Write(p []byte) (int, error) {
	w.held = append(w.held, p...)
	end := bytes.LastIndexByte(w.held, '\n') + 1
	if len(w.held)-end > maxHeldBytes {
		end = len(w.held)
	}
	return len(p), w.pass(end)
}

// Flush passes on an incomplete last line.
func (w *Writer) Flush() error { return w.pass(len(w.held)) }

func (w *Writer) pass(end int) error {
	text := w.values.Hide(string(w.held[:end]))
	w.held = append(w.held[:0], w.held[end:]...)
	_, err := io.WriteString(w.to, text)
	return err
}
