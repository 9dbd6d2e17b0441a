package files

import (
	"bufio"
	"errors"
	"io"
)

const lineBufferSize = 32 << 10

// LineReader reads the lines of a stream.
type LineReader struct {
	buffered *bufio.Reader
	limit    int
	long     []byte // the last line that did not fit into the buffer
}

// NewLineReader returns a reader of lines that have at most limit bytes with their line feed.
func NewLineReader(r io.Reader, limit int) *LineReader {
	return &LineReader{buffered: bufio.NewReaderSize(r, min(limit, lineBufferSize)), limit: limit}
}

// Next returns the next line with its line feed. The line is valid until the next call. A last line without a line feed
// comes with [io.EOF]. Of a line above the limit it returns the beginning with [bufio.ErrBufferFull], and the next call
// continues that line.
func (r *LineReader) Next() ([]byte, error) {
	piece, err := r.buffered.ReadSlice('\n')
	if !errors.Is(err, bufio.ErrBufferFull) {
		return piece, err
	}
	r.long = append(r.long[:0], piece...)
	for errors.Is(err, bufio.ErrBufferFull) && len(r.long) < r.limit {
		piece, err = r.buffered.ReadSlice('\n')
		r.long = append(r.long, piece...)
	}
	return r.long, err
}
