package secrets

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/internal/base/compression"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// HideInFile hides all secrets in a file that a node wrote, also if that is compressed with gzip or zstd. It replaces
// the file atomically, and only if it contains one.
func HideInFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	hide := Hide
	if strings.Contains(filepath.Base(path), ".jsonl") {
		hide = hideInJSON
	}
	head := make([]byte, compression.MagicBytes)
	n, _ := file.ReadAt(head, 0) // A shorter file is not compressed.
	format := compression.Of(head[:n])
	copyTo := func(to io.Writer) (changed bool, err error) {
		text, err := format.NewReader(io.NewSectionReader(file, 0, info.Size()))
		if err != nil {
			return false, err
		}
		defer func() { _ = text.Close() }() // only read
		_, changed, err = CopyLines(to, text, path, hide)
		return changed, err
	}
	changed, err := copyTo(io.Discard)
	if !changed && format != compression.None { // A node's data may merely begin like a compressed file.
		return nil
	}
	if !changed {
		return err
	}
	return files.Replace(path, info.Mode().Perm(), func(out io.Writer) error {
		to, finish := compressor(format, out)
		_, err := copyTo(to)
		return errors.Join(err, finish())
	})
}

func compressor(f compression.Format, file io.Writer) (to io.Writer, finish func() error) {
	switch f {
	case compression.Gzip:
		encoder := gzip.NewWriter(file)
		return encoder, encoder.Close
	case compression.Zstd:
		encoder, _ := zstd.NewWriter(file, zstd.WithEncoderConcurrency(1)) // Only an invalid option fails.
		return encoder, encoder.Close
	}
	return file, func() error { return nil }
}

var jsonString = lazy.Compile(`"(?:[^"\\]|\\.)*"`)

// hideInJSON hides the secrets in a line of a record such as a trace. A checker reads its numbers and its single words,
// such as "term" and "leader", so these remain even if one of them is a password too.
func hideInJSON(line string) string {
	hidden := Hide(line)
	if hidden == line || !json.Valid([]byte(line)) {
		return hidden
	}
	return jsonString.ReplaceAllStringFunc(line, func(quoted string) string {
		var text string
		_ = json.Unmarshal([]byte(quoted), &text) // The line is valid.
		hidden := Hide(text)
		if hidden == text || IsOrdinary(text) && identifier.MatchString(text) {
			return quoted
		}
		encoded, _ := json.Marshal(hidden) // A string always has an encoding.
		return string(encoded)
	})
}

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
		// A compressed file has no proper end if its writer was killed.
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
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

// A [Writer] holds back an incomplete line until it has maxHeldBytes. It then still holds back minHeldBytes, in which a
// value may begin.
const (
	maxHeldBytes = 128 << 10
	minHeldBytes = 32 << 10
)

// Writer hides values in the output of a program. It passes on whole lines, because one write may end inside a value.
type Writer struct {
	to     io.Writer
	values Values
	held   []byte
}

// NewWriter returns a writer that hides these values, except for what the readers need.
func NewWriter(to io.Writer, values []string, readers []Reader) *Writer {
	w := &Writer{to: to}
	for _, r := range readers {
		w.values.preserve(r)
	}
	for _, value := range values {
		w.values.Add(value)
	}
	return w
}

func (w *Writer) Write(p []byte) (int, error) {
	w.held = append(w.held, p...)
	end := bytes.LastIndexByte(w.held, '\n') + 1
	if len(w.held)-end > maxHeldBytes {
		end = len(w.held) - minHeldBytes
		for _, s := range w.values.find(string(w.held)) {
			if s.start < end && end < s.end {
				end = s.end
			}
		}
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
