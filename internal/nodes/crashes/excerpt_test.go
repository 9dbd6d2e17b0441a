package crashes

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// recording is the output of a program in testdata/programs. Its name begins with "bug", "stop" or "unclear".
type recording struct {
	name, signal string
	lines        []string
}

func readRecordings(t testing.TB) (all []recording) {
	paths, _ := filepath.Glob("testdata/real/*.txt")
	heading := regexp.MustCompile(`^-- (\S+) ?(\w*) --$`)
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(strings.TrimSuffix(string(data), "\n"), "\n") {
			if parts := heading.FindStringSubmatch(line); parts != nil {
				all = append(all, recording{name: parts[1] + " in " + filepath.Base(path), signal: parts[2]})
			} else {
				all[len(all)-1].lines = append(all[len(all)-1].lines, line)
			}
		}
	}
	if len(paths) < 5 {
		t.Fatalf("there are outputs of only %d languages", len(paths))
	}
	return all
}

// classOf says what a cause counts as while a disk fails.
func classOf(c Cause) string {
	switch {
	case c.isDeliberate():
		return "stop"
	case c.IsCertain:
		return "bug"
	}
	return "unclear"
}

func numbered(format string, count int) (lines []string) {
	for i := range count {
		lines = append(lines, fmt.Sprintf(format, i))
	}
	return lines
}

// withLongerStacks repeats the first frame of each stack.
func withLongerStacks(lines []string, frames int) (longer []string) {
	isInStack := false
	for _, line := range lines {
		isOfStack := line != "" && isFrame(line) && !strings.HasPrefix(line, "#")
		if isOfStack && !isInStack {
			longer = append(longer, slices.Repeat([]string{line}, frames)...)
		}
		longer = append(longer, line)
		isInStack = isOfStack || isInStack && isIndented(line)
	}
	return longer
}

func TestTheOutputsOfRealProgramsHaveTheirCausesAtAnyLength(t *testing.T) {
	serving := numbered("INFO served request %d", 40)
	for _, r := range readRecordings(t) {
		forms := map[string][]string{"as it is": r.lines}
		if strings.Contains(r.name, "/1 ") {
			forms["after a log, with 300 frames"] = slices.Concat(serving, withLongerStacks(r.lines, 300))
		} else {
			forms["with CRLF"] = strings.Split(strings.Join(r.lines, "\r\n"), "\n")
		}
		for form, lines := range forms {
			whole := Read(lines, r.signal)
			if !strings.HasPrefix(r.name, classOf(whole)) {
				t.Errorf("%s, %s: %v", r.name, form, whole)
				break
			}
			excerpt := Excerpt(lines)
			if got := Read(excerpt, r.signal); got != whole {
				t.Errorf("%s, %s: the excerpt has %v instead of %v:\n%s", r.name, form, got, whole, strings.Join(excerpt, "\n"))
				break
			}
		}
	}
}

func TestAnExcerptHasTheCauseOfAnyMixtureOfOutputs(t *testing.T) {
	all := readRecordings(t)
	random := rand.New(rand.NewPCG(1, 0))
	for range 300 {
		var lines, names []string
		for range 1 + random.IntN(3) {
			r := all[random.IntN(len(all))]
			routine := random.IntN(3) * random.IntN(20)
			lines = slices.Concat(lines, r.lines, numbered("INFO served request %d", routine))
			names = append(names, fmt.Sprintf("%s and %d lines", r.name, routine))
		}
		got := Read(Excerpt(lines), "")
		if whole := Read(lines, ""); got != whole {
			t.Errorf("%q: the excerpt has %v instead of %v", names, got, whole)
		}
	}
}

func TestNoLaterOutputMakesABugADeliberateStop(t *testing.T) {
	closing := numbered("INFO closed service %d", 2*recentReports)
	all := readRecordings(t)
	for _, s := range readSamples(t) {
		if s.want.Is(ProgramError, FailedAssertion, OtherCrash, WrongState) && s.signal == "" {
			all = append(all, recording{name: fmt.Sprintf("bug %q", s.lines), lines: s.lines})
		}
	}
	for _, r := range all {
		got := Read(Excerpt(slices.Concat(r.lines, closing)), r.signal)
		if strings.HasPrefix(r.name, "bug") && got.isDeliberate() || strings.HasPrefix(r.name, "stop") && classOf(got) == "bug" {
			t.Errorf("%s: %v", r.name, got)
		}
	}
}

