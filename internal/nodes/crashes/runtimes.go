package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
)

// Report is a kind of line that shows a broken program. Run directories store these values.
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
	// SurvivedError is an error with which no program stops on purpose, after which the process may have continued.
	SurvivedError Report = "program error"
	// LoggedException is like SurvivedError, but correct programs catch and log such an exception too.
	LoggedException Report = "logged exception"
)

// IsSurvivable reports whether a report is an error that a server can catch, for example around a handler.
func (r Report) IsSurvivable() bool { return r == SurvivedError || r == LoggedException }

// EndsProcess reports whether a program exits after such a line. A sanitizer may let it continue.
func (r Report) EndsProcess() bool {
	return r != "" && r != DataRace && r != MemoryError && !r.IsSurvivable()
}

// Stack is the form in which a runtime prints the lines that follow a report.
type Stack int

// These are the forms of stacks.
const (
	// NoStack is for a line whose reason is elsewhere, such as the line of a logger or of a shell.
	NoStack Stack = iota
	GoStack
	JavaStack
	NativeStack
	PythonStack
	// InterpreterStack is what Python prints when its interpreter crashes.
	InterpreterStack
	RustStack
	SanitizerStack
)

// Pattern describes how one runtime words one report. The pattern of a crash matches the beginning of a line where the
// runtime writes that, so that a value or a key with such words does not count.
type Pattern struct {
	Stack Stack
	// Report is empty if the line only begins a stack, which does not show a bug by itself.
	Report Report
	// Words has a part of every line that Line matches. Logs are long, and most lines need no other test.
	Words []string
	Line  *lazy.Regexp
}

func (p *Pattern) matches(line string) bool {
	has := func(word string) bool { return strings.Contains(line, word) }
	if !slices.ContainsFunc(p.Words, has) || !p.Line.MatchString(line) {
		return false
	}
	except := p.Except()
	return except == nil || !except.MatchString(line)
}

// Except returns the pattern of the lines that do not count although Line matches them, or nil.
func (p *Pattern) Except() *lazy.Regexp {
	switch {
	case p.Report == Assertion:
		return harmlessAssertion
	case p.Report.IsSurvivable():
		return quotedError
	}
	return nil
}

// quotedError matches a line that has the name of an error which the program has not made: a line of source in a
// traceback, or the report of one of Capsize's own hooks.
var quotedError = lazy.Compile(`^[\s|]+(raise|except) |\[capsize: `)

// harmlessAssertion matches the lines with the words of an assertion that report no failure, or no error.
var harmlessAssertion = lazy.Compile(`(?i)\b(no|not|0|zero|never|without|any) (\w+ )?(failed )?assert|` + belowError +
	`|-CRITICAL \*\*: `)

// fatalLevel matches the level of zap and logrus with which a program ends on purpose.
var fatalLevel = lazy.Compile(`"level":"fatal"|\slevel=fatal msg=`)

const shellSignal = `Segmentation fault|Bus error|Illegal instruction|Floating point exception`

// Patterns returns the patterns of all reports.
func Patterns() []Pattern {
	return lists.Filter(patterns, func(p Pattern) bool { return p.Report != "" })
}

// afterPrefix matches the beginning of a line, or the end of a prefix that a wrapper such as a supervisor adds.
const afterPrefix = `(^|^[^"']*[|\]\d]:? +)`

