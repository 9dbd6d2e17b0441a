package logfile

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var rules = []Rule{
	{Pattern: `^panic: `, Words: []string{"panic"}, Except: "harmless"}, {Pattern: `^leader of term \d+$`},
}

// run writes the output of one run, in pieces of random sizes, to a log that has this size already. It returns what was
// appended.
func run(t testing.TB, size int64, output string) (string, Cut) {
	t.Helper()
	file, err := os.OpenFile(filepath.Join(t.TempDir(), "log"), os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err == nil {
		defer func() { _ = file.Close() }()
		err = file.Truncate(size)
	}
	if err != nil {
		t.Fatal(err)
	}
	w, err := New(file, size, rules)
	if err != nil {
		t.Fatal(err)
	}
	for random, rest := rand.New(rand.NewPCG(1, 2)), []byte(output); len(rest) > 0; {
		n, _ := w.Write(rest[:min(len(rest), 1+random.IntN(10_000))])
		rest = rest[n:]
	}
	cut := w.Finish()
	added := make([]byte, w.size-size)
	if _, err := file.ReadAt(added, size); err != nil {
		t.Fatal(err)
	}
	return string(added), cut
}

func filler(size int) string { return strings.Repeat(strings.Repeat("x", 99)+"\n", size/100) }

var mark = regexp.MustCompile(`\[capsize cut (\d+) bytes here.*\]\n`)

func TestAShortLogIsUnchanged(t *testing.T) {
	output := "first\r\n" + strings.Repeat("y", 3*maxLine) + "\n\xff\x00no line feed"
	if log, cut := run(t, 0, output); log != output || cut != (Cut{}) {
		t.Errorf("%.100q, %+v", log, cut)
	}
}

func TestALongLogKeepsItsHeadItsTailAndTheSelectedLines(t *testing.T) {
	output := "head\n" + filler(3<<20) + "before\npanic: boom\ngoroutine 1\n" + filler(1<<20) + "panic: harmless\n" +
		filler(1<<20) + "leader of term 7\r\n" + filler(3<<20) + "tail\n"
	log, cut := run(t, HeadSize-20_000, output)
	for _, want := range []string{"before\npanic: boom\ngoroutine 1\n", "\nleader of term 7\r\n", filler(longTail-200) + "tail\n"} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %.40q", want)
		}
	}
	if !strings.HasPrefix(log, output[:20_000]) || strings.Contains(log, "harmless") || len(log) > 2*longTail {
		t.Errorf("the log has %d bytes, a wrong head, or a line that no rule selects", len(log))
	}
	marked := 0
	for _, m := range mark.FindAllStringSubmatch(log, -1) {
		n, _ := strconv.Atoi(m[1])
		marked += n
	}
	if kept := len(mark.ReplaceAllString(log, "")); kept+marked != len(output) || cut != (Cut{Bytes: int64(marked)}) {
		t.Errorf("%d bytes are kept and %d marked, of %d: %+v", kept, marked, len(output), cut)
	}
}

func TestAFloodOfSelectedLinesDoesNotDisplaceThoseOfAnotherRule(t *testing.T) {
	flood := strings.Repeat("panic: "+strings.Repeat("again ", 100)+"\n", 8000)
	log, cut := run(t, HeadSize, flood+"leader of term 9\n"+flood)
	if !strings.Contains(log, "\nleader of term 9\n") || !cut.Matches || !strings.Contains(log, "\n"+matchesCut+"\n") || len(log) > 3<<20 {
		t.Errorf("%d bytes, %+v", len(log), cut)
	}
}

func TestAFullLogStillGetsTheLastLinesBeforeAnExit(t *testing.T) {
	log, _ := run(t, MaxSize, filler(1<<20)+strings.Repeat("z", 5<<20)+"\nfatal: boom")
	if !strings.HasSuffix(log, "\nfatal: boom\n") || len(log) > shortTail+200 {
		t.Errorf("%d bytes, which end with %q", len(log), log[max(0, len(log)-30):])
	}
}

func FuzzSelectedLinesAreKept(f *testing.F) {
	f.Add([]byte("a\npanic: x"), uint8(3))
	f.Fuzz(func(t *testing.T, noise []byte, term uint8) {
		line := fmt.Sprintf("\nleader of term %d\n", term)
		noise = bytes.ReplaceAll(noise, []byte("leader"), nil)
		if log, _ := run(t, HeadSize, string(noise)+line+filler(3<<20)); !strings.Contains(log, line) {
			t.Errorf("the log lacks %q", line)
		}
	})
}

func TestALongLineIsKeptIfItsEndMatchesAndMarkedIfItIsCut(t *testing.T) {
	for size, isCut := range map[int]bool{maxLine / 2: false, 2 * maxLine: true} {
		line := "panic: " + strings.Repeat("x", size) + " the reason\n"
		log, _ := run(t, HeadSize, filler(1000)+line+filler(3<<20))
		if strings.Contains(log, line) == isCut || strings.Contains(log, matchesCut) != isCut {
			t.Errorf("a line of %d bytes: want cut and marked to be %t", size, isCut)
		}
	}
}
