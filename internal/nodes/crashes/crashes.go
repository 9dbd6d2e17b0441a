// Package crashes reads the last output of a process, and tells why the process has stopped.
//
// [Read] returns a [Cause], and says whether that is certain. The table of excuses decides which causes a fault allows.
// [Match] recognizes the single line with which a runtime reports a crash, and [Reason] finds the line to quote.
//
// Words are weak evidence, so the package is strict in one direction. A cause that a fault can excuse is certain only
// if the message is a report of the failure and claims nothing else. It is not enough that the message has the right
// words somewhere, because "assertion failed: the commit index is beyond the last entry in storage" has them too.
//
// To teach the package another runtime, add its pattern to runtimes.go and its output to testdata/outputs.txt.
package crashes

import (
	"slices"
	"strings"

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

// Read returns why a process has stopped, given its last lines and the name of the signal that ended it, if any.
func Read(lines []string, signal string) Cause {
	o := newOutput(lines)
	// A process gets SIGBUS if a mapped file cannot be read or written.
	hasBusError := signal == "SIGBUS" || slices.ContainsFunc(o.lines, busError.MatchString)
	isProgramError := programError.MatchString(signal) || o.isCrash && programError.MatchString(o.message)
	namesError := o.isCrash && faultspec.NamesInjectedError(o.message)
	if isProgramError && !hasBusError && !namesError {
		return Cause{ProgramError, true}
	}
	if programError.MatchString(o.lastWords) && !hasBusError {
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

// output is what a process has printed last, without its stack traces.
type output struct {
	lines   []string
	at      int    // at is the index of the line with the reason, or -1 if there are no lines.
	isCrash bool   // isCrash is true if that line is a crash or an uncaught exception.
	message string // message is the text that begins at that line.
	// lastWords is the message of a crash, or else the last line unless a logger has marked it as routine. A program that
	// exits by itself prints its reason last, whereas an earlier error may be one that it has survived.
	lastWords string
}

func newOutput(lines []string) output {
	o := output{lines: lists.Filter(lists.Map(lines, Plain), isMessage)}
	o.at, o.isCrash = reasonIndex(o.lines)
	if o.at < 0 {
		return o
	}
	o.message = o.messageAt(o.at)
	last := len(o.lines) - 1
	switch {
	case o.isCrash, fatalWord.MatchString(o.message):
		o.lastWords = o.message
	case !routineLevel.MatchString(o.lines[last]):
		o.lastWords = o.messageAt(last)
	}
	return o
}

// messageAt returns the message that begins at a line, without the names of source files.
func (o output) messageAt(at int) string {
	message := Headline(o.lines[at:])
	if at+1 < len(o.lines) && strings.Contains(o.lines[at+1], "what():") { // C++ prints an exception in two lines.
		message += o.lines[at+1]
	}
	return sourceFile.ReplaceAllString(message, "")
}

// readMessage returns the cause of a stop that is neither an assertion nor an error of the program.
func (o output) readMessage() Cause {
	namesError := o.namesError()
	hasStorageWords := storageAndFailure.MatchString(o.message)
	switch {
	case claimsWrongState(o.lastWords):
		isBlunt := o.isCrash || outOfRange.MatchString(o.lastWords)
		return Cause{WrongState, isBlunt && !namesError && !o.isNearError() && !reportsStorage(o.lastWords)}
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
		return Cause{OtherCrash, !o.isNearError()}
	case isTrouble(o.message):
		return Cause{OtherError, false}
	}
	return Cause{NoMessage, true}
}

// namesError reports whether an injected error belongs to the reason of the stop. Python prints the cause of an
// exception before it, and Java after it. A program that shuts down in order may print many lines after the error. But
// a line that a logger prints after a crash is from another thread.
func (o output) namesError() bool {
	lines := o.lines
	if o.isCrash {
		isPart := func(line string) bool { return Match(line) != "" || !loggerPrefix.MatchString(line) }
		lines = slices.Concat(lists.Filter(lines[o.at:], isPart), lists.Filter(lines, exception.MatchString))
	}
	return slices.ContainsFunc(lines, faultspec.NamesInjectedError)
}

// isNearError reports whether the line before the reason, or any later one, names an injected error.
func (o output) isNearError() bool {
	return slices.ContainsFunc(o.lines[max(0, o.at-1):], faultspec.NamesInjectedError)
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
