package checkers

import (
	"context"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// crash is a kind of line that only a broken program prints. The patterns match the beginning of lines as runtimes
// write them, so that a value or a key with such words does not count, nor an error that a program handled and logged.
type crash struct {
	kind    string
	words   []string // each such line has one of them: a fast test for most other lines
	pattern *lazy.Regexp
	ends    bool // the program exits with it
}

const failedAssertion = "failed assertion"

// fatalLevel matches the level of zap and logrus with which a program ends on purpose.
var fatalLevel = lazy.Compile(`"level":"fatal"|\slevel=fatal msg=`)

var crashes = []crash{
	// Go's race detector and clang's.
	{"data race", []string{"WARNING: "}, lazy.Compile(`^WARNING: (DATA RACE|ThreadSanitizer: data race)`), false},
	// Sanitizers but the one for leaks, which are harmless, and glibc's own checks.
	{"memory error", []string{
		"Sanitizer: ", "runtime error: ", " detected ***", "corrupt", "chunk(): ", "free(): ", "alloc",
	}, lazy.Compile(
		`^==\d+== ?(ERROR|WARNING): (Address|HWAddress|Memory|Thread)Sanitizer: |^\S+:\d+:\d+: runtime error: ` +
			`|^\*\*\* (stack smashing|buffer overflow) detected \*\*\*|^(double free or corruption|corrupted size vs\. prev_size|corrupted double-linked list)` +
			`|^(munmap_chunk|free|malloc|malloc_consolidate|realloc)\(\): `), false},
	// C's assert, GLib's, Rust's, Java's, that of Google's logging library, and what programs print in capitals.
	{failedAssertion, []string{"ssert", "ASSERT", "heck failed", "CHECK failed"},
		lazy.Compile("\\b[Aa]ssertion ([`'\"].*['\"`] )?failed\\b|\\bASSERT(ION)? FAILED\\b|\\b[Ff]ailed " +
			"assertion\\b|^Assertion failure: " +
			`|^F\d{4} .*\] Check failed: |^CHECK failed: |^(Exception in thread "[^"]*" )?java\.lang\.AssertionError\b`), true},
	// Java, where the main thread ends.
	{"uncaught exception", []string{"Exception in thread"}, lazy.Compile(`^Exception in thread "main" `), true},
	// Go, Rust, Zig, and zap's and logrus' levels.
	{
		"panic", []string{"panic"},
		lazy.Compile(`^(panic: |thread '[^']*'( \(\d+\))? panicked at |thread \d+ panic: )|"level":"d?panic"|\slevel=panic msg=`), true,
	},
	// Go, C++, Rust, Python, .NET, Java and Erlang.
	{"fatal error", []string{
		"fatal", "Fatal", "fault address", "erminat", "Aborting", "virtual method", "nhandled", "Crash dump", "do_boot",
	}, lazy.Compile(
		`^(fatal error: |unexpected fault address |terminate called |libc\+\+abi: terminating|pure virtual method called|fatal runtime error: |Fatal Python error: |Unhandled [Ee]xception[.:] ` +
			`|# A fatal error has been detected by the Java Runtime|(Terminating|Aborting) due to java\.lang\.OutOfMemoryError|(\{")?Kernel pid terminated|init terminating in do_boot|Crash dump is being written to)` +
			`|` + fatalLevel.String()), true},
	// Go, and what a shell says of a program that it ran.
	{"fatal signal", []string{"SIG", " fault", "Bus error", "Illegal instruction", "Floating point", "Aborted"},
		lazy.Compile(
			`\[signal SIG(SEGV|BUS|ABRT)|^(Segmentation fault|Bus error|Illegal instruction|Floating point exception)( *\(core dumped\))?$|^Aborted \(core dumped\)$` +
				`|: line \d+: +\d+ (Segmentation fault|Bus error|Illegal instruction|Floating point exception|Aborted)\b`), true},
}

// harmless matches lines with words of a failed assertion that report no failure, or that a logger does not report as
// an error.
var harmless = lazy.Compile(`(?i)\b(no|not|0|zero|never|without|any) (\w+ )?(failed )?assert|\blevel["']?[=:] ?["']?(trace|debug|info|notice|warn)` +
	`|^[^a-z]*\b(TRACE|DEBUG|INFO|NOTICE|WARN|WARNING)\b|-CRITICAL \*\*: `)

// crashIn returns the kind of crash that a line reports; nil for none.
func crashIn(line string) *crash {
	line = uncoloured(line)
	for i := range crashes {
		c := &crashes[i]
		has := func(word string) bool { return strings.Contains(line, word) }
		if slices.ContainsFunc(c.words, has) && c.pattern.MatchString(line) &&
			(c.kind != failedAssertion || !harmless.MatchString(line)) {
			return c
		}
	}
	return nil
}

var colourCode = lazy.Compile(`\x1b\[[0-9;:]*[mK]`)

// uncoloured returns a line without colour codes and without a carriage return at its end.
func uncoloured(line string) string {
	if strings.Contains(line, "\x1b") {
		line = colourCode.ReplaceAllString(line, "")
	}
	return strings.TrimSuffix(line, "\r")
}

// EndsProcess reports whether a line of a log is one with which a process crashes, such as the first line of a panic.
func EndsProcess(line string) bool {
	c := crashIn(line[:min(len(line), logLineBytes)])
	return c != nil && c.ends
}

// uncaught matches exceptions of Java, Python, JavaScript and Erlang. A program may handle and log one, so it is a
// crash only where the process exited with it.
var uncaught = lazy.Compile(`^Exception in thread "|^([A-Za-z]\w*\.)*[A-Z]\w+(Error|Exception)\b(:|$| \[)|^\*\* Reason for termination|\bCRASH REPORT\b|\{badmatch,`)

// configErrorPattern matches errors about how a program was set up: its flags, files, addresses, libraries and memory.
// It includes an index out of range, because a missing argument can cause one.
var configErrorPattern = lazy.Compile(`(?i)no such file|not found|not exist|cannot (find|open|access|allocate)|could not (find|open)|unable to (find|open|access)|permission denied|not permitted|access denied` +
	`|in use|cannot assign|\b(ENOENT|EACCES|EADDRINUSE|EADDRNOTAVAIL)\b|unknown host|lookup |name resolution|not known|connection refused|no space|out ?of ?memory|too many open` +
	`|usage|\b(flag|option|argument|parameter|setting|property|env|environment|argv?)s?\b|config(uration)?\b|invalid (syntax|value|literal|digit|address|port|number)|pars(e|ing)|unexpected token|expecting value|NumberFormat|sto[idlu]` +
	`|index ?(is )?out ?of ?(range|bounds)|IndexError|KeyError|ClassNotFound|NoClassDef|UnsupportedClassVersion|ModuleNotFound|ImportError|SyntaxError|\bundef\b|badarg|enoent|eaccess|eaddr` +
	`|(^|[\s"'(=:])--?[a-z][\w-]+|\b(unknown|unrecogni[sz]ed|unexpected) (key|switch|command)|\bis required\b|no entry found for key`)

// arguments matches an assertion about the command line.
var arguments = lazy.Compile(`\barg[cv]\b`)

// troubles matches errors that programs print before they exit.
var troubles = lazy.Compile(`(?i)error|fatal|fail|panic|abort|cannot|could not|unable|unknown|unrecognized|invalid|missing|required|denied|refused|in use|no such|not (found|defined|exist)|exception` +
	`|\berr(no)?\b|out of (range|bounds|memory)|corrupt|(?-i:\bE(CONN[A-Z]+|NO[A-Z]{3,}|IO|PIPE|INVAL|ACCES|PERM|BADF)\b)`)

// survived matches a line after which a program goes on, although it may have the words of an error.
var survived = lazy.Compile(`(?i)\b(retrying|will retry)\b|\blevel["']?[=:] ?["']?(trace|debug|info)` +
	`|(?-i:^[^a-z]*\b(TRACE|DEBUG|INFO)\b)`)

func isTrouble(line string) bool { return troubles.MatchString(line) && !survived.MatchString(line) }

// disconnected matches errors of lost connections: those of [lost], and Rust's kinds of errors.
var disconnected = lazy.Compile(lost.String() +
	`|Connection(Reset|Refused|Aborted)|BrokenPipe|NotConnected|UnexpectedEof|TimedOut`)

// CauseOf returns the line with the reason of an exit among the last lines of a process; "" where it printed none.
// crash reports whether the reason is a crash or an uncaught exception.
func CauseOf(lines []string) (cause string, crash bool) {
	lines = lists.Map(lines, uncoloured)
	at, crash := causeIndex(lines)
	if at < 0 {
		return "", false
	}
	return headed(lines[at:]), crash
}

// causeIndex is CauseOf for lines without colours. It returns the index of the line, or -1.
func causeIndex(lines []string) (at int, crash bool) {
	if i := slices.IndexFunc(lines, func(line string) bool { return crashIn(line) != nil }); i >= 0 {
		return i, true
	}
	last := func(matches func(string) bool) int {
		for i, line := range slices.Backward(lines) {
			if matches(line) {
				return i
			}
		}
		return -1
	}
	exception := last(uncaught.MatchString)
	if exception >= 0 && !endedOneConnection(lines[exception:]) {
		return exception, true
	}
	// The lines after it explain the flags.
	if usage := slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(strings.ToLower(line), "usage")
	}); usage > 0 {
		lines = lines[:usage]
	}
	if i := last(isTrouble); i > exception {
		return i, false
	}
	return last(func(line string) bool { return strings.TrimSpace(line) != "" }), false
}

