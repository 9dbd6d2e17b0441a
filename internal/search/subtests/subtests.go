// Package subtests passes the results of simulation.Test to the command that has started go test, so that the command
// need not read sentences. Each result is one line of JSON in the output of the test.
package subtests

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// CommandVariable is set by a command that wants the results. Its value is that command for a shell, up to the flags
// of go test, so that a failure can say how to repeat it.
const CommandVariable = "CAPSIZE_SIMULATION_COMMAND"

// Command returns the value of [CommandVariable].
func Command() string { return os.Getenv(CommandVariable) }

// RunsDirectory returns the directory that has the reports and the output of failed seeds.
func RunsDirectory() string { return filepath.Join(os.TempDir(), "capsize-runs") }

// Result is a message of a test. Only one of its fields is set.
type Result struct {
	// Search is the directory of a search that has ended.
	Search string
	// Progress is what a search has printed.
	Progress string
	// Unfit says what the types of a lab lack, so that nothing could be tested.
	Unfit string
}

const prefix = "=== CAPSIZE "

// Write prints a result.
func Write(out io.Writer, r Result) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%s%s\n", prefix, text)
	return err
}

// Read returns the result in a line of the output of go test, if it has one.
func Read(line string) (r Result, found bool) {
	text, found := strings.CutPrefix(line, prefix)
	return r, found && json.Unmarshal([]byte(text), &r) == nil
}
