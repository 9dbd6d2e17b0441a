package tracefile

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/internal/base/compression"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func file(t testing.TB, name string, data []byte) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// lines are so many, each with its number.
func lines(from, to int) []byte {
	var b []byte
	for i := from; i < to; i++ {
		b = fmt.Appendf(b, `{"seq":%d,"ev":"commit","i":%d}`+"\n", i, i*i%1000)
	}
	return b
}

func encoder(t testing.TB, to io.Writer) *zstd.Encoder {
	t.Helper()
	e, err := zstd.NewWriter(to, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(64<<10))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// frames are zstd frames, one of each part.
func frames(t testing.TB, parts ...[]byte) (b []byte) {
	t.Helper()
	e := encoder(t, nil)
	for _, part := range parts {
		b = e.EncodeAll(part, b)
	}
	return b
}

// flushed is a stream that is flushed after each part, and where it was.
func flushed(t testing.TB, zipped bool, parts ...[]byte) (stream []byte, at []int) {
	t.Helper()
	var b bytes.Buffer
	var w interface {
		io.WriteCloser
		Flush() error
	} = encoder(t, &b)
	if zipped {
		w = gzip.NewWriter(&b)
	}
	for _, part := range parts {
		if _, err := w.Write(part); err != nil {
			t.Fatal(err)
		}
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
		at = append(at, b.Len())
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), at
}

func readAll(t testing.TB, path string) ([]byte, error) {
	t.Helper()
	r, err := Open(t.Context(), path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // only read
	return io.ReadAll(r)
}

func TestTheContentDeterminesTheCompression(t *testing.T) {
	want := lines(0, 9000)
	a, b, c := want[:100_003], want[100_003:100_004], want[100_004:]
	zipped, _ := flushed(t, true, a, b, c)
	stream, _ := flushed(t, false, a, b, c)
	skipped := append([]byte("\x5a\x2a\x4d\x18\x03\x00\x00\x00abc"), frames(t, a, nil, b, c)...)
	for name, data := range map[string][]byte{
		"plain": want, "gzip": zipped, "two gzip streams": append(zipped[:len(zipped):len(zipped)], zipped...), "zstd in one piece": stream, "zstd frames": frames(t, a, b, c), "a skippable frame first": skipped,
	} {
		t.Run(name, func(t *testing.T) {
			want := want
			if strings.HasPrefix(name, "two") {
				want = slices.Concat(want, want)
			}
			path := file(t, "trace.jsonl", data)
			if got, err := readAll(t, path); err != nil || !bytes.Equal(got, want) {
				t.Errorf("from its beginning: %d bytes, want %d: %v", len(got), len(want), err)
			}
			text, err := OpenText(path, os.Open)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = text.Close() }() // only read
			if text.Size() != int64(len(want)) {
				t.Fatalf("its text has %d bytes, want %d", text.Size(), len(want))
			}
			for _, at := range []int{200_000, 0, 99_999, 100_003, 100_004, len(want) - 10, len(want)} {
				part := make([]byte, 5000)
				n, err := text.ReadAt(part, int64(at))
				rest := want[at:min(at+len(part), len(want))]
				if !bytes.Equal(part[:n], rest) || (n < len(part)) != errors.Is(err, io.EOF) {
					t.Errorf("at %d: %d bytes, want %d: %v", at, n, len(rest), err)
				}
			}
		})
	}
}

func TestAStreamThatWasCutOffGivesAllThatWasFlushed(t *testing.T) {
	parts := [][]byte{lines(0, 3), lines(3, 4), lines(4, 40), lines(40, 41)}
	for _, zipped := range []bool{true, false} {
		stream, at := flushed(t, zipped, parts...)
		for end := range stream {
			got, err := readAll(t, file(t, "trace", stream[:end]))
			if end < compression.MagicBytes { // nothing says yet what it is
				continue
			}
			var want []byte
			for i, part := range parts {
				if at[i] <= end {
					want = append(want, part...)
				}
			}
			if err != nil || !bytes.HasPrefix(got, want) || !bytes.HasPrefix(lines(0, 41), got) {
				t.Fatalf("gzip %t, %d bytes: read %d bytes of text, want %d: %v", zipped, end, len(got), len(want), err)
			}
		}
	}
}

func TestInvalidContentIsAnError(t *testing.T) {
	data := frames(t, lines(0, 2000), lines(2000, 4000))
	data[len(data)/3] ^= 0xff
	path := file(t, "trace", data)
	if got, err := readAll(t, path); err == nil {
		t.Errorf("%d bytes of a corrupt file are read", len(got))
	}
	text, err := OpenText(path, os.Open)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = text.Close() }() // only read
	if _, err := text.ReadAt(make([]byte, 10), 0); err == nil || !strings.Contains(err.Error(), "frame at offset 0") {
		t.Errorf("the corrupt frame: %v", err)
	}
	if _, err := text.ReadAt(make([]byte, 10), text.Size()-10); err != nil {
		t.Errorf("the one behind it: %v", err)
	}
}