// patterns is the table from which both the verdict and the reports recognize a crash. The first match applies.
var patterns = []Pattern{
	{SanitizerStack, DataRace, []string{"DATA RACE"}, lazy.Compile(`^WARNING: DATA RACE|` + afterPrefix +
		`WARNING: DATA RACE$|":"WARNING: DATA RACE(\\n)?"`)},
	{SanitizerStack, DataRace, []string{"Sanitizer: "}, lazy.Compile(afterPrefix + `WARNING: ThreadSanitizer: data race`)},

	// The sanitizer for leaks is left out, because a leak is harmless in a test.
	{SanitizerStack, MemoryError, []string{"Sanitizer: "}, lazy.Compile(
		afterPrefix + `==\d+== ?(ERROR|WARNING): (Address|HWAddress|Memory|Thread)Sanitizer: `)},
	{NativeStack, MemoryError, []string{"runtime error: "}, lazy.Compile(`^\S+:\d+:\d+: runtime error: `)},
	// glibc
	{NativeStack, MemoryError, []string{" detected ***", "corrupt", "chunk(): ", "free(): ", "alloc"}, lazy.Compile(
		`^\*\*\* (stack smashing|buffer overflow) detected \*\*\*` +
			`|^(double free or corruption|corrupted size vs\. prev_size|corrupted double-linked list)` +
			`|^(munmap_chunk|free|malloc|malloc_consolidate|realloc)\(\): `)},

	// C and Rust
	{NativeStack, Assertion, []string{"ssertion "}, lazy.Compile(
		"\\b[Aa]ssertion ([`'\"].*['\"`] )?failed\\b|^Assertion failure: ")},
	{NoStack, Assertion, []string{"ASSERT", "ailed assertion"}, lazy.Compile(
		`\bASSERT(ION)? FAILED\b|\b[Ff]ailed assertion\b`)},
	// glog
	{NativeStack, Assertion, []string{" failed: "}, lazy.Compile(`^F\d{4} .*\] Check failed: |^CHECK failed: `)},
	{JavaStack, Assertion, []string{"AssertionError"}, lazy.Compile(
		`^(Exception in thread "[^"]*" )?java\.lang\.AssertionError\b`)},

	{JavaStack, UncaughtException, []string{"Exception in thread"}, lazy.Compile(`^Exception in thread "main" `)},

	{GoStack, Panic, []string{"panic: "}, lazy.Compile(`^panic: `)},
	{RustStack, Panic, []string{"panicked"}, lazy.Compile(`^(thread '[^']*'( \(\d+\))? )?panicked at `)},
	// Zig
	{NativeStack, Panic, []string{" panic: "}, lazy.Compile(`^thread \d+ panic: `)},
	// zap and logrus
	{NoStack, Panic, []string{"panic"}, lazy.Compile(`"level":"d?panic"|\slevel=panic msg=`)},

	{GoStack, FatalError, []string{"fatal error", "fault address"}, lazy.Compile(
		`^(fatal error: |unexpected fault address )`)},
	// C++
	{NativeStack, FatalError, []string{"terminat", "virtual method"}, lazy.Compile(
		`^(terminate called |libc\+\+abi: terminating|pure virtual method called)`)},
	// Rust
	{NoStack, FatalError, []string{"fatal runtime"}, lazy.Compile(`^fatal runtime error: `)},
	{InterpreterStack, FatalError, []string{"Fatal Python"}, lazy.Compile(`^Fatal Python error: `)},
	// .NET
	{NativeStack, FatalError, []string{"Unhandled"}, lazy.Compile(`^Unhandled [Ee]xception[.:] `)},
	{NoStack, FatalError, []string{"Java Runtime", "OutOfMemoryError"}, lazy.Compile(
		`^(# A fatal error has been detected by the Java Runtime` +
			`|(Terminating|Aborting) due to java\.lang\.OutOfMemoryError)`)},
	// Erlang
	{NoStack, FatalError, []string{"Kernel pid", "do_boot", "Crash dump"}, lazy.Compile(
		`^((\{")?Kernel pid terminated|init terminating in do_boot|Crash dump is being written to)`)},
	{NoStack, FatalError, []string{"fatal"}, fatalLevel},

	{NoStack, FatalSignal, []string{"[signal SIG"}, lazy.Compile(`\[signal SIG(SEGV|BUS|ABRT)`)},
	// shells
	{NoStack, FatalSignal, []string{" fault", "Bus error", "Illegal instruction", "Floating point", "Aborted"},
		lazy.Compile(`^(` + shellSignal + `)( *\(core dumped\))?$|^Aborted \(core dumped\)$` +
			`|: line \d+: +\d+ (` + shellSignal + `|Aborted)\b`)},

	// A server that has caught one of these errors logs the words of its runtime in a format of its own.
	{GoStack, SurvivedError, []string{"runtime error: ", " nil ", " channel", "interface conversion: "}, lazy.Compile(
		`runtime error: (invalid memory address|(index|slice bounds) out of range|integer divide by zero|makeslice: ` +
			`|hash of unhashable|comparing uncomparable)|assignment to entry in nil map` +
			`|\bor nil pointer dereference` + // A logger may have wrapped the line before these words.
			`|\b(send on closed|close of (closed|nil)) channel|interface conversion: \S`)},
	{JavaStack, SurvivedError, []string{"java.", "System.", "kotlin."}, lazy.Compile(
		`\b(java\.(lang|util)|System|kotlin)\.(Null(Pointer|Reference)|\w*IndexOutOf(Bounds|Range)|(Class|Invalid)Cast` +
			`|Arithmetic|DivideByZero|ConcurrentModification|NegativeArraySize|UninitializedPropertyAccess)` +
			`Exception($|[:\s"\\#])` +
			`|\bjava\.lang\.StackOverflowError\b|(Caused by: |["=|] ?)java\.lang\.AssertionError\b`)},
	// Rust
	{NoStack, SurvivedError, []string{"Option::unwrap", "attempt to ", "the len is"}, lazy.Compile(
		"called `Option::unwrap|attempt to (\\w+ )+(with overflow|by zero)|index out of bounds: the len is")},
	// JavaScript and Ruby
	{NativeStack, SurvivedError, []string{"TypeError", " properties of ", "ReferenceError", "RangeError", " for nil"},
		lazy.Compile(`\bTypeError: (Cannot (read|set) propert|\S+ is not a function)` +
			`|\bCannot (read|set) properties of (undefined|null)|\bReferenceError: \S+ is not defined` +
			`|\bRangeError: Maximum call stack|\bundefined method \S+ for nil\b`)},
	// C++
	{NoStack, SurvivedError, []string{"_M_range_check"}, lazy.Compile(`::_M_range_check: `)},
	// Erlang and Elixir
	{NoStack, SurvivedError, []string{"{bad", "badarith", "exception error: ", "** ("}, lazy.Compile(
		`\{bad(key|map|record|fun|arity),|\bbadarith\b|exception error: (bad key|.* arithmetic expression)` +
			`|\*\* \((Key|Arithmetic|BadMap|UndefinedFunction)Error\) `)},
	// These two count only at the end of a traceback, which a [Scanner] knows.
	{PythonStack, SurvivedError, []string{"Error"}, lazy.Compile(
		`(^|[\s|])(Attribute|Type|Name|UnboundLocal|ZeroDivision|Recursion|Assertion)Error(: |"|$)`)},
	{PythonStack, LoggedException, []string{"KeyError", "IndexError"}, lazy.Compile(`(^|[\s|])(Key|Index)Error(: |"|$)`)},
	// These messages of Python are clear without a traceback.
	{NoStack, SurvivedError, []string{"'NoneType'", " during iteration"}, lazy.Compile(
		`'NoneType' object (has no attribute|is not (subscriptable|callable|iterable))|changed size during iteration`)},

	{GoStack, "", []string{"goroutine stack"}, lazy.Compile(`^runtime: goroutine stack exceeds`)},
	{JavaStack, "", []string{"Exception", "Error"}, lazy.Compile(
		javaException + `|^([a-z_]\w*\.)+[A-Z][\w$]*(Exception|Error)\b`)},
	{PythonStack, "", []string{"Traceback"}, lazy.Compile(`^(  \+ Exception Group )?Traceback \(most recent call last\):`)},
	{RustStack, "", []string{"overflowed"}, lazy.Compile(`^thread '[^']*'( \(\d+\))? has overflowed its stack`)},
	{SanitizerStack, "", []string{"Sanitizer: "}, lazy.Compile(`^(==\d+== ?)?(ERROR|WARNING): \w+Sanitizer: `)},
	// This is a fatal line of glog.
	{NativeStack, "", []string{"] "}, lazy.Compile(`^F\d{4,8} .*\] `)},
}

