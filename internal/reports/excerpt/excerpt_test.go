package excerpt

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
)

var (
	began = time.Date(2026, 12, 17, 18, 34, 52, 600_000_000, time.UTC)
	ended = began.Add(30 * time.Second)
)

func open(t testing.TB, text string) *File {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := Open(path, began, ended)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

func TestTheTimesOfUsualLogsAreUnderstood(t *testing.T) {
	for _, line := range []string{
		"2026-12-17T18:34:53.115Z INFO raft", "2026-12-17T20:34:53.115+02:00\tINFO\traft", "2026/12/17 18:34:53.115000 node 3 cannot be reached",
		"2026-12-17 18:34:53,115 [myid:1] - INFO", "[2026/12/17 19:34:53.115 +01:00] [INFO] [server.go:1]", "[1234] 2026/12/17 18:34:53.115 [INF] Server is ready",
		`time="2026-12-17T18:34:53.115Z" level=info msg=x`, `{"level":"info","ts":"2026-12-17T18:34:53.115Z","msg":"y"}`, `{"level":"info","ts":1797532493.115,"msg":"y"}`,
		`{"msg":"y","time":1797532493115}`, `{"seq":1,"time":1797532493115000000,"inc":1}`, "4711:M 17 Dec 2026 18:34:53.115 * Ready", "Dec 17 18:34:53.115 host db[1]: x",
		"I1217 18:34:53.115000 1 file.go:1] x", "I261217 18:34:53.115000 1 file.go:1 x", "18:34:53.115 [main] INFO x", "2026-12-17T18:34:53.115Z|00001|ovsdb|INFO|x",
		// Without a zone, by a clock of another one.
		"2026/12/17 20:34:53.115 two hours east", "2026-12-17 13:04:53.115 five and a half west", "Dec 18 03:34:53.115 nine east, the next day", "03:34:53.115 the same without a date",
	} {
		part := open(t, line+"\n").Around(0, time.Minute)
		if len(part.Lines) != 1 || part.Lines[0].At != 515*time.Millisecond {
			t.Errorf("%s\nis %+v", line, part.Lines)
		}
	}
}

func TestWhatIsNoTimeIsNotTakenForOne(t *testing.T) {
	for _, line := range []string{
		"", "panic: runtime error", "goroutine 1 [running]:", "2026-99-17T18:34:53Z", "99:99:99", `{"msg":"2026-12-17T18:34:53Z"}`, `{"ts":"soon"}`, `{"ts":`, "\x00\xff\x1b[31m",
		strings.Repeat("x", 100) + " since 2026-12-17T18:34:53Z",
	} {
		if f := open(t, line+"\n"); f.Timed() || len(f.Around(0, time.Hour).Lines) > 0 || f.Until(time.Hour, 1000) != nil {
			t.Errorf("%q tells a time", line)
		}
	}
}

// long is a log of so many lines, a millisecond apart, each third without a time.
func long(lines int) string {
	var b strings.Builder
	for i := range lines {
		if i%3 == 2 {
			fmt.Fprintf(&b, "\tgoes on: line %d\n", i+1)
			continue
		}
		fmt.Fprintf(&b, "%s line %d\n", began.Add(time.Duration(i)*time.Millisecond).Format("2006-01-02T15:04:05.000Z07:00"), i+1)
	}
	return b.String()
}

func TestAMomentIsFoundInAFileOfAnyLength(t *testing.T) {
	for _, lines := range []int{1, 2, 3, 10, 2_000, 60_000} {
		f := open(t, long(lines))
		for _, at := range []int{0, min(1, lines-1), lines / 2, lines - 3, lines - 1} {
			if at = max(0, at); at%3 == 2 {
				at--
			}
			part := f.Around(time.Duration(at)*time.Millisecond, time.Duration(at+5)*time.Millisecond)
			if len(part.Lines) == 0 || part.Lines[0].Number != at+1 || !strings.HasSuffix(part.Lines[0].Text, fmt.Sprintf("line %d", at+1)) {
				t.Fatalf("%d lines, at %d: %+v", lines, at, part.Lines)
			}
			if n := len(part.Lines); n > 7 || len(part.Earlier) != min(at, maxEarlier) {
				t.Errorf("%d lines, at %d: %d lines and %d before", lines, at, n, len(part.Earlier))
			}
			for i, line := range part.Earlier {
				if want := at + 1 - len(part.Earlier) + i; line.Number != want || !strings.HasSuffix(line.Text, fmt.Sprintf("line %d", want)) {
					t.Errorf("%d lines, at %d: before is %+v", lines, at, line)
				}
			}
			until := f.Until(time.Duration(at)*time.Millisecond, 500)
			if last := until[len(until)-1]; last.Number < at+1 || last.Number > at+2 {
				t.Errorf("%d lines, until %d: the last is %+v", lines, at, last)
			}
		}
	}
}

func TestALineWithoutATimeHasThatOfTheOneBefore(t *testing.T) {
	part := open(t, long(9)).Around(time.Millisecond, 3*time.Millisecond)
	if len(part.Lines) != 3 || part.Lines[1].Timed || part.Lines[1].At != time.Millisecond {
		t.Errorf("%+v", part.Lines)
	}
}

func TestALineIsToldWithoutItsTime(t *testing.T) {
	for text, want := range map[string]string{
		"2026/12/17 18:34:53.115488 node 3 cannot be reached": "node 3 cannot be reached",
		"[2026/12/17 18:34:53.115 +08:00] [INFO] ready":       "[INFO] ready",
		"[1234] 2026/12/17 18:34:53.115 [INF] ready":          "[1234] [INF] ready",
		"raft2026/12/17 18:34:53 INFO: ready":                 "raft INFO: ready",
		"time=2026-12-17T18:34:53.115Z level=INFO":            "level=INFO",
		"lease ends at 2026/12/17 18:34:53":                   "lease ends at 2026/12/17 18:34:53",
		"panic: boom":                                         "panic: boom",
		`{"level":"warn","ts":"2026-12-17T18:34:53.115Z","caller":"raft.go:1","msg":"lost leader","term":3}`: `warn lost leader caller="raft.go:1" term=3`,
		`{"level":"warn","ts":"2026`: `{"level":"warn","ts":"2026`,
		`{}`:                         "",
	} {
		if got := Untimed(text); got != want {
			t.Errorf("%s\nis told as %q, want %q", text, got, want)
		}
	}
}

func TestOfALongMomentTheEndIsSummarize(t *testing.T) {
	part := open(t, long(60_000)).Around(0, 50*time.Second)
	last := part.Lines[len(part.Lines)-1]
	if !part.Cut || last.Number != 50_001 || len(part.Earlier) > 0 {
		t.Errorf("cut: %t, the last of %d lines is %+v, %d before", part.Cut, len(part.Lines), last, len(part.Earlier))
	}
	if bytes := len(part.Lines) * len("\tgoes on: line 50000"); bytes > maxPart*2 || bytes < maxPart/4 {
		t.Errorf("%d lines", len(part.Lines))
	}
}

func TestAMomentIsFoundInACompressedFile(t *testing.T) {
	text := long(60_000)
	var frames []byte
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	for part := range slices.Chunk([]byte(text), 50_000) {
		frames = encoder.EncodeAll(part, frames)
	}
	for _, at := range []time.Duration{0, 30 * time.Second, time.Minute} {
		plain, packed := open(t, text).Around(at, at+20*time.Millisecond), open(t, string(frames)).Around(at, at+20*time.Millisecond)
		if diff := cmp.Diff(plain, packed); diff != "" || len(plain.Lines)+len(plain.Earlier) == 0 {
			t.Errorf("at %s: %d lines, %s", at, len(plain.Lines), diff)
		}
	}
}

func TestAVeryLongLineIsCut(t *testing.T) {
	stamp := began.Format("2006-01-02T15:04:05.000Z07:00")
	wide := open(t, stamp+strings.Repeat("y", 3<<20)+"\n"+stamp+" z").Around(0, time.Second)
	if n := len(wide.Lines); n == 0 || n > 2 || len(wide.Lines[0].Text) > maxText {
		t.Errorf("%d lines of a very long one", n)
	}
}

func TestWhatIsNoFileIsAnError(t *testing.T) {
	for _, path := range []string{t.TempDir(), filepath.Join(t.TempDir(), "none")} {
		if f, err := Open(path, began, ended); err == nil {
			t.Errorf("%s is opened: %v", path, f)
		}
	}
}

func FuzzAnyFileIsRead(f *testing.F) {
	for _, seed := range []string{"", "\n", "\n\n\n", "2026-12-17T18:34:53Z", `{"ts":99999999999999999999}`, `{"time":-1}`, "Feb 31 23:59:60", long(7)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		file := open(t, text)
		part := file.Around(0, time.Second)
		if len(part.Lines) > strings.Count(text, "\n")+1 {
			t.Errorf("%d lines", len(part.Lines))
		}
	})
}

func BenchmarkAMomentInALongLog(b *testing.B) {
	f := open(b, long(2_000_000))
	for b.Loop() {
		f.counted, f.lines = 0, 0
		if len(f.Around(1500*time.Second, 1501*time.Second).Lines) == 0 {
			b.Fatal("no lines")
		}
	}
}
