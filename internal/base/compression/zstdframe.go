package compression

// This file finds the frames of a zstd file without decoding them (RFC 8878, section 3.1.1).

import (
	"io"

	"github.com/klauspost/compress/zstd"
)

// ZstdFrameEnd returns the end of the frame at an offset in a file of that size. An incomplete frame ends beyond the
// size.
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
