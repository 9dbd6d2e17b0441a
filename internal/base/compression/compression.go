// Package compression recognizes gzip and zstd by the first bytes of a file, and decompresses them.
package compression

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"
)

// Format is a kind of compression.
type Format int

// These are the formats that [Of] tells apart.
const (
	None Format = iota
	Gzip
	Zstd
)

// MagicBytes is the number of bytes that tell the format.
const MagicBytes = 4

// ErrCompressed is the error of a reader that accepts no compressed files.
var ErrCompressed = errors.New("the file is compressed: decompress it first")

// Of returns the format of a file that begins with head.
func Of(head []byte) Format {
	// A zstd file may begin with a skippable frame, as the output of pzstd does (RFC 8878, section 3.1.2).
	isSkippable := len(head) >= MagicBytes && head[0]&0xf0 == 0x50 && string(head[1:MagicBytes]) == "\x2a\x4d\x18"
	switch {
	case bytes.HasPrefix(head, []byte("\x1f\x8b\x08")):
		return Gzip
	case bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")), isSkippable:
		return Zstd
	}
	return None
}

// NewReader returns the decompressed content of r. The options apply to zstd. Closing the result does not close r.
func (f Format) NewReader(r io.Reader, options ...zstd.DOption) (io.ReadCloser, error) {
	switch f {
	case Gzip:
		return gzip.NewReader(r)
	case Zstd:
		decoder, err := zstd.NewReader(r, append([]zstd.DOption{zstd.WithDecoderConcurrency(1)}, options...)...)
		if err != nil {
			return nil, err
		}
		return decoder.IOReadCloser(), nil
	}
	return io.NopCloser(r), nil
}
