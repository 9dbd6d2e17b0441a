package traceback

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// The files of testdata are the output of small programs, as Go 1.26, Python 3.11, Rust, OpenJDK 17 and GCC 12 print it.
var samples = map[string]struct{ message, frame, last string }{
	"go-nil":         {"panic: runtime error: invalid memory", "main.(*raftLog).term (example.com/store/main.go:8)", "main.go:12"},
	"go-log":         {"panic: tocommit(7) is out of range", "main.main (example.com/store/main.go:13)", "main.go:13"},
	"go-fatal":       {"fatal error: sync: unlock", "main.main (example.com/store/main.go:14)", "main.go:14"},
	"python-assert":  {"AssertionError: log has a gap at 5", "check (/src/store/store.py:8)", "AssertionError"},
	"python-lib":     {"json.decoder.JSONDecodeError: ", "main (/src/store/store.py:13)", "JSONDecodeError"},
	"python-chain":   {"RuntimeError: the log is damaged", "replay (/src/store/store.py:6)", "RuntimeError"},
	"python-group":   {"AssertionError: log has a gap at 5", "check (/src/store/store.py:8)", "+---"},
	"python-segv":    {"Fatal Python error: Segmentation fault", "main (/src/store/store.py:15)", "<module>"},
	"rust-assert":    {"assertion `left == right` failed", "store::commit (./store.rs:2)", "note: "},
	"rust-backtrace": {"range start index 5 out of range", "store::main (./store.rs:5)", "note: "},
	"rust-full":      {"index out of bounds", "store::entry (/src/store/store.rs:1)", "<unknown>"},
	"java-assert":    {`Exception in thread "main" java.lang.AssertionError`, "org.example.raft.Store.main (Store.java:6)", "Store.java:6"},
	"java-cause":     {"java.lang.IndexOutOfBoundsException: ", "org.example.raft.Store.entry (Store.java:4)", "1 more"},
	"cpp-assert":     {"asan: store.cc:9: ", "void raft::commit(int) (store.cc:9)", "failed."},
	"cpp-throw":      {"terminate called after throwing an instance of 'std::out_of_range' what(): vector", "", "what():"},
	"cpp-asan":       {"==31389==ERROR: AddressSanitizer: heap-buffer-overflow", "raft::append(char const*) (/src/store/store.cc:8)", "SUMMARY: "},
	"cpp-tsan":       {"WARNING: ThreadSanitizer: data race", "main (/src/store/store.cc:17)", "SUMMARY: "},
	"cpp-ubsan":      {"store.cc:16:37: runtime error: ", "main (/src/store/store.cc:16)", "_start"},
}

func TestAPanicThatWasPassedOnHasTheFrameOfTheFirstOne(t *testing.T) {
	lines := []string{
		"panic: the job failed", "", "goroutine 1 [running]:",
		"main.run.func1()", "\t/src/main.go:5 +0x1",
		"panic({0x1, 0x2})", "\t/go/src/runtime/panic.go:860 +0x1",
		"main.apply()", "\t/src/main.go:12 +0x1",
		"main.run()", "\t/src/main.go:7 +0x1",
	}
	if got := find(lines, 0, len(lines)).Frame.Function; got != "main.apply" {
		t.Errorf("the frame is that of %s", got)
	}
}

func sample(t testing.TB, name string) []string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimRight(string(data), "\n"), "\n")
}