// afterException matches the lines with which a runtime continues the report of an exception.
var afterException = lazy.Compile(`^(\s|$|\}|Caused by: |Node\.js v)`)

// endedOneConnection reports whether lines begin with the exception of a lost connection, after which the program went
// on. Servers log these all the time.
func endedOneConnection(lines []string) bool {
	goesOn := func(line string) bool { return !afterException.MatchString(line) }
	return disconnected.MatchString(lines[0]) && slices.ContainsFunc(lines[1:], goesOn)
}

// CauseIn is CauseOf for a log, of which it reads the first megabyte.
func CauseIn(ctx context.Context, path string) (string, error) {
	const most = 1 << 20 // bytes
	var lines []string
	held := 0
	err := eachLine(ctx, path, func(_ int, line string) {
		if held += len(line); held <= most {
			lines = append(lines, line)
		}
	})
	cause, _ := CauseOf(lines)
	return cause, err
}

// headed returns the first line, with the next one if the first is its heading.
func headed(lines []string) string {
	line := strings.TrimSpace(lines[0])
	if len(lines) > 1 && (strings.HasSuffix(line, ":") || strings.HasSuffix(line, "==") || strings.HasSuffix(line, "**")) {
		line += " " + strings.TrimSpace(lines[1])
	}
	return stackField.ReplaceAllString(line, "")
}

