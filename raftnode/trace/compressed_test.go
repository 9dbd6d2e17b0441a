package trace

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

// disk is the content of the two files of a compressed trace.
type disk struct{ frames, tail []byte }

// in writes the files into a new directory, as a killed process leaves them.
func (d disk) in(t testing.TB) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "trace.jsonl.zst")
	for name, data := range map[string][]byte{path: d.frames, path + ".tail": d.tail} {
		if err := os.WriteFile(name, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

func diskOf(t testing.TB, path string) (d disk) {
	t.Helper()
	var err error
	if d.frames, err = os.ReadFile(path); err != nil {
		t.Fatal(err)
	}
	if d.tail, err = os.ReadFile(path + ".tail"); err != nil {
		t.Fatal(err)
	}
	return d
}

// linesOf reads the complete lines of a trace in two ways, which must agree.
func linesOf(t testing.TB, path string) string {
	t.Helper()
	file, err := tracefile.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }() // only read
	all, err := io.ReadAll(file)
	if err != nil {
		t.Fatal(err)
	}
	text, err := tracefile.OpenText(path, os.Open)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = text.Close() }() // only read
	again, err := io.ReadAll(io.NewSectionReader(text, 0, text.Size()))
	if err != nil || !bytes.Equal(again, all) {
		t.Fatalf("from its beginning the trace has %d bytes, from anywhere %d: %v", len(all), len(again), err)
	}
	return string(all[:bytes.LastIndexByte(all, '\n')+1])
}

func openAt(t testing.TB, path string, incarnation uint64, tailLimit int64) *Writer {
	t.Helper()
	w, _, err := Open(path, 1, incarnation, names)
	if err != nil {
		t.Fatal(err)
	}
	w.now = func() time.Time { return time.Unix(0, 5) }
	if c, ok := w.out.(*compressed); ok {
		c.tailLimit = tailLimit
	}
	return w
}

func write(t testing.TB, w *Writer, events ...Event) {
	t.Helper()
	if err := w.Write(events); err != nil {
		t.Fatal(err)
	}
}

// A process can be killed after any byte that it writes. Every event whose line was complete is
// then read once, and the next incarnation continues after it.
func TestAKilledProcessLosesNoEventOfACompressedTrace(t *testing.T) {
	path := filepath.Join(t.TempDir(), "trace.jsonl.zst")
	w := openAt(t, path, 1, 700)
	rng := rand.New(rand.NewPCG(1, 2))
	before, written, packed := disk{}, "", 0
	for range 12 {
		var batch []Event
		for range 1 + rng.IntN(5) {
			batch = append(batch, all[rng.IntN(len(all))])
		}
		write(t, w, batch...)
		after := diskOf(t, path)
		if len(after.tail) > 0 {
			for _, end := range cuts(len(before.tail), len(after.tail)) {
				killed(t, disk{after.frames, after.tail[:end]}, written)
			}
			written = linesOf(t, path)
			before = after
			continue
		}
		// The lines became a frame; before that they were in the tail.
		packed++
		all := linesOf(t, path)
		full := bytes.Clone(before.tail)
		if len(full) == 0 {
			full = fmt.Appendf(full, `{"follows":"trace.jsonl.zst","bytes":%d}`+"\n", len(before.frames))
		}
		full = append(full, all[len(written):]...)
		for _, end := range cuts(len(before.frames), len(after.frames)) {
			killed(t, disk{after.frames[:end], full}, all)
		}
		killed(t, after, all)
		before, written = after, all
	}
	if packed < 2 || strings.Count(written, "\n") < 20 {
		t.Errorf("%d frames with %d lines: too few to prove anything", packed, strings.Count(written, "\n"))
	}
}

// cuts returns some of the positions at which a write may have been interrupted: those near its
// ends, and a few in between.
func cuts(from, to int) (places []int) {
	for at := from; at <= to; at++ {
		if at < from+5 || at > to-6 || (at-from)%23 == 0 {
			places = append(places, at)
		}
	}
	return places
}

// killed checks the lines of a killed process, again after the next process has written an event.
// All complete lines of the tail count.
func killed(t *testing.T, d disk, written string) {
	t.Helper()
	path := d.in(t)
	got := linesOf(t, path)
	if !strings.HasPrefix(got, written) || strings.Count(got, "\n") != strings.Count(got, `"seq":`) {
		t.Fatalf("%d bytes of frames, %d of the tail: read\n%swant\n%s", len(d.frames), len(d.tail), got, written)
	}
	w := openAt(t, path, 2, 700)
	write(t, w, Event{Kind: Term, T: 77})
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	const next = `{"seq":1,"time":5,"inc":2,"node":"n1","ev":"term","t":77}` + "\n"
	if then := linesOf(t, path); then != got+next {
		t.Fatalf("%d bytes of frames, %d of the tail: the next process has made\n%sof\n%s", len(d.frames), len(d.tail), then, got)
	}
}

