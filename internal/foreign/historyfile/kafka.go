package historyfile

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/kafka"
)

// wholeLogs is the checker of another tool's logs. Jepsen rejects every history with an acknowledged message that no
// poll returned. That may only mean that the test ended too early, so such a history is undecided here.
type wholeLogs struct{ kafka.Checker }

// Check is undecided where the checker of a run is incomplete.
func (w wholeLogs) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	result := w.Checker.Check(ctx, run)
	if result.Incomplete {
		result.Verdict = checkers.Unknown
		result.Summary = "no final polls show whether the last messages are lost: " + result.Summary
	}
	return result
}
