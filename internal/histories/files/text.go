package files

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/internal/base/compression"
	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// text is the decompressed content of a file in UTF-8.
type text struct {
	*bufio.Reader
	io.Closer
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
	text           io.Reader
	stored         *counter
	progress       func() error
	bytes, watched int64
}

func (w *watcher) Read(p []byte) (int, error) {
	if w.bytes-w.watched >= watchEvery {
		if w.bytes > freeExpansion && w.bytes > maxExpansion*w.stored.bytes {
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

const bufferBytes = 1 << 16

// peeked is the number of bytes that tell the format.
const peeked = 4096

// peek returns the first bytes. It refuses a file that is no text.
func (t *text) peek() ([]byte, error) {
	head, err := t.Peek(peeked)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if err == nil && bytes.IndexByte(head, 0) >= 0 {
		err = usertext.Check(head)
	}
	return head, err
}

// decoded decompresses a file and converts its text.
func decoded(file io.Reader) (*text, error) {
	stored := &counter{Reader: file}
	buffered := bufio.NewReaderSize(stored, bufferBytes)
	head, _ := buffered.Peek(compression.MagicBytes) // The next read gets the error again.
	format := compression.Of(head)
	content, err := format.NewReader(buffered, zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return nil, fmt.Errorf("decompress the file: %w", err)
	}
	if format != compression.None {
		buffered = bufio.NewReaderSize(content, bufferBytes)
	}
	return &text{Reader: usertext.NewReader(buffered), Closer: content, stored: stored}, nil
}