func TestAClosedTraceIsOneFileWithTheLinesOfAPlainOne(t *testing.T) {
	dir := t.TempDir()
	var texts []string
	for _, name := range []string{"trace.jsonl", "trace.jsonl.zst"} {
		path := filepath.Join(dir, name)
		for incarnation := range uint64(3) {
			w := openAt(t, path, incarnation+1, frameText)
			for range 400 {
				write(t, w, all...)
			}
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
		}
		texts = append(texts, linesOf(t, path))
	}
	if texts[0] != texts[1] || strings.Count(texts[1], "\n") != 3*400*len(all) {
		t.Errorf("%d bytes of lines in the compressed trace, %d in the plain one", len(texts[1]), len(texts[0]))
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 2 {
		t.Errorf("left are %v, %v", files, err)
	}
}

func TestAfterAFailedWriteACompressedTraceStaysAsItIs(t *testing.T) {
	path := filepath.Join(t.TempDir(), "trace.jsonl.zst")
	w := openAt(t, path, 1, 700)
	write(t, w, all[:3]...)
	before := linesOf(t, path)
	if err := w.out.(*compressed).frames.Close(); err != nil { // so that no frame can be written
		t.Fatal(err)
	}
	if err := w.Write(all); err == nil {
		t.Fatal("a frame was written to a closed file")
	}
	if err := w.Close(); err == nil {
		t.Error("closing a closed file is no error")
	}
	if got := linesOf(t, path); !strings.HasPrefix(got, before) || strings.Count(got, "\n") != 3+len(all) {
		t.Errorf("left is\n%s", got)
	}
}

// A power failure can remove un-synced data, partially or completely, or leave zeros in its place.
func TestADamagedEndOfACompressedTraceIsCutOff(t *testing.T) {
	path := filepath.Join(t.TempDir(), "trace.jsonl.zst")
	w := openAt(t, path, 1, 700)
	for len(diskOf(t, path).frames) == 0 {
		write(t, w, all[:3]...)
	}
	first := diskOf(t, path).frames
	for len(diskOf(t, path).frames) == len(first) || len(diskOf(t, path).tail) == 0 {
		write(t, w, all[:3]...)
	}
	whole := diskOf(t, path)
	zeros := bytes.Repeat([]byte{0}, 100)
	for name, c := range map[string]struct {
		left disk
		kept []byte // frames
	}{
		"frames are missing before the tail":        {disk{first, whole.tail}, first},
		"all frames are missing":                    {disk{nil, whole.tail}, nil},
		"the end of a frame, and the tail":          {disk{whole.frames[:len(first)+9], nil}, first},
		"the end of a frame":                        {disk{whole.frames[:len(first)+9], whole.tail}, first},
		"zeros in place of a frame":                 {disk{slices.Concat(first, zeros), nil}, first},
		"zeros at the end of a frame":               {disk{slices.Concat(whole.frames[:len(first)-20], zeros[:20]), nil}, nil},
		"zeros in place of every frame":             {disk{zeros, whole.tail}, nil},
		"zeros at the beginning of the tail":        {disk{first, slices.Concat(zeros, []byte("}\n"))}, first},
		"another line at the beginning of the tail": {disk{first, []byte(`{"seq":1}` + "\n")}, first},
		"a long line at the beginning of the tail":  {disk{first, slices.Concat(bytes.Repeat(zeros, 50), []byte("\n"))}, first},
		"a header with an impossible length":        {disk{first, []byte(`{"follows":"trace.jsonl.zst","bytes":-1}` + "\n")}, first},
	} {
		t.Run(name, func(t *testing.T) {
			want := ""
			if len(c.kept) > 0 {
				want = linesOf(t, disk{frames: c.kept}.in(t))
			}
			path := c.left.in(t)
			w, cut, err := Open(path, 1, 2, names)
			if err != nil {
				t.Fatal(err)
			}
			if damaged := len(c.left.frames) + len(c.left.tail) - len(c.kept); cut != int64(damaged) {
				t.Errorf("%d bytes were cut off, want %d", cut, damaged)
			}
			write(t, w, Event{Kind: Term, T: 77})
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}
			got := linesOf(t, path)
			if next, found := strings.CutPrefix(got, want); !found || strings.Count(next, "\n") != 1 || !strings.Contains(next, `"t":77`) {
				t.Errorf("the trace is\n%swant the new event after\n%s", got, want)
			}
		})
	}
}

func TestAFileThatIsNoCompressedTraceIsNotTruncated(t *testing.T) {
	path := disk{frames: []byte("notes of somebody\n")}.in(t)
	if _, _, err := Open(path, 1, 1, names); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("got error %v", err)
	}
	if got := string(diskOf(t, path).frames); got != "notes of somebody\n" {
		t.Errorf("the file holds %q", got)
	}
}

func TestAReaderRejectsATailWithoutItsHeader(t *testing.T) {
	for _, tail := range []string{"{}\n", `{"seq":1}` + "\n", `{"follows":"trace.jsonl.zst","bytes":9}` + "\n", `{"follows":"trace.jsonl.zst","bytes":-1}` + "\n", strings.Repeat("x", 5000) + "\n"} {
		path := disk{nil, []byte(tail)}.in(t)
		if _, err := tracefile.Open(t.Context(), path); err == nil || !strings.Contains(err.Error(), path+".tail") {
			t.Errorf("%.50q: got error %v", tail, err)
		}
	}
}
