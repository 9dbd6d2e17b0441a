package tally

import (
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/loglines"
	"github.com/capsize-raft/capsize/reports"
)

// ExitCause returns the words with which the first unexpected exit of a node gives its reason, so that two different
// crashes are two failures. It returns "" if there is none.
func ExitCause(history []histories.Event) string {
	for i := range history {
		if exit := history[i].Exit; exit != nil && exit.Excuse == "" {
			cause, _ := checkers.CauseOf(exit.Tail)
			return strings.Join(loglines.Words(reports.Lines(cause)), " ")
		}
	}
	return ""
}
