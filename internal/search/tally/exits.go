package tally

import (
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/reports"
)

// ExitCause returns the reason that a node has printed at its first unexpected exit, without numbers. It lets two
// different crashes count as two failures. It returns "" if no node has exited unexpectedly.
func ExitCause(results []checkers.Result) string {
	for _, f := range checkers.Reported(nil, results...) {
		if end := f.Exit; end != nil && end.Exit != nil {
			// The second result says whether the exit was a crash, which does not matter for grouping.
			cause, _ := checkers.CauseOf(end.Exit.Tail)
			return strings.Join(loglines.Words(reports.Lines(cause)), " ")
		}
	}
	return ""
}