// firstMatch returns the first pattern that matches a plain line, among those that a function selects.
func firstMatch(line string, selects func(*Pattern) bool) Pattern {
	for i := range patterns {
		if p := &patterns[i]; selects(p) && p.matches(line) {
			return *p
		}
	}
	return Pattern{}
}

// match returns the crash that a line reports, or "" if it reports none. A [Scanner] also finds the survivable reports.
func match(line string) Report {
	isCrash := func(p *Pattern) bool { return p.Report != "" && !p.Report.IsSurvivable() }
	return firstMatch(logfile.Plain(line), isCrash).Report
}

// StackAt returns the form of the stack that begins at a plain line, and the report of that line, which may be empty.
func StackAt(line string) (Stack, Report) {
	found := firstMatch(line, func(p *Pattern) bool { return p.Stack != NoStack && !p.endsTraceback() })
	return found.Stack, found.Report
}

// endsTraceback reports whether the line of a pattern is the last one of its stack.
func (p *Pattern) endsTraceback() bool { return p.Stack == PythonStack && p.Report != "" }

// MaxLineBytes is how much of a line of a log is quoted, and how much of it [EndsProcess] reads.
const MaxLineBytes = 4 << 10

// EndsProcess reports whether a line is one with which a process crashes, such as the first line of a panic.
func EndsProcess(line string) bool { return match(line[:min(len(line), MaxLineBytes)]).EndsProcess() }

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