func TestOutputThatWasNotReadIsNeverADeliberateStop(t *testing.T) {
	const stop = "panic: cannot write the log"
	routine := numbered("INFO served request %d", 30)
	filler := strings.Repeat("entry ", 10_000)
	for name, c := range map[string]struct {
		lines []string
		want  string
	}{
		"a whole output without an error": {routine, "stop"},
		"a cut output without an error":   {slices.Concat([]string{CutMark}, routine), "unclear"},
		"a log with a gap":                {slices.Concat([]string{"[capsize cut 9 bytes here]"}, routine), "unclear"},
		"a cut output with its reason":    {slices.Concat([]string{CutMark}, routine, []string{stop}), "stop"},
		"only frames":                     {numbered("\tat Log.append(Log.java:%d)", 15), "unclear"},
		"frames in an unknown form":       {slices.Concat([]string{"fatal: a second vote"}, numbered("frame %d", 50)), "unclear"},
		"an old error of a connection":    {slices.Concat([]string{"error: connection refused"}, routine), "stop"},
		"a claim within a long line":      {[]string{stop + filler[:3000] + "is beyond the end " + filler[:3000]}, "unclear"},
		"an error within a long line":     {[]string{"panic: " + filler[:3000] + "EIO " + filler[:3000]}, "stop"},
		"a line that is too long":         {[]string{stop + " " + filler}, "unclear"},
		"a routine line that is too long": {[]string{"INFO " + filler, stop}, "stop"},
		"a nil pointer in such a line":    {[]string{"panic: nil pointer " + filler}, "bug"},
		"a message with too many lines":   {slices.Concat([]string{stop}, numbered("  entry %d", 2100)), "unclear"},
	} {
		excerpt := Excerpt(c.lines)
		if got := Read(excerpt, ""); classOf(got) != c.want {
			t.Errorf("%s: %v, want %s", name, got, c.want)
		}
		if bytes := len(strings.Join(excerpt, "\n")); bytes > largestSize.bytes+largestSize.lineBytes {
			t.Errorf("%s: the excerpt has %d bytes", name, bytes)
		}
	}
}

func TestTheExcerptOfALongDumpHasTheReasonBeforeIt(t *testing.T) {
	const reason = "fsync(): Input/output error\n"
	redis := "\n=== REDIS BUG REPORT START ===\ncrashed by signal: 6\nat 0x7f\n" + strings.Repeat("errors:0\n", 400) +
		"=== REDIS BUG REPORT END ===\nIs it an error of the memory?\n"
	frames := strings.Repeat("    @     0x7f10 main\n", lastLines)
	google := "*** Check failure stack trace: ***\n" + frames + "*** Aborted at 17 (unix time) ***\nPC: 0x0\n" + frames
	working := strings.Repeat("serving\n", lastLines)
	for name, c := range map[string]struct {
		log       string
		hasReason bool
	}{
		"Redis":                         {working + reason + redis, true},
		"a failed check":                {working + reason + google, true},
		"a crash of an earlier child":   {reason + redis + working, false},
		"a crash after that of a child": {redis + working + reason + redis, true},
	} {
		excerpt := Excerpt(strings.Split(strings.TrimSpace(c.log), "\n"))
		got, _ := Reason(excerpt)
		if Read(excerpt, "").Is(InjectedError) != c.hasReason || strings.Contains(got, "memory") {
			t.Errorf("%s: the reason is %q", name, got)
		}
	}
}

func TestTheExcerptOfPythonEndsWithTheExceptionThatEndedIt(t *testing.T) {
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
		if lines := Excerpt(strings.Split(log, "\n")); lines[len(lines)-1] != want {
			t.Errorf("the excerpt %q does not end with %q", lines, want)
		}
	}
}

// BenchmarkExcerpt measures the delay with which an agent reports an exit after the longest output that it reads.
func BenchmarkExcerpt(b *testing.B) {
	lines := slices.Repeat([]string{
		`2027-01-03T10:00:00.000Z [INFO]  raft: pipelining replication: peer="{Voter n2 10.0.0.2:7000}" index=12345`,
		`2027-01-03T10:00:00.000Z [ERROR] raft: failed to heartbeat: error="dial tcp 10.0.0.2:7000: connection refused"`,
	}, MaxOutputBytes/220)
	lines = append(lines, numbered("INFO closed service %d", recentReports)...)
	for b.Loop() {
		Excerpt(lines)
	}
}

func TestATailSaysWhenItHasDroppedLines(t *testing.T) {
	var tail Tail
	line := "INFO " + strings.Repeat("x", MaxOutputBytes/100)
	for count := 1; count <= 110; count++ {
		tail.Add(line)
		if isCut := tail.Lines()[0] == CutMark; isCut != (count >= 100) {
			t.Fatalf("after %d lines, cut is %t", count, isCut)
		}
	}
}
