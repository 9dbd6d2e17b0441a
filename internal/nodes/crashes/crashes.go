// Package crashes reads the last output of a process, and tells why the process has stopped.
//
// [Read] returns a [Cause], and says whether that is certain. The table of excuses decides which causes a fault allows.
// match recognizes the single line with which a runtime reports a crash, and [Reason] finds the line to quote.
// [Excerpt] shortens a long output without changing its cause.
//
// Words are weak evidence, so the package is strict in one direction. A cause that a fault can excuse is certain only
// if the message is a report of the failure and claims nothing else. It is not enough that the message has the right
// words somewhere, because "assertion failed: the commit index is beyond the last entry in storage" has them too.
//
// To teach the package another runtime, add its pattern to runtimes.go and a program to testdata/programs.
package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Kind is a class of reasons for which a process stops.
type Kind string

// A correct program may stop for these reasons if a fault provokes it.
const (
	// InjectedError means that the process names an error of the operating system that faults inject.
	InjectedError Kind = "injected-error"
	// FailedStorage means that the process says in words of its own that its storage has failed.
	FailedStorage Kind = "failed-storage"
	// Stall means that a watchdog has ended the process, because an operation did not return in time.
	Stall Kind = "stall"
	// NoMessage means that the process has neither crashed nor reported an error.
	NoMessage Kind = "no-message"
)

// These reasons do not point to a fault.
const (
	// OtherError means that the process has exited with an error that this package does not know. It is never certain.
	OtherError Kind = "other-error"
	// OtherCrash means that the process has panicked with a message that this package does not know.
	OtherCrash Kind = "other-crash"
	// WrongState means that the message describes a state that must not occur, without calling that an assertion.
	WrongState Kind = "wrong-state"
	// FailedAssertion means that an assertion has failed which is not about the result of a failed call.
	FailedAssertion Kind = "failed-assertion"
	// ProgramError is an error such as a nil dereference, with which no program stops on purpose.
	ProgramError Kind = "program-error"
)

// Cause is why a process has stopped, according to its output.
type Cause struct {
	Kind Kind
	// IsCertain is false if the output also allows another reading, such as a panic right after a logged disk error.
	IsCertain bool
}

// Is reports whether the cause is certainly of one of the kinds.
func (c Cause) Is(kinds ...Kind) bool { return c.IsCertain && slices.Contains(kinds, c.Kind) }

func (c Cause) isDeliberate() bool { return c.Is(InjectedError, FailedStorage, Stall, NoMessage) }

// Read returns why a process has stopped, given its last lines and the name of the signal that ended it, if any.
func Read(lines []string, signal string) Cause {
	cause, _ := parse(lines).read(signal)
	return cause
}

// output is some consecutive messages, which are read as the last ones of a process.
type output struct {
	messages []message
	lines    []string // lines has the texts of the messages.
	at       int      // at is the index of the message with the reason, or -1 if there are none.
	isCrash  bool     // isCrash is true if that message is a crash or an exception.
	// chain has the text that begins at that message, and the exceptions that have caused it. message joins them.
	chain   []string
	message string
	// lastWords is the message of a crash, or else the last line unless a logger has marked it as routine. A program that
	// exits by itself prints its reason last, whereas an earlier error may be one that it has survived.
	lastWords string
}

func newOutput(messages []message) output {
	o := output{messages: lists.Filter(messages, func(m message) bool { return m.role != heading })}
	o.lines = lists.Map(o.messages, func(m message) string { return m.text })
	o.at, o.isCrash = reasonIndex(o.messages)
	if o.at < 0 {
		return o
	}
	o.chain = []string{o.messageAt(o.at)}
	for i := range o.messages {
		if i != o.at && o.isInChain(i) {
			o.chain = append(o.chain, o.messageAt(i))
		}
	}
	o.message = strings.Join(o.chain, "\n")
	last := len(o.lines) - 1
	switch {
	case o.isCrash, fatalWord.MatchString(o.message):
		o.lastWords = o.message
	case !routineLevel.MatchString(o.lines[last]):
		o.lastWords = o.messageAt(last)
	}
	return o
}

// isInChain reports whether the message at an index is the reason, or an exception that has caused it.
func (o output) isInChain(at int) bool {
	return at == o.at || o.messages[at].role == causing && o.messages[at].report == o.messages[o.at].report
}

// sourceFile matches a place in the source, whose name is no message.
var sourceFile = lazy.Compile(`\S+\.(c|cc|cpp|h|rs|go|zig):\d+`)

// messageAt returns the message that begins at a line, without the names of source files.
func (o output) messageAt(at int) string {
	message := Headline(o.lines[at:])
	if at+1 < len(o.lines) && strings.Contains(o.lines[at+1], "what():") { // C++ prints an exception in two lines.
		message += o.lines[at+1]
	}
	return sourceFile.ReplaceAllString(message, "")
}

