// Package tracefile opens the trace files of nodes: JSON lines, plain or compressed with gzip or zstd.
// The content determines the format, not the name. [Open] reads a trace from its start, for checkers;
// [OpenText] reads it at any offset, for reports.
//
// While the reference node runs, and after it was killed, a compressed trace has two files: FILE, and
// FILE.tail with the lines that are not compressed yet (see package raftnode/trace). Both are read as
// one.
package tracefile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/internal/base/compression"
)

// TailName is the suffix of a tail's file name.
const TailName = ".tail"

// names are the file names of traces in a node's directory, by precedence.
var names = []string{"trace.jsonl.zst", "trace.jsonl.gz", "trace.jsonl"}

// Find returns the path of the trace in a node's directory, or an empty string without one.
func Find(dir string) string {
	for _, name := range names {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// maxWindow bounds the memory that a zstd stream may demand. RFC 8878 (3.1.1.1.2) recommends this limit
// to encoders.
const maxWindow = 8 << 20

// source is the files of a trace.
type source struct {
	path   string
	format compression.Format
	file   *os.File
	size   int64             // bytes of file to read
	tail   *os.File          // nil: none
	lines  *io.SectionReader // of the tail; nil: none
}

// Opener opens a file for reading, such as [os.Open].
type Opener func(name string) (*os.File, error)

func openSource(path string, open Opener) (*source, error) {
	s := &source{path: path}
	if err := s.open(open); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *source) open(open Opener) (err error) {
	if s.file, err = open(s.path); err != nil {
		return err
	}
	if err := s.measure(); err != nil {
		return err
	}
	if s.format != compression.Zstd && s.size >= compression.MagicBytes {
		return nil // only zstd files have a tail
	}
	if s.tail, err = open(s.path + TailName); errors.Is(err, os.ErrNotExist) {
		return s.measure()
	} else if err != nil {
		return err
	}
	return s.follow()
}

// measure determines size and format of the file. A running node appends the lines of a tail to FILE before it empties
// or removes the tail: the file has all of them only if it is measured after the tail was read.
func (s *source) measure() (err error) {
	if s.size, err = sizeOf(s.file); err != nil {
		return err
	}
	head := make([]byte, compression.MagicBytes)
	n, err := s.file.ReadAt(head, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	s.format = compression.Of(head[:n])
	return nil
}

func sizeOf(file *os.File) (int64, error) {
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", file.Name())
	}
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// follow determines the part of a file that its tail continues. A tail without a complete line was
// interrupted at its start.
func (s *source) follow() error {
	size, err := sizeOf(s.tail)
	if err != nil {
		return err
	}
	first, err := bufio.NewReader(io.NewSectionReader(s.tail, 0, size)).ReadSlice('\n')
	if errors.Is(err, io.EOF) {
		return s.measure()
	}
	if err != nil {
		return fmt.Errorf("%s: first line: %w", s.tail.Name(), err)
	}
	if err := s.measure(); err != nil {
		return err
	}
	var before struct {
		File  string `json:"follows"`
		Bytes int64  `json:"bytes"`
	}
	if err := json.Unmarshal(first, &before); err != nil || before.File == "" || before.Bytes < 0 ||
		before.Bytes > s.size {
		return fmt.Errorf("%s does not follow the %d bytes of %s: its first line is %.80q",
			s.tail.Name(), s.size, s.file.Name(), first)
	}
	s.size = before.Bytes
	s.lines = io.NewSectionReader(tailOf{s.tail, bytes.Clone(first)}, int64(len(first)), size-int64(len(first)))
	return nil
}

// tailOf is a tail with a given first line. It ends if a running node has started another tail, whose
// lines do not follow the earlier ones.
type tailOf struct {
	file  io.ReaderAt
	first []byte
}

func (t tailOf) ReadAt(p []byte, at int64) (int, error) {
	n, err := t.file.ReadAt(p, at)
	first := make([]byte, len(t.first)) // each tail has a different one: FILE grows between them
	if _, err := t.file.ReadAt(first, 0); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if !bytes.Equal(first, t.first) {
		return 0, io.EOF
	}
	return n, err
}

// Close closes the files, which were only read.
func (s *source) Close() {
	for _, file := range []*os.File{s.file, s.tail} {
		if file != nil {
			_ = file.Close()
		}
	}
}

// Open opens a trace to read its lines from the first one. The compressed stream of a killed process is
// read as far as possible. Reading fails when ctx ends: a few bytes may decompress to endless lines.
func Open(ctx context.Context, path string) (io.ReadCloser, error) {
	s, err := openSource(path, os.Open)
	if err != nil {
		return nil, fmt.Errorf("read trace: %w", err)
	}
	return s.read(ctx)
}

// reader reads a source until ctx ends.
type reader struct {
	io.Reader
	ctx   context.Context
	close func()
}

func (r *reader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	return r.Reader.Read(p)
}

func (r *reader) Close() error {
	r.close()
	return nil
}

// read returns the lines. Closing them closes the source.
func (s *source) read(ctx context.Context) (io.ReadCloser, error) {
	r := &reader{ctx: ctx, close: s.Close}
	packed := bufio.NewReaderSize(io.NewSectionReader(s.file, 0, s.size), 64<<10)
	switch s.format {
	case compression.None:
		r.Reader = io.NewSectionReader(s.file, 0, s.size)
	case compression.Gzip:
		r.Reader = &unzipped{packed: packed}
	case compression.Zstd:
		decoder, err := zstd.NewReader(packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			s.Close()
			return nil, fmt.Errorf("read trace %s: %w", s.path, err)
		}
		r.Reader, r.close = decoder, func() { decoder.Close(); s.Close() }
	}
	if s.lines != nil {
		r.Reader = io.MultiReader(r.Reader, io.NewSectionReader(s.lines, 0, s.lines.Size()))
	} else {
		r.Reader = untilTorn{r.Reader}
	}
	return r, nil
}

// untilTorn ends at the end of an incomplete stream without an error.
type untilTorn struct{ io.Reader }

func (r untilTorn) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF
	}
	return n, err
}

// unzipped reads a gzip stream, whose header may be incomplete, too.
type unzipped struct {
	packed io.Reader
	text   *gzip.Reader
}

func (u *unzipped) Read(p []byte) (n int, err error) {
	if u.text == nil {
		if u.text, err = gzip.NewReader(u.packed); err != nil {
			return 0, err
		}
	}
	return u.text.Read(p)
}
