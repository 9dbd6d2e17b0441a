package checkers

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// stop is what is known of a crash: an exit, or a line of a log with which a process ends. This file has the rows of
// the table of excuses that read it.
type stop struct {
	output      []string        // the last lines of the process, or those around the line
	exit        *histories.Exit // nil for a line, and for an exit without a status
	line        *LogLine        // nil for an exit
	knownText   string          // see [Finding.KnownText]
	inSetup     bool            // the process exited before the cluster was ready
	repeatsExit bool            // it is the line of an exit that is a known finding, which counts once
	ignored     bool            // it is a line that [Logs].Ignore matches
	untimed     bool            // it may have happened at any time
}

// stopCause is why a process has stopped, according to its output.
type stopCause int

const (
	namedError    stopCause = iota // it names an error of the operating system that faults inject
	failedStorage                  // it says in words of its own that its storage has failed
	noReason                       // it neither crashed nor reported an error
	unclearReason                  // it exited with another error, or crashed right after it had logged the injected one
	otherCrash                     // it panicked, or an assertion failed, for another reason
	programError                   // such as a nil dereference, with which no program stops on purpose
)

const (
	failureWords = `\b(fail\w*|cannot|can't|could not|couldn't|unable|err(or)?|short|partial|incomplete)\b`
	storageWords = `\b(p?writ(e|ev|ing)|f?(data)?sync(ing)?|flush(ing)?|sav(e|ing)|persist(ing)?|renam(e|ing)|fallocate` +
		`|disk|wal|files?|storage|database|backend|io error)\b`
)

var (
	// storageFailure also matches SIGBUS, which is how a process learns that a mapped file cannot be read or written.
	storageFailure = lazy.Compile(`(?i)` + failureWords + `.*` + storageWords + `|` + storageWords + `.*` + failureWords +
		`|\b(to|cannot|not) (open|read|create|store)\b|IOException|IOError|OSError|WriteZero|SQLITE_(IOERR|FULL)` +
		`|disk (is )?full|SIGBUS|Bus error`)
	programErrors = lazy.Compile(`runtime error: |nil pointer|nil map|closed channel|interface conversion|concurrent map` +
		`|index out of (range|bounds)|SIG(SEGV|ILL|FPE)|Segmentation fault|Null(Pointer|Reference)Exception|OutOfBounds` +
		`|\b(Attribute|Index|Key|Type|Name|UnboundLocal)Error\b|Option::unwrap|with overflow|double free|Sanitizer: `)
	// stackLine matches a line of a stack trace, and sourceFile a place in the source. Their names are no message.
	stackLine  = lazy.Compile(`^\s+(at |\d+: |#\d|@ |/|File "|\.\.\. )|^(goroutine \d|stack backtrace|note: |created by )|^\S+\(.*\)$`)
	sourceFile = lazy.Compile(`\S+\.(c|cc|cpp|h|rs|go|zig):\d+`)
	// outOfRange matches the most common failed assertion of a log, however the program ends with it.
	outOfRange = lazy.Compile(`out of (range|bound)`)
	// followsPanic matches how a thread of Rust learns that another one has panicked, which is judged by its own line.
	followsPanic = lazy.Compile(`\b(Poison|Send|Recv|Join)Error\b`)
	// aborted matches what a shell says of a program that has called abort.
	aborted = lazy.Compile(`^Aborted\b|: line \d+: +\d+ Aborted\b`)
	// hostFailure matches the errors of a machine without memory or disk space.
	hostFailure = lazy.Compile(`no space left on device|cannot allocate memory`)
)

func (s *stop) cause() stopCause {
	lines := lists.Filter(lists.Map(s.output, uncoloured), isMessage)
	at, crashed := causeIndex(lines)
	message := messageAt(lines, at)
	signal := ""
	if s.exit != nil {
		signal = s.exit.Signal
	}
	exceptions := lists.Filter(lines, uncaught.MatchString) // Python prints the cause of one before it
	namesError := func(lines []string) bool { return slices.ContainsFunc(lines, faultspec.NamesInjectedError) }
	switch {
	case crashed && faultspec.NamesInjectedError(message):
		return namedError
	case signal == "SIGBUS" || strings.Contains(strings.Join(lines, "\n"), "SIGBUS"):
		return failedStorage
	case programErrors.MatchString(signal), crashed && programErrors.MatchString(message):
		return programError
	case crashed && namesError(lines[at:]), !crashed && namesError(lines), namesError(exceptions):
		return namedError
	case storageFailure.MatchString(message):
		return failedStorage
	case followsPanic.MatchString(message):
		return noReason
	case outOfRange.MatchString(message), crashed && !namesError(lines[max(0, at-1):at]):
		return otherCrash
	case crashed, isTrouble(message):
		return unclearReason
	}
	return noReason
}

// isMessage reports whether a line has words of the program.
func isMessage(line string) bool {
	isFrame := stackLine.MatchString(line) && !uncaught.MatchString(line)
	return line != "" && !isFrame && !aborted.MatchString(line)
}

