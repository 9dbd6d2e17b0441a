package tally

import (
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/reports"
)

// ExitCause returns the words with which the first unexpected exit of a node gives its reason, so that two different
// crashes are two failures. It returns "" if there is none.
func ExitCause(results []checkers.Result) string {
	for _, f := range checkers.Reported(nil, results...) {
		if end := f.Exit; end != nil && end.Exit != nil {
			cause, _ := checkers.CauseOf(end.Exit.Tail)
			return strings.Join(loglines.Words(reports.Lines(cause)), " ")
		}
	}
	return ""
}