// stackField matches the stack in a log line of JSON, which can be cut off. The traceback of the crash repeats it.
var stackField = lazy.Compile(`,"stack(trace)?":"([^"\\]|\\.)*"?`)

// startAbort is an unexpected exit before the cluster was ready. Its zero value is none.
type startAbort struct{ *histories.Exit }

func (a startAbort) status() string {
	if a.Exit == nil {
		return ""
	}
	return a.String()
}

// startAborts returns the first exit of each node before the first operation that is no known finding.
func startAborts(run *Run) map[string]startAbort {
	events := run.History
	aborts := make(map[string]startAbort)
	for i := 0; i < len(events) && events[i].Process < 0; i++ {
		if e := &events[i]; isExit(e) && aborts[e.Node].Exit == nil && !run.isKnownExit(e.Exit) {
			aborts[e.Node] = startAbort{e.Exit}
		}
	}
	return aborts
}

// fatalSignals are the signals that a process causes itself.
var fatalSignals = []string{"SIGSEGV", "SIGBUS", "SIGILL", "SIGFPE", "SIGABRT", "SIGTRAP"}

// crash returns the kind of crash that an exit status or an exception shows, and its cause; "" for none.
func (a startAbort) crash() (kind, cause string) {
	if a.Exit == nil {
		return "", ""
	}
	cause, _ = CauseOf(a.Tail)
	switch {
	case slices.Contains(fatalSignals, a.Signal):
		return "fatal signal", cause
	case uncaught.MatchString(cause) && !configErrorPattern.MatchString(strings.Join(a.Tail, "\n")):
		return "uncaught exception", cause
	}
	return "", ""
}