func TestATraceIsFoundUnderEachOfItsNames(t *testing.T) {
	dir := t.TempDir()
	if path := Find(dir); path != "" {
		t.Errorf("an empty directory has %s", path)
	}
	for _, name := range slices.Backward(names) {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, nil, 0o644); err != nil {
			t.Fatal(err)
		}
		if got := Find(dir); got != path {
			t.Errorf("found %s, not %s", got, path)
		}
	}
}

// bombs are a few bytes each, with 200 MiB of text in them.
func bombs(t testing.TB) map[string][]byte {
	t.Helper()
	const parts = 25
	zeros := make([]byte, maxFrame)
	e, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	small := e.EncodeAll(zeros, nil)
	onePiece, _ := flushed(t, false, slices.Repeat([][]byte{zeros}, parts)...)
	wide := []byte{0x28, 0xb5, 0x2f, 0xfd, 0, 31 << 3, 1, 0, 0} // demands a window of 2 TiB
	return map[string][]byte{"frames": bytes.Repeat(small, parts), "one piece": onePiece, "window": wide}
}

func TestABombTakesLittleMemory(t *testing.T) {
	const most = 64 << 20
	for name, data := range bombs(t) {
		path := file(t, "trace", data)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r, err := Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		n, err := io.Copy(io.Discard, r)
		if (err != nil) != (name == "window") {
			t.Errorf("%s: %d bytes read, %v", name, n, err)
		}
		_ = r.Close() // only read
		if text, err := OpenText(path, os.Open); err == nil {
			t.Errorf("%s: %d bytes of text are shown", name, text.Size())
		}
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > most {
			t.Errorf("%s: %d MiB were allocated", name, took>>20)
		}
	}
}

func TestTooManyFramesAreReadInOnePiece(t *testing.T) {
	testenv.Slow(t)
	data := bytes.Repeat(frames(t, []byte("x")), maxFrames+1)
	text, err := OpenText(file(t, "trace", data), os.Open)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = text.Close() }() // only read
	if text.Size() != maxFrames+1 || len(text.pieces) != 1 {
		t.Errorf("%d bytes of text in %d pieces", text.Size(), len(text.pieces))
	}
}

