package machines

import (
	"bytes"
	"compress/zlib"
	"errors"
	"io"

	"github.com/capsize-raft/capsize/internal/base/compression"
)

// buffer keeps a snapshot unless it is too large. It never fails, so the application does not notice that.
type buffer struct {
	data []byte
	size int
}

func (b *buffer) Write(data []byte) (int, error) {
	b.size += len(data)
	if b.size <= maxStateBytes {
		b.data = append(b.data, data...)
	}
	return len(data), nil
}

// content returns the snapshot without its compression. It returns nil if the snapshot is too large.
func (b *buffer) content() []byte {
	if b.size > maxStateBytes {
		return nil
	}
	data := b.data
	if compressed, err := decompressorOf(data); err == nil {
		defer func() { _ = compressed.Close() }() // it only repeats the error of the read
		plain, err := io.ReadAll(io.LimitReader(compressed, maxStateBytes+1))
		if err == nil || errors.Is(err, io.ErrUnexpectedEOF) && len(plain) > 0 { // a writer may flush without closing
			data = plain
		}
	}
	switch {
	case len(data) > maxStateBytes:
		return nil
	case data == nil:
		return []byte{}
	}
	return data
}

func decompressorOf(data []byte) (io.ReadCloser, error) {
	if format := compression.Of(data); format != compression.None {
		return format.NewReader(bytes.NewReader(data))
	}
	return zlib.NewReader(bytes.NewReader(data))
}

// copyingReader keeps what it reads. It reads nothing after an error, because dragonboat's reader returns further bytes
// after its end.
type copyingReader struct {
	source io.Reader
	read   buffer
	err    error
}

func (c *copyingReader) Read(data []byte) (n int, _ error) {
	if c.err == nil {
		n, c.err = io.TeeReader(c.source, &c.read).Read(data)
	}
	return n, c.err
}
