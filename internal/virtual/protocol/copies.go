package protocol

// This file has the names that package rewrite gives to the copy of a program, and turns them back into the user's
// names. A simulator needs them for its messages, but must not compile the rewriting itself.

import (
	"regexp"
	"strings"
)

// CopyPrefix precedes the import paths of the copies. It is below Capsize's module, so that the main package may import
// the simulator.
const CopyPrefix = "github.com/capsize-raft/capsize/simulated/"

// RenamedMain is the name of the function main in the copy.
const RenamedMain = "_capsizeMain"

var generatedCaller = regexp.MustCompile(` in \S+ \(capsize\.init\.go:\d+\)`)

// OriginalPlaces removes what the rewriting has added from a text with the places at which goroutines were started.
func OriginalPlaces(text string) string {
	text = generatedCaller.ReplaceAllString(text, "")
	return strings.ReplaceAll(text, RenamedMain, "main")
}

// RestoreNames returns a stack of the copy with the names that packages and main have in the program.
func RestoreNames(stack string) string {
	return strings.NewReplacer(CopyPrefix, "", "."+RenamedMain, ".main").Replace(stack)
}