// A node that runs may move the lines of the tail into a frame, and begin another tail, at any moment.
func TestATraceThatGrowsIsReadWithoutHoles(t *testing.T) {
	tail := func(before []byte, from, to int) []byte {
		return append(fmt.Appendf(nil, `{"follows":"trace.jsonl.zst","bytes":%d}`+"\n", len(before)), lines(from, to)...)
	}
	one := frames(t, lines(0, 50))
	two := append(one[:len(one):len(one)], frames(t, lines(50, 90))...)
	for _, before := range []struct {
		frames, tail []byte
		lines        int
	}{{nil, tail(nil, 0, 50), 50}, {one, tail(one, 50, 90), 90}} {
		path := file(t, "trace.jsonl.zst", before.frames)
		goOn := func() { // in the same files, as a node does
			for name, data := range map[string][]byte{path: two, path + TailName: tail(two, 90, 200)} {
				if err := os.WriteFile(name, data, 0o644); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := os.WriteFile(path+TailName, before.tail, 0o644); err != nil {
			t.Fatal(err)
		}
		text, err := OpenText(path, os.Open)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = text.Close() }() // only read
		if text.Size() != int64(len(lines(0, before.lines))) {
			t.Errorf("%d bytes of text, want %d lines", text.Size(), before.lines)
		}
		later, err := OpenText(path, func(name string) (*os.File, error) {
			if name != path { // FILE is open
				goOn()
			}
			return os.Open(name)
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = later.Close() }() // only read
		if got, err := io.ReadAll(io.NewSectionReader(later, 0, later.Size())); err != nil || !bytes.Equal(got, lines(0, 200)) {
			t.Errorf("it grew as it was opened: read %d bytes, want 200 lines: %v", len(got), err)
		}
		if got, err := io.ReadAll(io.NewSectionReader(text, 0, text.Size())); err != nil || !bytes.HasPrefix(lines(0, 200), got) {
			t.Errorf("it grew after it was opened: read %q: %v", got, err)
		}
	}
}

// A running node appends the lines of the tail to FILE, and then empties the tail, or removes it at its end.
func TestLinesThatLeaveTheTailDuringTheOpeningAreRead(t *testing.T) {
	for name, empty := range map[string]func(tail string) error{
		"emptied": func(tail string) error { return os.WriteFile(tail, nil, 0o600) },
		"removed": func(string) error { return nil },
	} {
		path := file(t, "trace.jsonl.zst", frames(t, lines(0, 50)))
		text, err := OpenText(path, func(name string) (*os.File, error) {
			if name == path+TailName {
				err := errors.Join(os.WriteFile(path, frames(t, lines(0, 50), lines(50, 60)), 0o600), empty(name))
				if err != nil {
					return nil, err
				}
			}
			return os.Open(name)
		})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, err := io.ReadAll(io.NewSectionReader(text, 0, text.Size()))
		if err != nil || !bytes.Equal(got, lines(0, 60)) {
			t.Errorf("%s: read %d lines (%v), want 60", name, bytes.Count(got, []byte("\n")), err)
		}
		_ = text.Close() // it returns nil
	}
}

func TestReadingEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	r, err := Open(ctx, file(t, "trace", bombs(t)["frames"]))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }() // only read
	if _, err := r.Read(make([]byte, 10)); err != nil {
		t.Fatal(err)
	}
	cancel()
	if _, err := io.Copy(io.Discard, r); !errors.Is(err, context.Canceled) {
		t.Errorf("it ends with %v", err)
	}
}

// FuzzAnyFiles reads any two files as a trace and its tail: in little memory, and alike from the beginning and
// from anywhere.
func FuzzAnyFiles(f *testing.F) {
	const tail = `{"follows":"trace.jsonl.zst","bytes":0}` + "\n" + `{"seq":1}` + "\n"
	zipped, _ := flushed(f, true, lines(0, 3))
	stream, _ := flushed(f, false, lines(0, 3), lines(3, 9))
	for _, seed := range [][]byte{nil, lines(0, 3), zipped, stream, frames(f, lines(0, 3), lines(3, 9)), stream[:20], []byte("\x5a\x2a\x4d\x18\xff\xff\xff\xff")} {
		f.Add(seed, "")
		f.Add(seed, tail)
	}
	f.Fuzz(func(t *testing.T, data []byte, tail string) {
		path := file(t, "trace", data)
		if tail != "" {
			if err := os.WriteFile(path+TailName, []byte(tail), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		r, err := Open(t.Context(), path)
		if err != nil {
			return
		}
		defer func() { _ = r.Close() }() // only read
		const most = 1 << 20
		got, failed := io.ReadAll(io.LimitReader(r, most))
		text, err := OpenText(path, os.Open)
		if err != nil {
			return
		}
		defer func() { _ = text.Close() }() // only read
		again, err := io.ReadAll(io.NewSectionReader(text, 0, min(text.Size(), most)))
		if failed == nil && (err != nil || !bytes.HasPrefix(got, again)) {
			t.Errorf("%q from the beginning, %q from anywhere: %v", got, again, err)
		}
	})
}

// A temporary copy would cost the whole trace in each round of a live check, and would hide a tail that has changed.
func TestAShortFrameNeedsNoTemporaryCopy(t *testing.T) {
	path := file(t, "trace.jsonl.zst", frames(t, lines(0, 50), lines(50, 52), lines(52, 99)))
	t.Setenv("TMPDIR", filepath.Join(path, "missing"))
	text, err := OpenText(path, os.Open)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = text.Close() }() // it returns nil
	if got, err := io.ReadAll(io.NewSectionReader(text, 0, text.Size())); err != nil || !bytes.Equal(got, lines(0, 99)) {
		t.Errorf("read %d lines (%v), want 99", bytes.Count(got, []byte("\n")), err)
	}
}