func logOf(t *testing.T, parts ...[]string) Log {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(path, []byte(strings.Join(slices.Concat(parts...), "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return Log{Path: path, Hide: func(line string) string { return strings.ReplaceAll(line, "hunter2", "REDACTED") }}
}

// tailOf returns the lines that an agent reports of an exit.
func tailOf(lines []string) []string {
	if crash := slices.IndexFunc(lines, crashes.EndsProcess); crash >= 0 {
		return lines[crash:]
	}
	return lines[max(0, len(lines)-15):]
}

func texts(t Traceback) []string { return lists.Map(t.Lines, func(l Line) string { return l.Text }) }

func TestTheReasonAndTheOwnFrameAreFoundFromTheLastLinesOfAProcess(t *testing.T) {
	serving := slices.Repeat([]string{"serving"}, 20)
	for name, want := range samples {
		for form, write := range map[string]func(string) string{
			"plain":            func(line string) string { return line },
			"colours and CRLF": func(line string) string { return "\x1b[1;31m" + line + "\x1b[0m\r" },
		} {
			process := lists.Map(slices.Concat(sample(t, "python-lib"), serving, sample(t, name)), write)
			got := logOf(t, process[len(sample(t, "python-lib"))-3:], serving).OfExit(tailOf(process), nil)
			lines := texts(got)
			if !strings.HasPrefix(got.Message, want.message) || got.Frame.String() != want.frame ||
				!strings.Contains(lines[len(lines)-1], want.last) || len(lines) > 50 ||
				strings.ContainsAny(strings.Join(lines, ""), "\x1b\r\t") || slices.Contains(lines, "serving") ||
				slices.ContainsFunc(got.Lines, func(l Line) bool { return l.IsFrame }) != (want.frame != "") {
				t.Errorf("%s, %s: %q at %q:\n%s", name, form, got.Message, got.Frame, strings.Join(lines, "\n"))
			}
		}
	}
}

func TestAnErrorThatWasHandledEarlierIsNotTheCrash(t *testing.T) {
	fatal := slices.Concat(sample(t, "python-assert"), slices.Repeat([]string{"serving"}, 20), []string{"the disk is full"})
	if got := logOf(t, fatal).OfExit(tailOf(fatal), nil); got.Message != "" || !slices.Equal(texts(got), tailOf(fatal)) {
		t.Errorf("an exit without a crash: %+v", got)
	}
	twice := slices.Concat(sample(t, "python-lib"), sample(t, "python-assert")[:3], []string{"raft.Gap"})
	if got := logOf(t, twice).OfExit(tailOf(twice), nil); got.Message != "raft.Gap" || len(got.Lines) != 4 {
		t.Errorf("a crash after a handled error: %+v", got)
	}
}

func TestTwoCrashesThatEndAlikeAreToldApart(t *testing.T) {
	first := sample(t, "rust-full")
	second := slices.Clone(first)
	second[2] = "another reason"
	log := logOf(t, first, second)
	if got := log.OfExit(tailOf(second), [][]string{tailOf(first)}); got.Message != "another reason" {
		t.Errorf("the second: %q", got.Message)
	}
	if got := log.OfExit(tailOf(first), nil); !strings.HasPrefix(got.Message, "index out of bounds") {
		t.Errorf("the first: %q", got.Message)
	}
}

func TestSecretsAreMaskedAndAMissingLogLeavesTheLastLines(t *testing.T) {
	lines := sample(t, "python-chain")
	lines[2] += " # hunter2"
	lines[len(lines)-12] += " # hunter2"
	log := logOf(t, lines)
	tail := lists.Map(tailOf(lines), log.Hide)
	if got := texts(log.OfExit(tail, nil)); len(got) != len(lines) || strings.Contains(strings.Join(got, ""), "hunter2") {
		t.Errorf("with the log:\n%s", strings.Join(got, "\n"))
	}
	log.Path += ".missing"
	if got := texts(log.OfExit(tail, nil)); !slices.Equal(got, tail) {
		t.Errorf("without the log:\n%s", strings.Join(got, "\n"))
	}
}

func TestALineOfTheLogLeadsToItsWholeReport(t *testing.T) {
	race := sample(t, "cpp-tsan")
	if got := logOf(t, []string{"serving"}, race).OfLine(3, race[1:3]); got.Frame.String() != samples["cpp-tsan"].frame {
		t.Errorf("%+v", got)
	}
}

func TestTheOwnFrameIsNeitherALoggerNorADependency(t *testing.T) {
	lines := []string{
		"panic: gap", "", "goroutine 7 [running]:",
		"go.uber.org/zap.(*Logger).Panic(0x1)", "\tgo.uber.org/zap@v1.27.0/logger.go:285 +0x1",
		"example.com/raft.(*log).commitTo(0x1)", "\texample.com/raft@v1.0.0/log.go:9 +0x1",
		"store/server.run()", "\tstore/server/run.go:4 +0x1",
	}
	for end, want := range map[int]string{9: "store/server/run.go:4", 7: "example.com/raft@v1.0.0/log.go:9", 5: ""} {
		if got := find(lines[:end], 0, end).Frame.File; got != want {
			t.Errorf("%d lines: %q, want %q", end, got, want)
		}
	}
}

func FuzzFind(f *testing.F) {
	for name := range samples {
		f.Add(strings.Join(sample(f, name), "\n"), uint8(3))
	}
	f.Fuzz(func(t *testing.T, text string, last uint8) {
		lines := strings.Split(text, "\n")
		if got := find(lines, max(0, len(lines)-int(last)), len(lines)); len(got.Lines) > 50 {
			t.Errorf("%d lines", len(got.Lines))
		}
	})
}
