package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

var (
	// brokenConnection matches the errors that only a connection has.
	brokenConnection = lazy.Compile(`(?i)connection ?(reset|refused|aborted|closed)|broken ?pipe|NotConnected`)
	// disconnected also matches a timeout and an early end of the input, which a lock or a file can have too.
	disconnected = lazy.Compile(answers.Lost.String() + `|` + brokenConnection.String() + `|UnexpectedEof|TimedOut`)
)

// LostConnection reports whether lines begin with the crash of one thread whose connection may have broken, and whether
// that is certain. The process may survive such a crash.
func LostConnection(lines []string) (mayBe, isCertain bool) {
	if len(lines) == 0 {
		return false, false
	}
	isRustThread := strings.HasPrefix(lines[0], "thread '") && !strings.HasPrefix(lines[0], "thread 'main'")
	if !isRustThread && match(lines[0]) != UncaughtException {
		return false, false
	}
	if !slices.ContainsFunc(lines, disconnected.MatchString) {
		return false, false
	}
	cause := Read(lines, "")
	if cause.Is(FailedAssertion, ProgramError, WrongState) {
		return false, false
	}
	for i := 1; i < len(lines); i++ {
		if match(lines[i]) != "" && !brokenConnection.MatchString(Headline(lines[i:])) {
			return true, false // Another thread has crashed right afterwards, perhaps for another reason.
		}
	}
	isCause := func(line string) bool {
		return strings.HasPrefix(line, "Caused by: ") && brokenConnection.MatchString(line)
	}
	namesConnection := brokenConnection.MatchString(Headline(lines)) || slices.ContainsFunc(lines, isCause)
	return true, namesConnection && cause.Kind != FailedAssertion && cause.Kind != WrongState
}
