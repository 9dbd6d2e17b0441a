package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Report is a kind of line that only a broken program prints. Run directories store these values.
type Report string

// These are all reports.
const (
	DataRace          Report = "data race"
	MemoryError       Report = "memory error"
	Assertion         Report = "failed assertion"
	UncaughtException Report = "uncaught exception"
	Panic             Report = "panic"
	FatalError        Report = "fatal error"
	FatalSignal       Report = "fatal signal"
)

// EndsProcess reports whether a program exits after such a line. A sanitizer may let it continue.
func (r Report) EndsProcess() bool { return r != "" && r != DataRace && r != MemoryError }

// Pattern describes how one runtime words one report. It matches the beginning of a line where the runtime writes that,
// so that a value or a key with such words does not count, nor an error that a program has handled and logged.
type Pattern struct {
	Runtime string
	Report  Report
	// Words has a part of every line that Line matches. Logs are long, and most lines need no other test.
	Words []string
	Line  *lazy.Regexp
}

// Except returns the pattern of the lines that do not count although Line matches them, or nil.
func (p Pattern) Except() *lazy.Regexp {
	if p.Report == Assertion {
		return harmlessAssertion
	}
	return nil
}

// harmlessAssertion matches the lines with the words of an assertion that report no failure, or no error.
var harmlessAssertion = lazy.Compile(`(?i)\b(no|not|0|zero|never|without|any) (\w+ )?(failed )?assert|` + belowError +
	`|-CRITICAL \*\*: `)

// fatalLevel matches the level of zap and logrus with which a program ends on purpose.
var fatalLevel = lazy.Compile(`"level":"fatal"|\slevel=fatal msg=`)

const shellSignal = `Segmentation fault|Bus error|Illegal instruction|Floating point exception`

// Patterns returns the reports of all runtimes. The first pattern that matches a line applies.
func Patterns() []Pattern { return slices.Clone(patterns) }

var patterns = []Pattern{
	{"Go", DataRace, []string{"DATA RACE"}, lazy.Compile(`^WARNING: DATA RACE`)},
	{"sanitizers", DataRace, []string{"Sanitizer: "}, lazy.Compile(`^WARNING: ThreadSanitizer: data race`)},

	// The sanitizer for leaks is left out, because a leak is harmless in a test.
	{"sanitizers", MemoryError, []string{"Sanitizer: ", "runtime error: "}, lazy.Compile(
		`^==\d+== ?(ERROR|WARNING): (Address|HWAddress|Memory|Thread)Sanitizer: |^\S+:\d+:\d+: runtime error: `)},
	{"glibc", MemoryError, []string{" detected ***", "corrupt", "chunk(): ", "free(): ", "alloc"}, lazy.Compile(
		`^\*\*\* (stack smashing|buffer overflow) detected \*\*\*` +
			`|^(double free or corruption|corrupted size vs\. prev_size|corrupted double-linked list)` +
			`|^(munmap_chunk|free|malloc|malloc_consolidate|realloc)\(\): `)},

	{"C and Rust", Assertion, []string{"ssertion "}, lazy.Compile(
		"\\b[Aa]ssertion ([`'\"].*['\"`] )?failed\\b|^Assertion failure: ")},
	{"macros", Assertion, []string{"ASSERT", "ailed assertion"}, lazy.Compile(
		`\bASSERT(ION)? FAILED\b|\b[Ff]ailed assertion\b`)},
	{"glog", Assertion, []string{" failed: "}, lazy.Compile(`^F\d{4} .*\] Check failed: |^CHECK failed: `)},
	{"Java", Assertion, []string{"AssertionError"}, lazy.Compile(
		`^(Exception in thread "[^"]*" )?java\.lang\.AssertionError\b`)},

	{"Java", UncaughtException, []string{"Exception in thread"}, lazy.Compile(`^Exception in thread "main" `)},

	{"Go", Panic, []string{"panic: "}, lazy.Compile(`^panic: `)},
	{"Rust", Panic, []string{"panicked"}, lazy.Compile(`^(thread '[^']*'( \(\d+\))? )?panicked at `)},
	{"Zig", Panic, []string{" panic: "}, lazy.Compile(`^thread \d+ panic: `)},
	{"zap and logrus", Panic, []string{"panic"}, lazy.Compile(`"level":"d?panic"|\slevel=panic msg=`)},

	{"Go", FatalError, []string{"fatal error", "fault address"}, lazy.Compile(
		`^(fatal error: |unexpected fault address )`)},
	{"C++", FatalError, []string{"terminat", "virtual method"}, lazy.Compile(
		`^(terminate called |libc\+\+abi: terminating|pure virtual method called)`)},
	{"Rust", FatalError, []string{"fatal runtime"}, lazy.Compile(`^fatal runtime error: `)},
	{"Python", FatalError, []string{"Fatal Python"}, lazy.Compile(`^Fatal Python error: `)},
	{".NET", FatalError, []string{"Unhandled"}, lazy.Compile(`^Unhandled [Ee]xception[.:] `)},
	{"Java", FatalError, []string{"Java Runtime", "OutOfMemoryError"}, lazy.Compile(
		`^(# A fatal error has been detected by the Java Runtime` +
			`|(Terminating|Aborting) due to java\.lang\.OutOfMemoryError)`)},
	{"Erlang", FatalError, []string{"Kernel pid", "do_boot", "Crash dump"}, lazy.Compile(
		`^((\{")?Kernel pid terminated|init terminating in do_boot|Crash dump is being written to)`)},
	{"zap and logrus", FatalError, []string{"fatal"}, fatalLevel},

	{"Go", FatalSignal, []string{"[signal SIG"}, lazy.Compile(`\[signal SIG(SEGV|BUS|ABRT)`)},
	{"shells", FatalSignal, []string{" fault", "Bus error", "Illegal instruction", "Floating point", "Aborted"},
		lazy.Compile(`^(` + shellSignal + `)( *\(core dumped\))?$|^Aborted \(core dumped\)$` +
			`|: line \d+: +\d+ (` + shellSignal + `|Aborted)\b`)},
}

