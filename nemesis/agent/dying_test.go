package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestTheTailOfALongPanicHasItsBeginning(t *testing.T) {
	const earlier = "panic: of an earlier start\n"
	for frames, want := range map[int]int{3: 5, tailLines + 2: tailLines + 3, 5000: crashLines + 1 + tailLines} {
		path := filepath.Join(t.TempDir(), "db.log")
		log := earlier + "listening\npanic: hole in the log\n" + strings.Repeat("\tmain.go:7 +0x1d\n", frames)
		if err := os.WriteFile(path, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		if lines := tail(path, int64(len(earlier))); len(lines) != want || !slices.Contains(lines[:2], "panic: hole in the log") {
			t.Errorf("%d frames: %d lines, want %d: %q", frames, len(lines), want, lines)
		}
	}
}
