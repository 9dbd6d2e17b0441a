package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/internal/checkers/processes"
)

// Assertions checks the assertions that a system reports with an SDK of Antithesis. An assertion of the types Always,
// AlwaysOrUnreachable and Unreachable must hold in every run. One that a run did not reach is listed, but no violation:
// another run may reach it.
type Assertions processes.Assertions

func (c *Assertions) Name() string { return (*processes.Assertions)(c).Name() }

func (c *Assertions) Check(ctx context.Context, run *Run) Result {
	return Result((*processes.Assertions)(c).Check(ctx, run))
}

// Assertion is an assertion in the source of a system, with its evaluations on all nodes.
type Assertion = processes.Assertion

// AssertionFailure is the first violation of an assertion on a node.
type AssertionFailure = processes.AssertionFailure

// ReadAssertions reads the output of the SDK, by node, and returns the assertions by message, and the number of
// unreadable lines. The last line of a file is not one of these: the process may have been killed while it wrote.
func ReadAssertions(ctx context.Context, files map[string][]string) ([]Assertion, int, error) {
	return processes.ReadAssertions(ctx, files)
}

// EndsProcess reports whether a line of a log is one with which a process crashes, such as the first line of a panic.
func EndsProcess(line string) bool { return processes.EndsProcess(line) }

// CauseOf returns the line with the reason of an exit among the last lines of a process, or "" if it printed none.
// crash reports whether the reason is a crash or an uncaught exception.
func CauseOf(lines []string) (cause string, crash bool) { return processes.CauseOf(lines) }

// CauseIn is [CauseOf] for a log, of which it reads the first megabyte.
func CauseIn(ctx context.Context, path string) (string, error) {
	return processes.CauseIn(ctx, path)
}

// Exits checks that no node's process exits without an excuse, such as the error of a failing disk. The harness records
// an exit as an observer's event with a [histories.Exit].
type Exits processes.Exits

func (c *Exits) Name() string { return (*processes.Exits)(c).Name() }

func (c *Exits) Check(ctx context.Context, run *Run) Result {
	return Result((*processes.Exits)(c).Check(ctx, run))
}

// LinePattern selects lines of a log by regular expressions.
type LinePattern = processes.LinePattern

// Logs searches the output of the nodes for panics, data races and failed assertions. A panic has the same
// excuses as an exit, since some programs exit that way, but no fault excuses a race. A stack trace of a handled error
// does not count.
//
// For a process that exits before the cluster is ready, the last lines decide: a failed assertion is a violation, an
// error about a flag, a file or an address is not.
type Logs processes.Logs

func (c *Logs) Name() string { return (*processes.Logs)(c).Name() }

func (c *Logs) Check(ctx context.Context, run *Run) Result {
	return Result((*processes.Logs)(c).Check(ctx, run))
}

// Patterns returns the lines that the checker looks for, so that they can be kept when a log is cut.
func (c *Logs) Patterns() []LinePattern { return (*processes.Logs)(c).Patterns() }
