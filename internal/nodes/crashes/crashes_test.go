package crashes

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// sample is an entry of testdata/outputs.txt.
type sample struct {
	want   Cause
	signal string
	lines  []string
}

func readSamples(t testing.TB) (all []sample) {
	data, err := os.ReadFile("testdata/outputs.txt")
	if err != nil {
		t.Fatal(err)
	}
	heading := regexp.MustCompile(`^-- ([a-z-]+)(\??) ?(\w*) --$`)
	for line := range strings.SplitSeq(string(data), "\n") {
		if parts := heading.FindStringSubmatch(line); parts != nil {
			all = append(all, sample{want: Cause{Kind(parts[1]), parts[2] == ""}, signal: parts[3]})
		} else if len(all) > 0 {
			all[len(all)-1].lines = append(all[len(all)-1].lines, line)
		}
	}
	if len(all) == 0 {
		t.Fatal("the table is empty")
	}
	return all
}

func TestEachOutputHasItsCause(t *testing.T) {
	for _, s := range readSamples(t) {
		if got := Read(s.lines, s.signal); got != s.want {
			t.Errorf("%q: %v, want %v", s.lines, got, s.want)
		}
	}
}

func TestNoWordsMakeAnAssertionAboutTheStateADeliberateStop(t *testing.T) {
	forms := []string{
		"panic: assertion failed: %", "a: log.c:3: put: Assertion `%' failed.", "AssertionError: %", "invariant violated: %",
		"thread 'a' panicked at src/a.rs:7:9:\nassertion failed: %", "F0103 10:00:00 7 a.cc:3] Check failed: %",
		`Exception in thread "main" java.lang.AssertionError: %`, `{"level":"fatal","msg":"assertion failed: %"}`,
	}
	for _, s := range readSamples(t) {
		if !s.want.isDeliberate() {
			continue
		}
		words := strings.TrimSpace(strings.Join(s.lines, " "))
		for _, form := range forms {
			failed := func(statement string) []string { return strings.Split(strings.Replace(form, "%", statement, 1), "\n") }
			alone := failed("applied <= commit")
			for _, lines := range [][]string{
				failed("applied <= commit: " + words), slices.Concat(s.lines, alone), slices.Concat(alone, s.lines),
			} {
				if got := Read(lines, s.signal); got.isDeliberate() {
					t.Errorf("%q: %v", lines, got)
				}
			}
		}
	}
}

func TestOnlyTheErrorOfAConnectionIsCertainlyALostConnection(t *testing.T) {
	const rust = "thread 'conn' panicked at src/net.rs:8:5:\n"
	for output, want := range map[string][2]bool{
		rust + "called unwrap on Os { code: 104, kind: ConnectionReset }":                   {true, true},
		`Exception in thread "main" java.net.SocketException: Broken pipe`:                  {true, true},
		rust + "called unwrap on Error { kind: UnexpectedEof }":                             {true, false},
		rust + "BrokenPipe\n" + rust + "a lost vote":                                        {true, false},
		rust + "BrokenPipe\n" + rust + "BrokenPipe":                                         {true, true},
		rust + "a lost vote\nWARN connection reset by peer":                                 {true, false},
		rust + "assertion failed: election_timeout > 0":                                     {},
		rust + "called `Option::unwrap()` on a `None` value\nWARN connection reset by peer": {},
		"panic: connection reset by peer":                                                   {},
	} {
		if mayBe, isCertain := LostConnection(strings.Split(output, "\n")); [2]bool{mayBe, isCertain} != want {
			t.Errorf("%q: %t and %t, want %v", output, mayBe, isCertain, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, s := range readSamples(f) {
		f.Add(strings.Join(s.lines, "\n"), s.signal)
	}
	f.Fuzz(func(t *testing.T, text, signal string) {
		lines := strings.Split(text, "\n")
		if Read(lines, signal).Kind == "" {
			t.Error("the cause has no kind")
		}
		if mayBe, isCertain := LostConnection(lines); isCertain && !mayBe {
			t.Error("a lost connection is certain, but not possible")
		}
		if len(Excerpt(lines)) == 0 {
			t.Error("the excerpt is empty")
		}
		if len(FromReason(lines)) == 0 || GoCrashStart(lines) >= len(lines) || DumpStart(lines) >= len(lines) {
			t.Error("the reason lies outside of the output")
		}
		if cause := Read(append(lines, "", "panic: assertion failed: applied <= commit"), signal); cause.isDeliberate() {
			t.Errorf("the output excuses a failed assertion as %v", cause)
		}
	})
}

func TestTheReasonOfAnExitIsNotTheConsequenceOfAnEarlierError(t *testing.T) {
	const (
		cause    = `{"@level":"error","error":"cannot join: the seed is not a leader"}`
		canceled = `{"@level":"error","error":"context canceled"}`
		other    = `{"@level":"error","error":"cannot open the log"}`
		closed   = `{"@level":"info","@message":"closed store"}`
	)
	for want, lines := range map[string][]string{
		cause:    {cause, canceled, closed},
		other:    {cause, other, closed},
		canceled: {closed, canceled},
	} {
		if got, _ := Reason(lines); got != want {
			t.Errorf("the reason in %q is %s, want %s", lines, got, want)
		}
	}
}

func TestAnErrorOfTheOperatingSystemIsTheReasonOfAnExitUnlessItWasSurvived(t *testing.T) {
	const (
		unreachable = "node 4 cannot be reached: the peer closed the connection"
		noFiles     = "write to disk: open log/2.wal: too many open files"
		retried     = "accept: too many open files; retrying in 5ms"
		invalid     = "invalid configuration"
	)
	for want, lines := range map[string][]string{
		noFiles:     {unreachable, noFiles},
		unreachable: {unreachable, retried},
		invalid:     {noFiles, invalid},
	} {
		if got, _ := Reason(lines); got != want {
			t.Errorf("the reason in %q is %s, want %s", lines, got, want)
		}
	}
}
