package files

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"
)

// text is the decompressed content of a file in UTF-8.
type text struct {
	*bufio.Reader
	close  func()
	stored *counter // of the file
}

// counter counts the bytes that are read.
type counter struct {
	io.Reader
	bytes int64
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.bytes += int64(n)
	return n, err
}

// Histories compress to between a tenth and a fiftieth. A file that expands far more repeats itself, and could keep the
// checker busy for minutes although it is small.
const (
	maxExpansion  = 150
	freeExpansion = 32 << 20  // bytes to which any file may expand
	maxWindow     = 128 << 20 // bytes of memory that a file may ask of zstd, as in its own tool
	watchEvery    = 4 << 20
)

// watcher reads a text, and applies the limits to it.
type watcher struct {
	text           *text
	progress       func() error
	bytes, watched int64
}

func (w *watcher) Read(p []byte) (int, error) {
	if w.bytes-w.watched >= watchEvery {
		if w.bytes > freeExpansion && w.bytes > maxExpansion*w.text.stored.bytes {
			return 0, fmt.Errorf("the file expands to more than %d MiB and %d times its size, which is the limit; "+
				"if it is a history, decompress it first", freeExpansion>>20, maxExpansion)
		}
		if w.progress != nil {
			if err := w.progress(); err != nil {
				return 0, err
			}
		}
		w.watched = w.bytes
	}
	n, err := w.text.Read(p)
	w.bytes += int64(n)
	return n, err
}

// peeked is the number of bytes that tell the format.
const peeked = 4096

// peek returns the first bytes.
func (t *text) peek() ([]byte, error) {
	head, err := t.Peek(peeked)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if bytes.IndexByte(head, 0) >= 0 {
		err = errBinary
	}
	return head, err
}

// decoded decompresses a file and converts its text.
func decoded(file io.Reader) (*text, error) {
	stored := &counter{Reader: file}
	t := &text{Reader: bufio.NewReaderSize(stored, 1<<16), close: func() {}, stored: stored}
	head, _ := t.Peek(4) // errors occur again
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		unzipped, err := gzip.NewReader(t.Reader)
		if err != nil {
			return nil, fmt.Errorf("decompress by gzip: %w", err)
		}
		t.Reader = bufio.NewReaderSize(unzipped, 1<<16)
	case bytes.Equal(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		unzipped, err := zstd.NewReader(t.Reader, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return nil, fmt.Errorf("decompress by zstd: %w", err)
		}
		t.Reader, t.close = bufio.NewReaderSize(unzipped, 1<<16), unzipped.Close
	}
	t.convert()
	t.endLines()
	return t, nil
}

// endLines lets lines end with a newline if all end with a bare carriage return.
func (t *text) endLines() {
	head, _ := t.Peek(peeked) // errors occur again
	if bytes.IndexByte(head, '\n') < 0 && bytes.IndexByte(head[:max(0, len(head)-1)], '\r') >= 0 {
		t.Reader = bufio.NewReaderSize(returns{t.Reader}, 1<<16)
	}
}

// returns reads a carriage return as a newline.
type returns struct{ text io.Reader }

func (r returns) Read(p []byte) (int, error) {
	n, err := r.text.Read(p)
	for i, c := range p[:n] {
		if c == '\r' {
			p[i] = '\n'
		}
	}
	return n, err
}

// convert removes a byte-order mark, and converts UTF-16, which Windows' shells write.
func (t *text) convert() {
	head, _ := t.Peek(3) // errors occur again
	order := unicode.LittleEndian
	switch {
	case bytes.Equal(head, []byte{0xef, 0xbb, 0xbf}):
		_, _ = t.Discard(len(head)) // Peek returned them
		return
	case len(head) < 2:
		return
	case head[0] == 0xff && head[1] == 0xfe, head[0] != 0 && head[1] == 0:
	case head[0] == 0xfe && head[1] == 0xff, head[0] == 0 && head[1] != 0:
		order = unicode.BigEndian
	default:
		return
	}
	t.Reader = bufio.NewReaderSize(unicode.UTF16(order, unicode.UseBOM).NewDecoder().Reader(t.Reader), 1<<16)
}
