package tracefile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sort"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/internal/base/compression"
)

const (
	maxFrame  = 8 << 20 // bytes of text in a frame that is decompressed in memory
	maxUnpack = 1 << 30 // bytes of text in a temporary file
	maxFrames = 1 << 20 // in the index: 128 GiB of text from the reference node
	maxRatio  = 1000    // of text to file size: traces have 10 to 50
	// maxUnsized bounds the frames that are decompressed to learn their size. An encoder omits a size below 256 bytes.
	maxUnsized = 512
)

// Text is the text of a trace, or of any other file, for reading at any offset. It is for one goroutine.
//
// Of zstd frames with up to 8 MiB of text, as the reference node writes them, only the frames that are
// read are decompressed. Other compressed streams are first decompressed into an unlinked temporary
// file.
type Text struct {
	source  *source
	pieces  []piece
	size    int64
	decoder *zstd.Decoder
	frame   int    // the last frame that was read, as an index of pieces; -1: none
	text    []byte // its text
}

// piece is a part of the text and its location.
type piece struct {
	at, size int64 // in the text
	file     io.ReaderAt
	from     int64
	packed   int64 // length of a frame; 0: not compressed
}

// OpenText opens a file by its name. open opens it, and its tail if there is one.
func OpenText(name string, open Opener) (*Text, error) {
	s, err := openSource(name, open)
	if err != nil {
		return nil, err
	}
	t := &Text{source: s, frame: -1}
	if err := t.divide(); err != nil {
		_ = t.Close() // it returns nil
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return t, nil
}

// Size returns the length of the text in bytes.
func (t *Text) Size() int64 { return t.size }

// Close closes the files. It returns nil, since they were only read.
func (t *Text) Close() error {
	t.source.Close()
	if t.decoder != nil {
		t.decoder.Close()
	}
	return nil
}

func (t *Text) add(p piece) {
	p.at = t.size
	t.pieces = append(t.pieces, p)
	t.size += p.size
}

// errInOnePiece is returned for a stream that can only be read from its start.
var errInOnePiece = errors.New("in one piece")

// divide indexes the pieces.
func (t *Text) divide() error {
	s := t.source
	err := errInOnePiece
	switch s.format {
	case compression.None:
		t.add(piece{size: s.size, file: s.file})
		err = nil
	case compression.Zstd:
		err = t.frames()
	}
	if errors.Is(err, errInOnePiece) {
		return t.unpack()
	}
	if err == nil && s.lines != nil {
		t.add(piece{size: s.lines.Size(), file: s.lines})
	}
	return err
}

// frames indexes the frames of a zstd file by their headers alone (RFC 8878, 3.1). It ignores an
// incomplete last frame.
func (t *Text) frames() error {
	s := t.source
	var err error
	t.decoder, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxFrame))
	if err != nil {
		return err
	}
	for at := int64(0); at < s.size; {
		head := make([]byte, zstd.HeaderMaxSize)
		n, err := s.file.ReadAt(head[:min(int64(len(head)), s.size-at)], at)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		var frame zstd.Header
		if err := frame.Decode(head[:n]); errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("frame at offset %d: %w", at, err)
		}
		if frame.Skippable {
			at += int64(frame.HeaderSize) + int64(frame.SkippableSize)
			continue
		}
		if frame.FrameContentSize > maxFrame || len(t.pieces) == maxFrames {
			return errInOnePiece
		}
		end, err := compression.ZstdFrameEnd(s.file, s.size, at, frame)
		if err == nil && !frame.HasFCS && end-at > maxUnsized {
			return errInOnePiece
		}
		if err != nil || end > s.size {
			return err
		}
		p := piece{size: int64(frame.FrameContentSize), file: s.file, from: at, packed: end - at}
		if !frame.HasFCS {
			text, err := t.decode(&p)
			if err != nil {
				return errInOnePiece
			}
			p.size = int64(len(text))
		}
		t.add(p)
		if t.size > maxRatio*s.size {
			return errTooLong
		}
		at = end
	}
	return nil
}

var errTooLong = fmt.Errorf("its text is more than %d times as long as the file, or longer than %d MiB in one "+
	"piece: decompress the file first",
	maxRatio, maxUnpack>>20)

// unpack decompresses the whole text into a temporary file.
func (t *Text) unpack() error {
	packed, err := t.source.read(context.Background())
	if err != nil {
		return err
	}
	file, err := os.CreateTemp("", "capsize-trace-")
	if err != nil {
		return errors.Join(err, packed.Close())
	}
	limit := min(maxUnpack, maxRatio*t.source.size)
	size, err := io.Copy(file, io.LimitReader(packed, limit+1))
	if err == nil && size > limit {
		err = errTooLong
	}
	err = errors.Join(err, packed.Close(), os.Remove(file.Name()))
	t.source, t.pieces, t.size = &source{file: file}, nil, 0
	t.add(piece{size: size, file: file})
	return err
}

// ReadAt implements [io.ReaderAt].
func (t *Text) ReadAt(p []byte, at int64) (n int, err error) {
	i := sort.Search(len(t.pieces), func(i int) bool { return t.pieces[i].at+t.pieces[i].size > at })
	for ; n < len(p) && i < len(t.pieces); i++ {
		piece := &t.pieces[i]
		within := at + int64(n) - piece.at
		part := p[n:min(int64(len(p)), int64(n)+piece.size-within)]
		copied := 0
		if piece.packed == 0 {
			copied, err = piece.file.ReadAt(part, piece.from+within)
		} else if err = t.load(i); err == nil {
			copied = copy(part, t.text[within:])
		}
		n += copied
		if copied < len(part) { // an error, or a file that was truncated meanwhile
			return n, err
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// load decompresses a frame.
func (t *Text) load(i int) error {
	if t.frame == i {
		return nil
	}
	t.frame = -1
	piece := &t.pieces[i]
	text, err := t.decode(piece)
	if err == nil && int64(len(text)) != piece.size {
		err = fmt.Errorf("%d bytes of text, not %d", len(text), piece.size)
	}
	if err != nil {
		return fmt.Errorf("frame at offset %d: %w", piece.from, err)
	}
	t.frame, t.text = i, text
	return nil
}

// decode returns the text of a frame, in the buffer of the last one.
func (t *Text) decode(p *piece) ([]byte, error) {
	packed := make([]byte, p.packed)
	if _, err := p.file.ReadAt(packed, p.from); err != nil {
		return nil, err
	}
	return t.decoder.DecodeAll(packed, t.text[:0])
}
