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

func TestTheTailOfALongCrashReportHasTheReasonBeforeIt(t *testing.T) {
	const reason = "fsync(): Input/output error\n"
	redis := "\n=== REDIS BUG REPORT START ===\ncrashed by signal: 6\nat 0x7f\n" + strings.Repeat("errors:0\n", 400) +
		"=== REDIS BUG REPORT END ===\nIs it an error of the memory?\n"
	frames := strings.Repeat("    @     0x7f10 main\n", tailLines)
	google := "*** Check failure stack trace: ***\n" + frames + "*** Aborted at 17 (unix time) ***\nPC: 0x0\n" + frames
	working := strings.Repeat("serving\n", tailLines)
	for name, c := range map[string]struct {
		log       string
		hasReason bool
	}{
		"Redis":                         {working + reason + redis, true},
		"a failed check":                {working + reason + google, true},
		"an error that it has survived": {reason + working + redis, false},
		"a crash of an earlier child":   {reason + redis + working, false},
		"a crash after that of a child": {redis + working + reason + redis, true},
	} {
		lines := strings.Join(lastLines(strings.Split(strings.TrimSpace(c.log), "\n")), "\n")
		if strings.Contains(lines, reason) != c.hasReason || strings.Contains(lines, "memory") {
			t.Errorf("%s:\n%s", name, lines)
		}
	}
}

func TestTheTailOfPythonEndsWithTheExceptionThatEndedIt(t *testing.T) {
	const (
		traceback = "Traceback (most recent call last):\n  File \"raft.py\", line 7, in send\n"
		first     = "ValueError: no JSON"
		later     = "KeyError: 3"
		cleanup   = "\nException ignored in: <coroutine object serve>\n" + traceback + "RuntimeError: Event loop is closed" +
			"\nTask was destroyed but it is pending!\ntask: <Task pending>"
	)
	for log, want := range map[string]string{
		traceback + first + strings.Repeat(cleanup, 5):         first,
		traceback + first + cleanup + "\n" + traceback + later: later,
		"serving" + cleanup: "task: <Task pending>",
	} {
		if lines := lastLines(strings.Split(log, "\n")); lines[len(lines)-1] != want {
			t.Errorf("the tail %q does not end with %q", lines, want)
		}
	}
}
