// Package messages is the record of a node's messages: a file of JSON lines, one for each message that the node sent or
// received. A message between two nodes has one number in both files.
package messages

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode/utf8"
)

// File is the usual name of the record.
const File = "messages.jsonl"

// Message is one line. Times are those of the node's clock.
type Message struct {
	Time     int64  `json:"time"`               // in nanoseconds since 1970
	Number   int64  `json:"id"`                 // unique in the cluster
	Received bool   `json:"received,omitempty"` // false: the node sent it
	Repeated bool   `json:"repeated,omitempty"` // the sender is a node, which has recorded the message too
	Src      string `json:"src"`
	Dest     string `json:"dest"`
	Body     string `json:"body"` // JSON, at most maxBody bytes of it
	// Omitted is the number of messages since the line before that have no lines, without repeated ones, and
	// OmittedClients that of those from or to a client. The record of a node that sends for hours would otherwise fill the
	// disk.
	Omitted        int `json:"omitted,omitempty"`
	OmittedClients int `json:"omittedClients,omitempty"`
}

// Client reports whether a client sent the message, or gets it. The names of clients begin with c.
func (m *Message) Client() bool {
	return strings.HasPrefix(m.Src, "c") || strings.HasPrefix(m.Dest, "c")
}

const (
	maxBody  = 400
	maxBytes = 64 << 20 // of a file; then most messages are omitted
	every    = 1000     // messages for each line then
)

// Writer adds to the record. It is not safe for concurrent use.
type Writer struct {
	file             *os.File
	size             int64
	omitted, clients int
}

// Append opens a record, which an earlier process of the node may have begun.
func Append(path string) (*Writer, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	w := &Writer{file: file, size: info.Size()}
	if w.size > 0 { // a kill may have cut the last line
		_, err = file.WriteString("\n")
	}
	return w, err
}

// Write adds a message that is sent or received now.
func (w *Writer) Write(m Message) error {
	if w.size > maxBytes && w.omitted < every-1 {
		if !m.Repeated {
			w.omitted++
		}
		if !m.Repeated && m.Client() {
			w.clients++
		}
		return nil
	}
	m.Time, m.Omitted, m.OmittedClients = time.Now().UnixNano(), w.omitted, w.clients
	if len(m.Body) > maxBody {
		m.Body = strings.TrimRightFunc(m.Body[:maxBody], func(r rune) bool { return r == utf8.RuneError }) + "…"
	}
	line, err := json.Marshal(m)
	if err != nil {
		return err
	}
	w.omitted, w.clients = 0, 0
	w.size += int64(len(line)) + 1
	_, err = w.file.Write(append(line, '\n')) // at once, so that a kill loses none
	return err
}

// Close closes the file.
func (w *Writer) Close() error { return w.file.Close() }

// Read calls yield with each message of a record, in order. It skips a line that a kill has cut.
func Read(path string, yield func(*Message)) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	lines := bufio.NewReaderSize(file, 64<<10)
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read %s:%d: %w", path, number, err)
		}
		var m Message
		if json.Unmarshal(line, &m) == nil {
			yield(&m)
		}
	}
}
