// Package followup has the steps that follow the tests of a search. They confirm a violation that an overloaded machine
// may explain, compare a working copy with its release, and shrink, replay and explain the failures.
//
// Each step takes a result and returns one. It runs tests of its own, but changes nothing that the search owns.
package followup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// A Run runs one test, and decides whether its violation counts. It must be safe for concurrent use.
type Run func(context.Context, trial.Test) (*trial.Outcome, error)

// A Console prints the messages of a search without disturbing its line of progress. It is safe for concurrent use.
type Console struct{ progress.Line }

// NewConsole returns a console for out, which may be nil. isTerminal is true if out can replace a line.
func NewConsole(out io.Writer, isTerminal bool) *Console {
	return &Console{Out: cmp.Or[io.Writer](out, io.Discard), Terminal: isTerminal}
}

// Sayf prints a message that stays on the screen.
func (c *Console) Sayf(format string, args ...any) {
	c.Say(reports.Wrap(mask.Lines(fmt.Sprintf(format, args...)), c.Width()))
}

// Write prints an indented message. It never fails.
func (c *Console) Write(text []byte) (int, error) {
	c.Say("  " + strings.TrimSuffix(string(text), "\n"))
	return len(text), nil
}

// seedsAfter returns the seeds for the variants of a test. They have at most ten digits, because they name the runs.
func seedsAfter(t trial.Test) (next func() uint64) {
	const bound = 1 << 31
	random := rand.New(rand.NewPCG(t.Plan.Seed, t.Number))
	return func() uint64 { return 1 + random.Uint64N(bound) }
}
