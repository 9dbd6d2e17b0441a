package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Scanner finds the reports in the consecutive lines of a log, including those that the process has survived. The zero
// value is ready for the first line.
//
// Python's errors have plain names, which also occur in messages and in other languages. So they count only at the end
// of a traceback, and the line before that traceback says whether anybody has expected them.
type Scanner struct {
	inTraceback bool
	// current is the origin of the latest traceback, and announced is what the lines since then say of the next one.
	current, announced origin
}

// origin says who has printed a traceback.
type origin int

const (
	// byProgram means that the program has caught the exception, perhaps on purpose.
	byProgram origin = iota
	// byRuntime means that the exception has ended a thread, a task or the handler of a request.
	byRuntime
	// byFinalizer means that the interpreter has ignored the exception, which is common while it shuts down.
	byFinalizer
)

var (
	// uncaughtHeading matches the line with which Python or a server framework announces an uncaught exception.
	uncaughtHeading = lazy.Compile(`Exception (in (thread|callback|ASGI application)|occurred during processing|on /` +
		`|calling application)|(Task|Future) exception was never retrieved|Un(handled|caught) exception` +
		`|Error handling request`)
	pythonFrame = lazy.Compile(`\sFile "[^"]+", line \d+`)
)

// Next returns what the next plain line reports, or "" if it reports nothing.
func (s *Scanner) Next(line string) (report Report) {
	if report = match(line); report != "" {
		return report
	}
	if !strings.Contains(line, tracebackHeading+`\n`) {
		return s.survivedIn(line)
	}
	for part := range strings.SplitSeq(unescape.Replace(line), "\n") { // A logger has put the traceback into JSON.
		if found := s.survivedIn(part); found != "" || isChainHeading(part) {
			report = found
		}
	}
	return report
}

func (s *Scanner) survivedIn(line string) Report {
	s.follow(line)
	found := firstMatch(line, func(p *Pattern) bool {
		return p.Report.IsSurvivable() && (s.inTraceback || !p.endsTraceback())
	})
	if s.inTraceback && (found.Report != "" || pythonException.MatchString(line)) {
		s.inTraceback = false
	}
	switch {
	case !found.endsTraceback() || s.current == byProgram:
		return found.Report
	case s.current == byRuntime:
		return SurvivedError
	}
	return LoggedException
}

// follow notes what a line says about the traceback that it announces or belongs to.
func (s *Scanner) follow(line string) {
	switch {
	case isChainHeading(line):
		s.announced = s.current
	case strings.Contains(line, "Exception ignored "):
		s.announced = byFinalizer
	case containsAny(line, "xception", "Error handling") && uncaughtHeading.MatchString(line):
		s.announced = byRuntime
	}
	if strings.Contains(line, "Traceback (most recent call last)") {
		s.current = s.announced
		s.announced = byProgram
		s.inTraceback = true
	} else if strings.Contains(line, `File "`) && pythonFrame.MatchString(line) {
		s.inTraceback = true // The heading may have been cut from a long log.
	}
}

func isChainHeading(line string) bool {
	return strings.HasSuffix(line, handlerHeading) || strings.HasSuffix(line, causeHeading)
}

// WasHandled reports whether the lines after an exception show that the program has caught it, and raised another one.
func WasHandled(after []string) bool {
	const emptyLines = 1
	return slices.ContainsFunc(after[:min(len(after), emptyLines+1)], isChainHeading)
}

// EndsThread reports whether a runtime announces with a line that a crash has ended a thread or a task.
func EndsThread(line string) bool {
	if strings.HasPrefix(line, "thread '") {
		return match(line) == Panic
	}
	return containsAny(line, "xception in thread", "Task exception") && uncaughtHeading.MatchString(line)
}
