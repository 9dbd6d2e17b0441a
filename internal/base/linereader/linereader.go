// Package linereader reads lines up to a limit, with a buffer that is only as large as the lines need.
package linereader

import (
	"bufio"
	"errors"
	"io"
)

const bufferSize = 32 << 10

// Reader reads the lines of a stream.
type Reader struct {
	buffered *bufio.Reader
	limit    int
	long     []byte // the last line that did not fit into the buffer
}

// New returns a reader of lines that have at most limit bytes with their line feed.
func New(r io.Reader, limit int) *Reader {
	return &Reader{buffered: bufio.NewReaderSize(r, min(limit, bufferSize)), limit: limit}
}

// Next returns the next line with its line feed. The line is valid until the next call. A last line without a line feed
// comes with [io.EOF]. Of a line above the limit it returns the beginning with [bufio.ErrBufferFull], and the next call
// continues that line.
func (r *Reader) Next() ([]byte, error) {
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