// Match returns the crash that a line reports, or "" if it reports none.
func Match(line string) Report {
	line = Plain(line)
	has := func(word string) bool { return strings.Contains(line, word) }
	for _, p := range patterns {
		if !slices.ContainsFunc(p.Words, has) || !p.Line.MatchString(line) {
			continue
		}
		if except := p.Except(); except == nil || !except.MatchString(line) {
			return p.Report
		}
	}
	return ""
}

// MaxLineBytes is how much of a line of a log is quoted, and how much of it [EndsProcess] reads.
const MaxLineBytes = 4 << 10

// EndsProcess reports whether a line is one with which a process crashes, such as the first line of a panic.
func EndsProcess(line string) bool { return Match(line[:min(len(line), MaxLineBytes)]).EndsProcess() }

// These are the exceptions that a program may also handle and log. One is a crash only if the process exited with it.
const (
	javaException       = `^Exception in thread "`
	pythonOrJSException = `^([A-Za-z]\w*\.)*[A-Z]\w+(Error|Exception)\b(:|$| \[)`
	elixirException     = `^\*\* \([\w.]+Error\) `
)

// These are the errors with which no program stops on purpose.
const (
	goProgramError = `runtime error: |nil pointer|nil map|closed channel|interface conversion|concurrent map` +
		`|index out of (range|bounds)`
	cProgramError = `SIG(SEGV|ILL|FPE)|Segmentation fault|double free|Sanitizer: ` +
		`|std::(out_of_range|bad_(optional_access|variant_access|function_call|cast))`
	javaProgramError = `Null(Pointer|Reference)Exception|OutOfBounds|StackOverflowError` +
		`|(ClassCast|Arithmetic|ConcurrentModification|NegativeArraySize)Exception`
	pythonProgramError = `\b(Attribute|Index|Key|Type|Name|UnboundLocal|ZeroDivision|Recursion)Error\b`
	rustProgramError   = `Option::unwrap|with overflow|divide by zero|stack overflow`
	erlangProgramError = `\b(bad(arith|key|map|record|fun|arity)|bad key)\b|evaluating an arithmetic expression`
)

var (
	exception = lazy.Compile(javaException + `|` + pythonOrJSException + `|` + elixirException)
	// namesException matches a line that is an exception if a stack follows it.
	namesException = lazy.Compile(`(Exception|Error|Throwable)\b|^([a-z]\w*\.)+[A-Z][\w$]*(:|$)`)
	// pythonException matches the line that ends a traceback.
	pythonException = lazy.Compile(`^([\w<>]+\.)*(_?[A-Z][a-z]\w*|[A-Z]\w*Error|error|timeout)(:|$|")`)
	programError    = lazy.Compile(goProgramError + `|` + cProgramError + `|` + javaProgramError + `|` + pythonProgramError +
		`|` + rustProgramError + `|` + erlangProgramError)
	// followsPanic matches how a thread of Rust learns that another one has panicked, which is judged by its own line.
	followsPanic = lazy.Compile(`\b(Poison|Send|Recv|Join)Error\b|\bAny \{ \.\. \}|panic in a destructor during cleanup`)
	// ofGoRuntime matches the crashes whose words are those of Go's runtime, and not of the program.
	ofGoRuntime = lazy.Compile(`^panic: (runtime error|assignment to entry|send on closed|close of|interface conv)` +
		`|^fatal error: `)
)

// IsOfGoRuntime reports whether a line is a crash in the words of Go's runtime, which many different bugs share.
func IsOfGoRuntime(line string) bool { return ofGoRuntime.MatchString(line) }
