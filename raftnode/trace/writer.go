package trace

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// Writer appends the events of one incarnation to a file. It is not safe for concurrent use.
type Writer struct {
	path   string
	out    io.WriteCloser
	prefix []byte // of every line: inc and node
	names  Names
	now    func() time.Time
	seq    map[string]uint64 // by group
	buf    []byte
	failed error
}

// Open opens or creates the trace file of a node. It is compressed if its name ends in .zst. Open cuts off a damaged
// end, such as a partial line that a killed process left, and returns how many bytes it cut off.
func Open(path string, self uint64, incarnation uint64, names Names) (w *Writer, cut int64, err error) {
	var out io.WriteCloser
	if filepath.Ext(path) == extension {
		out, cut, err = openCompressed(path)
	} else {
		out, cut, err = openPlain(path)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("open trace: %w", err)
	}
	w = NewWriter(out, self, incarnation, names, time.Now)
	w.path = path
	return w, cut, nil
}

// NewWriter returns a writer to out, with the times of another clock.
func NewWriter(out io.WriteCloser, self, incarnation uint64, names Names, now func() time.Time) *Writer {
	w := &Writer{out: out, names: maps.Clone(names), now: now, seq: make(map[string]uint64)}
	w.prefix = append(strconv.AppendUint([]byte(`,"inc":`), incarnation, 10), `,"node":`...)
	w.prefix = strconv.AppendQuote(w.prefix, names[self])
	return w
}

func openPlain(path string) (file *os.File, cut int64, err error) {
	if file, err = openAppend(path); err != nil {
		return nil, 0, err
	}
	if cut, err = cutPartialLine(file); err != nil {
		return nil, 0, fmt.Errorf("repair %s: %w", path, errors.Join(err, file.Close()))
	}
	return file, cut, nil
}

// Name sets the name of a node for later events.
func (w *Writer) Name(id uint64, name string) { w.names[id] = name }

// Write appends events to the file with one write(2). When it returns nil, they survive the end of the process. After
// an error it writes nothing more: a trace with a gap would accuse a correct node.
func (w *Writer) Write(events []Event) error {
	if w.failed != nil || len(events) == 0 {
		return w.failed
	}
	now := w.now().UnixNano()
	b := w.buf[:0]
	for _, e := range events {
		w.seq[e.Group]++
		b = append(b, `{"seq":`...)
		b = strconv.AppendUint(b, w.seq[e.Group], 10)
		b = append(b, `,"time":`...)
		b = strconv.AppendInt(b, now, 10)
		b = append(b, w.prefix...)
		if e.Group != "" {
			b = strconv.AppendQuote(append(b, `,"group":`...), e.Group)
		}
		b = append(b, ',')
		b = e.AppendJSON(b, w.names)
		b = append(b, '}', '\n')
	}
	if _, err := w.out.Write(b); err != nil {
		w.failed = fmt.Errorf("write trace %s: %w", w.path, err)
	}
	const maxIdleBuffer = 1 << 20 // a replay of the whole log needs a large buffer once
	if w.buf = b; cap(b) > maxIdleBuffer {
		w.buf = nil
	}
	return w.failed
}

// Close closes the file. A compressed file then contains all lines.
func (w *Writer) Close() error {
	if err := w.out.Close(); err != nil {
		return fmt.Errorf("close trace: %w", err)
	}
	return nil
}
