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

// ZstdFrameEnd returns the end of the frame at an offset in a file of that size. It does not decode the frame (RFC
// 8878, section 3.1.1). An incomplete frame ends beyond the size.
func ZstdFrameEnd(file io.ReaderAt, size, at int64, frame zstd.Header) (int64, error) {
	at += int64(frame.HeaderSize)
	for last := false; !last; {
		var head [3]byte
		if at+int64(len(head)) > size {
			return size + 1, nil
		}
		if _, err := file.ReadAt(head[:], at); err != nil {
			return 0, err
		}
		block := int64(head[0]) | int64(head[1])<<8 | int64(head[2])<<16
		length := block >> 3
		if kind := block >> 1 & 3; kind == 1 { // one byte, repeated
			length = 1
		}
		at += int64(len(head)) + length
		last = block&1 == 1
	}
	if frame.HasCheckSum {
		at += 4
	}
	return at, nil
}