// messageAt returns the message that begins at a line, without the names of source files; "" if the index is -1.
func messageAt(lines []string, at int) string {
	if at < 0 {
		return ""
	}
	message := headed(lines[at:])
	if at+1 < len(lines) && strings.Contains(lines[at+1], "what():") { // of an exception in C++
		message += lines[at+1]
	}
	return sourceFile.ReplaceAllString(message, "")
}

const diskFault = "disk"

// allowsStop reports whether a correct process may stop for a cause while a fault with MayEnd is active. Runtimes have
// too many ways to report exhausted resources to list them, and without memory or with damaged files they may crash
// anywhere.
func allowsStop(f *histories.Fault, cause stopCause) bool {
	switch {
	case f.Name == diskFault && f.Params["kind"] != "flip":
		return cause == namedError || cause == failedStorage || cause == noReason
	case f.Name == "files" || f.Name == "processes":
		return cause != programError
	}
	return true
}

// stoppingSteps returns the steps under which the process of a finding may stop at some time.
func (x *excuser) stoppingSteps(f *Finding) []stepWindow {
	return lists.Filter(x.steps, func(w stepWindow) bool {
		return w.fault.MayEnd && f.isOn(w.node) && w.mayReport.overlaps(f.span())
	})
}

func (x *excuser) injectedError(f *Finding) string {
	for _, w := range x.stoppingSteps(f) {
		cause := f.stop.cause()
		isWithin := !f.stop.untimed && w.mayStop.overlaps(f.span())
		isAllowed := isWithin && allowsStop(w.fault, cause)
		if isAllowed || cause == namedError {
			return "under " + stepName(w.fault)
		}
	}
	return ""
}

func (x *excuser) unclearStop(f *Finding) string {
	for _, w := range x.stoppingSteps(f) {
		switch cause := f.stop.cause(); {
		case !w.mayStop.overlaps(f.span()):
		case cause == unclearReason:
			return "its last words do not name the error of " + stepName(w.fault) + ", which may still be the cause"
		case f.stop.untimed && allowsStop(w.fault, cause): // healing may have killed the process while it crashed
			return "it has no time, and a process may exit under " + stepName(w.fault)
		}
	}
	if f.stop.untimed && x.run.HistoryCut {
		return "it may belong to a fault in the missing end of the history"
	}
	return ""
}

func (x *excuser) removal(f *Finding) string {
	if exit := f.stop.exit; exit == nil || exit.Code != 0 || exit.Signal != "" {
		return ""
	}
	for _, w := range x.steps {
		removed := w.window
		if w.givenUp {
			removed.to = stillOpen
		}
		if f.isOn(w.node) && x.run.Faults.Of(w.fault.Name).Rejoins && removed.overlaps(f.span()) {
			return "after its removal by " + stepName(w.fault)
		}
	}
	return ""
}

func (x *excuser) joinError(f *Finding) string {
	matches := x.run.JoinErrors != nil && slices.ContainsFunc(f.stop.output, x.run.JoinErrors.MatchString)
	if line := f.stop.line; line != nil && !matches {
		_, matches = x.run.Damaged[x.run.Logs[line.Node]] // the line with the error may be missing
	}
	for _, w := range x.joins {
		if matches && f.isOn(w.node) && w.overlaps(f.span()) {
			return "while it joined the cluster after " + stepName(w.fault)
		}
	}
	return ""
}

func (*excuser) ignoredLine(f *Finding) string {
	if f.stop != nil && f.stop.ignored {
		return "--log-ignore allows the line"
	}
	return ""
}

func (*excuser) lostConnection(f *Finding) string {
	line := f.stop.line
	if line == nil || line.Number == 0 {
		return ""
	}
	otherThread := strings.HasPrefix(line.Text, "thread '") && !strings.HasPrefix(line.Text, "thread 'main'")
	ofThread := otherThread || line.Kind == "uncaught exception"
	if _, text := line.Finding(); ofThread && disconnected.MatchString(text) {
		return "a thread ended with its connection"
	}
	return ""
}

func (x *excuser) wrongSetup(f *Finding) string {
	line := f.stop.line
	if line != nil && x.run.SetupFailed {
		return "every node exited in the same way before the cluster served"
	}
	if line == nil || line.Ended == "" || line.Number == 0 {
		return ""
	}
	switch _, text := line.Finding(); {
	case arguments.MatchString(text), line.Kind != failedAssertion && configErrorPattern.MatchString(text):
		return "an error about the process's arguments or environment"
	case fatalLevel.MatchString(line.Text):
		return "the process refused to start"
	}
	return ""
}

func (*excuser) notReady(f *Finding) string {
	if f.stop.inSetup { // the harness reports a failure of the setup
		return "the cluster was not ready yet"
	}
	return ""
}

// machine covers SIGKILL, because the kernel sends it if it lacks memory.
func (*excuser) machine(f *Finding) string {
	exit := f.stop.exit
	if exit == nil {
		return ""
	}
	isExhausted := slices.ContainsFunc(exit.Tail, hostFailure.MatchString) && f.stop.cause() == namedError
	if isExhausted || exit.Signal == "SIGKILL" {
		return "the machine may have killed it"
	}
	return ""
}
