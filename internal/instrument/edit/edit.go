// Package edit inserts calls to hooks into the source of a Go library. An [Edit] names its place in a release, and
// package follow finds that place in the source at hand, which may be a changed copy. An edit adds no line, so stack
// traces keep their line numbers.
//
// A [Hook] has the edits that one check needs. [Build] makes either all of them or none, so a hook that cannot be
// placed or does not compile is lost alone. A hook that panics logs a line instead of crashing the library.
package edit

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/instrument/follow"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Argument stands in the code of an edit for the last argument of the call with which its text begins.
const Argument = follow.LastArgument

// Edit adds code at each place that it names.
type Edit struct {
	query follow.Query
	// isUnguarded is true if the code cannot stand in a function literal.
	isUnguarded bool
}

// Before returns an edit that runs code before each statement of a file that contains a text. The text must lie within
// a simple statement, or within one part of the header of a compound one.
func Before(file, text, code string) Edit {
	return Edit{query: follow.Query{Side: follow.Before, File: file, Text: text, Code: code}}
}

// After is like [Before], but runs the code after the statement.
func After(file, text, code string) Edit {
	return Edit{query: follow.Query{Side: follow.After, File: file, Text: text, Code: code}}
}

// Around returns an edit that passes the result of each call that begins with a text through a function. That function
// must not panic.
func Around(file, text, function string) Edit {
	return Edit{query: follow.Query{Side: follow.Around, File: file, Text: text, Code: function}}
}

// AtEntry returns an edit that runs code at the beginning of a function or a method.
func AtEntry(file, function, code string) Edit {
	return Edit{query: follow.Query{Side: follow.Entry, File: file, Functions: []string{function}, Code: code}}
}

// Field returns an edit that adds a field to a struct type.
func Field(file, structure, field string) Edit {
	return Edit{query: follow.Query{Side: follow.Field, File: file, Text: structure, Code: field}}
}

// In limits an edit to some functions, each of which must contain its text.
func (e Edit) In(functions ...string) Edit {
	e.query.Functions = functions
	return e
}

// Deferred lets the code run when the function returns.
func (e Edit) Deferred() Edit {
	e.query.IsDeferred = true
	return e
}

// Using declares variables for the code at the beginning of its function. The declaration must not panic.
func (e Edit) Using(declaration string) Edit {
	e.query.Prologue = declaration
	return e
}

// Returning lets the code return from the function. It must not panic then.
func (e Edit) Returning() Edit {
	e.isUnguarded = true
	return e
}

// Hook has the edits for one check.
type Hook struct {
	// Check names what is lost without the hook. It is empty if nobody needs to be told.
	Check string
	// Note is the format of a sentence that explains the loss, with one verb for its cause.
	Note  string
	Edits []Edit
	// Needs has the checks of earlier hooks of the same library, without which this one is lost too.
	Needs []string
	// OnPanic is a function that is called after a panic in the hook. It may be empty.
	OnPanic string
	// IsExact is true if the hook is lost unless every place of the release has a counterpart. Otherwise it takes the
	// places that remain, on the assumption that the others were merged or have become unnecessary.
	IsExact bool
}

// Library is the source of a module, with the hooks that it is to get.
type Library struct {
	// Dir is the directory of the source.
	Dir string
	// Release is the directory of the release from which that source was derived. It is empty if the source is a release
	// itself, or if no release is available.
	Release string
	// Sources has the files that declare what the hooks call, by their paths below Dir. They are written for the release.
	// A declaration is left out if no hook needs it.
	Sources map[string]string
	Hooks   []Hook
}

// Loss is a check whose hook is missing.
type Loss struct {
	Check string `json:"check"`
	Note  string `json:"note"`
}

// Lose returns the loss of the hook for a cause.
func (h Hook) Lose(cause error) Loss { return Loss{Check: h.Check, Note: fmt.Sprintf(h.Note, cause)} }

// ReportOf returns a file for the library with which a real process logs some losses when it starts.
func (l Library) ReportOf(losses []Loss) (path string, text []byte) {
	var lines strings.Builder
	for _, loss := range losses {
		lines.WriteString(loglines.HookFailurePrefix + loss.Check + loglines.HookFailureSeparator + loss.Note + "]\n")
	}
	const format = "package %s\n\nfunc init() { print(%q) }\n"
	name := follow.Parse(readPackage(l.Dir), nil).Name()
	return filepath.Join(l.Dir, "capsize.losses.go"), fmt.Appendf(nil, format, name, lines.String())
}

const guardFile = "capsize.guard.go"

// guardSource writes to the file descriptor, because the nodes of a simulation share the variables of package os.
const guardSource = `package hooks

import (
	"fmt"
	"syscall"
)

func capsizeRecover(check string, then func()) {
	cause := recover()
	if cause == nil {
		return
	}
	if then != nil {
		then()
	}
	if check != "" {
		note := fmt.Sprintf("The check of %s is lost, because the code that Capsize adds has panicked (%v)", check, cause)
		line := "` + loglines.HookFailurePrefix + `" + check + "` + loglines.HookFailureSeparator + `" + note + "]\n"
		_, _ = syscall.Write(syscall.Stderr, []byte(line))
	}
}
`
