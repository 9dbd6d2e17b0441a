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
	"time"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

// CommandVariable is set by a command that wants the results. Its value is that command for a shell, up to the flags
// of go test, so that a failure can say how to repeat it.
const CommandVariable = "CAPSIZE_SIMULATION_COMMAND"

// Command returns the value of [CommandVariable].
func Command() string { return os.Getenv(CommandVariable) }

// RunsDirectory returns the directory that has the reports and the output of failed seeds.
func RunsDirectory() string { return filepath.Join(os.TempDir(), "capsize-runs") }

// StacksFile, in the run directory of a failed seed, has the stacks of the nodes that did not answer.
const StacksFile = "goroutines.txt"

// Result is what the subtest of a rule, or a search, has shown.
type Result struct {
	// Rule is empty unless Line is the result of that rule.
	Rule     string
	Line     checklist.Line
	Evidence []string
	// Verdict decides a search without a failure. For a rule, it says only why the checklist cannot pass.
	Verdict tally.Verdict
	// Failure is nil if no seed has failed.
	Failure *Failure
	// Unfit says what the types of a lab lack, so that nothing could be tested.
	Unfit string

	Tests, Decided    int
	Virtual           time.Duration
	Warnings, Caveats []string
}

// Failure is a seed that has failed.
type Failure struct {
	// Signature is equal for failures of the same kind. Only the first of them has the other fields.
	Signature string
	// Status is invalid if a checker has found a violation, or if a node has crashed.
	Status rundir.Status
	// Dir is the run directory. A seed that has crashed, hangs or cannot run has none, and is described by Title and
	// Excerpt instead.
	Dir, Title, Excerpt string
	// Output is the file with everything that the nodes have printed.
	Output string
	// Repeat and Debug are commands, and Again says how a repetition in a new process has ended.
	Repeat, Debug, Again string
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