// read returns the cause that the messages show.
func (o output) read(signal string) Cause {
	// A process gets SIGBUS if a mapped file cannot be read or written.
	hasBusError := signal == "SIGBUS" || slices.ContainsFunc(o.lines, busError.MatchString)
	namesError := o.isCrash && faultspec.NamesInjectedError(o.message)
	isProgramError := func(text string) bool {
		return programError.MatchString(text) && !faultspec.NamesInjectedError(text)
	}
	switch {
	case hasBusError:
	case programError.MatchString(signal) && !namesError:
		return Cause{ProgramError, true}
	case o.isCrash && slices.ContainsFunc(o.chain, isProgramError):
		return Cause{ProgramError, o.messages[o.at].isUncaught || !o.mayBeSurvived()}
	case programError.MatchString(o.lastWords):
		// The program has recovered from its own panic, and may have printed it together with the injected error.
		return Cause{ProgramError, false}
	}
	if cause, isAssertion := o.readAssertions(); isAssertion {
		return cause
	}
	if hasBusError && !namesError {
		return Cause{FailedStorage, true}
	}
	return o.readMessage()
}

// mayBeSurvived reports whether the reason is an exception, after which the program has given another reason to stop.
func (o output) mayBeSurvived() bool {
	if !o.isCrash {
		return false
	}
	reason := o.messages[o.at]
	return reason.role == thrown && slices.ContainsFunc(o.messages[o.at:], func(m message) bool {
		return m.report != reason.report && isReasonToStop(m.text)
	})
}

func isReasonToStop(line string) bool {
	return (faultspec.NamesInjectedError(line) || reportsStorage(line) || isStallReport(line)) &&
		!routineLevel.MatchString(line) && !disconnected.MatchString(line)
}

// isOtherCrashCertain reports whether a crash with unknown words has nothing to do with a fault.
func (o output) isOtherCrashCertain() bool {
	reason := o.messages[o.at]
	if o.isNearError() || o.mayBeSurvived() || reason.mayBeOfError || erlangShutdown.MatchString(reason.text) {
		return false
	}
	// A logger prints its own message before an exception that the program has caught.
	isLogged := reason.role == thrown && !reason.isUncaught && o.at > 0
	if !isLogged {
		return true
	}
	before := o.lines[o.at-1]
	isWarning := !reason.followsStack && routineLevel.MatchString(before)
	return !isWarning && !isReasonToStop(before)
}

// readMessage returns the cause of a stop that is neither an assertion nor an error of the program.
func (o output) readMessage() Cause {
	namesError := o.namesError()
	hasStorageWords := storageAndFailure.MatchString(o.message)
	switch {
	case claimsWrongState(o.lastWords):
		isBlunt := o.isCrash || outOfRange.MatchString(o.lastWords)
		mayBeOfStorage := reportsStorage(o.lastWords) || o.mayBeSurvived()
		return Cause{WrongState, isBlunt && !namesError && !o.isNearError() && !mayBeOfStorage}
	case namesError:
		return Cause{InjectedError, true}
	case o.reportsStall():
		return Cause{Stall, true}
	case reportsStorage(o.message):
		return Cause{FailedStorage, !claimsWrongState(o.message) && !twoPositions.MatchString(o.message)}
	case hasStorageWords:
		return Cause{FailedStorage, false}
	case followsPanic.MatchString(o.message):
		return Cause{NoMessage, true}
	case outOfRange.MatchString(o.message):
		return Cause{WrongState, true}
	case o.isCrash && o.at > 0 && isStallReport(o.lines[o.at-1]):
		return Cause{Stall, false}
	case o.isCrash:
		return Cause{OtherCrash, o.isOtherCrashCertain()}
	case isTrouble(o.message):
		return Cause{OtherError, false}
	}
	return Cause{NoMessage, true}
}

// namesError reports whether an injected error belongs to the reason of the stop. A program that shuts down in order
// may print many lines after the error.
func (o output) namesError() bool {
	if !o.isCrash {
		return slices.ContainsFunc(o.lines, faultspec.NamesInjectedError)
	}
	reason := o.messages[o.at]
	isBeforeStack := true
	for i, m := range o.messages {
		isBeforeStack = isBeforeStack && (i <= o.at || !m.followsStack && !m.isUncaught)
		belongs := false
		switch {
		case m.report == reason.report && m.role == handled:
			// A handler that divides by zero has the error above it too, so the handler must have raised the exception.
			belongs = reason.isRaised
		case m.report == reason.report:
			belongs = true
		case i < o.at, m.isUncaught:
		case m.role == crash: // A logger prints its line before it panics.
			belongs = true
		default: // A line with the prefix of a logger is from another thread.
			belongs = !loggerPrefix.MatchString(m.text) && (isBeforeStack || reason.role == thrown && !reason.isUncaught)
		}
		if belongs && faultspec.NamesInjectedError(m.text) {
			return true
		}
	}
	return false
}

// isNearError reports whether an injected error is in the report before the reason, in any later message, or in an
// earlier exception.
func (o output) isNearError() bool {
	for i, m := range o.messages {
		isNear := i >= o.at-1 || m.report >= o.messages[o.at].report-1 || m.isException()
		if isNear && faultspec.NamesInjectedError(m.text) {
			return true
		}
	}
	return false
}

// reportsStall reports whether a watchdog has given the reason of the stop. If the process has not crashed, it may have
// printed more lines while it shut down, but no further error.
func (o output) reportsStall() bool {
	if o.isCrash {
		return isStallReport(o.message)
	}
	lines := o.lines
	if isTrouble(o.message) {
		lines = lines[o.at:]
	}
	return slices.ContainsFunc(lines, isStallReport)
}
