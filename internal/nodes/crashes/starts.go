package crashes

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// This file reads the output of a process that has exited before its cluster was ready.

// These are the errors about how a program was set up.
const (
	fileError = `no such file|not found|not exist|cannot (find|open|access|allocate)|could not (find|open)` +
		`|unable to (find|open|access)|permission denied|not permitted|access denied|\b(ENOENT|EACCES)\b|enoent|eaccess`
	addressError = `in use|cannot assign|\b(EADDRINUSE|EADDRNOTAVAIL)\b|eaddr|unknown host|lookup |name resolution` +
		`|not known|connection refused`
	resourceError = `no space|out ?of ?memory|too many open`
	flagError     = `usage|\b(flag|option|argument|parameter|setting|property|env|environment|argv?)s?\b|config(uration)?\b` +
		`|(^|[\s"'(=:])--?[a-z][\w-]+|\b(unknown|unrecogni[sz]ed|unexpected) (key|switch|command)|\bis required\b`
	syntaxError = `invalid (syntax|value|literal|digit|address|port|number)|pars(e|ing)|unexpected token|expecting value` +
		`|NumberFormat|sto[idlu]|badarg`
	// A missing argument or variable can cause an index out of range or a missing key.
	lookupError  = `index ?(is )?out ?of ?(range|bounds)|IndexError|KeyError|no entry found for key`
	libraryError = `ClassNotFound|NoClassDef|UnsupportedClassVersion|ModuleNotFound|ImportError|SyntaxError|\bundef\b`
)

var (
	setupError = lazy.Compile(`(?i)` + fileError + `|` + addressError + `|` + resourceError + `|` + flagError + `|` +
		syntaxError + `|` + lookupError + `|` + libraryError)
	// commandLine matches an assertion about the command line.
	commandLine = lazy.Compile(`\barg[cv]\b`)
)

// BlamesSetup reports whether a crash, given as its first line and those after it, has the words of an error about the
// flags, files, addresses, libraries or memory of the program. That is never certain.
func BlamesSetup(report Report, lines []string) bool {
	text := strings.Join(lines, "\n")
	return commandLine.MatchString(text) || report != Assertion && setupError.MatchString(text)
}

// IsRefusal reports whether a logger has marked a line as the reason why the program ends on purpose.
func IsRefusal(line string) bool { return fatalLevel.MatchString(line) }

// fatalSignals are the signals that a process causes itself.
var fatalSignals = []string{"SIGSEGV", "SIGBUS", "SIGILL", "SIGFPE", "SIGABRT", "SIGTRAP"}

// AtStart returns the crash that only the signal or an exception shows, and the line with its reason. The report is ""
// if there is none, or if the exception is about the setup.
func AtStart(lines []string, signal string) (report Report, reason string) {
	reason, isCrash := Reason(lines)
	switch {
	case slices.Contains(fatalSignals, signal):
		return FatalSignal, reason
	case isCrash && match(reason) == "" && !setupError.MatchString(strings.Join(lines, "\n")):
		return UncaughtException, reason
	}
	return "", ""
}
