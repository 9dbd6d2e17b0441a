package trace

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/internal/base/compression"
)

// A trace is evidence, not state: it is not synced, so a power failure can take its end or leave zeros there. The
// node cuts off a damaged end and starts. The first event of the next incarnation, [Boot], names the last entry on
// the node's disk, by which a checker detects that events are missing.

// cutPartialLine truncates the file after its last newline, and returns how many bytes it cut off.
func cutPartialLine(file *os.File) (cut int64, err error) {
	size, err := sizeOf(file)
	if err != nil {
		return 0, err
	}
	const block = 64 << 10
	buf := make([]byte, block)
	for end := size; end > 0; {
		start := max(0, end-block)
		n, err := file.ReadAt(buf[:end-start], start)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		if i := bytes.LastIndexByte(buf[:n], '\n'); i >= 0 {
			end = start + int64(i) + 1
			if end == size {
				return 0, nil
			}
			return size - end, file.Truncate(end)
		}
		end = start
	}
	if size == 0 {
		return 0, nil
	}
	return size, file.Truncate(0)
}

// intactFrames returns the length of the complete zstd frames at the beginning of a file, of which size bytes count.
// It reads the headers alone, and decodes the last frame: a power failure damages the end.
func intactFrames(file *os.File, size int64) (int64, error) {
	ends := []int64{0}
	for last := int64(0); last < size; {
		end, err := frameEnd(file, last, size)
		if err != nil {
			return 0, err
		}
		if end > size {
			break
		}
		ends, last = append(ends, end), end
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return 0, err
	}
	defer decoder.Close()
	for n := len(ends) - 1; n > 0; n-- {
		frame := make([]byte, ends[n]-ends[n-1])
		if _, err := file.ReadAt(frame, ends[n-1]); err != nil {
			return 0, err
		}
		if _, err := decoder.DecodeAll(frame, nil); err == nil {
			return ends[n], nil
		}
	}
	if size > 0 && !mayBeDamaged(file) {
		return 0, fmt.Errorf("%s is not a zstd file: want the name of a new file, or of a compressed trace", file.Name())
	}
	return 0, nil
}

// mayBeDamaged reports whether a file without an intact frame may have been a compressed trace: it begins like one,
// or with zeros. Any other file is not this node's to truncate.
func mayBeDamaged(file *os.File) bool {
	var magic [4]byte
	n, err := file.ReadAt(magic[:], 0)
	// RFC 8878, 3.1.1
	return err != nil && n < len(magic) || magic == [4]byte{} || magic == [4]byte{0x28, 0xb5, 0x2f, 0xfd}
}

// frameEnd returns where the zstd frame at an offset ends, by the headers of its blocks (RFC 8878, 3.1.1). For bytes
// that are not a complete frame the result is beyond size.
func frameEnd(file *os.File, at, size int64) (int64, error) {
	head := make([]byte, min(zstd.HeaderMaxSize, size-at))
	if _, err := file.ReadAt(head, at); err != nil {
		return 0, err
	}
	var frame zstd.Header
	if err := frame.Decode(head); err != nil || frame.Skippable {
		return size + 1, nil // the node writes no skippable frames
	}
	return compression.ZstdFrameEnd(file, size, at, frame)
}
