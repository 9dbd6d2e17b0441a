package processes

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// CauseIn is [CauseOf] for a log, of which it reads the first megabyte.
func CauseIn(ctx context.Context, path string) (string, error) {
	const maxBytes = 1 << 20
	var lines []string
	held := 0
	err := checkers.EachLine(ctx, path, func(_ int, line string) {
		held += len(line)
		if held <= maxBytes {
			lines = append(lines, line)
		}
	})
	cause, _ := crashes.Reason(lines)
	return cause, err
}

// startAbort is an unexpected exit before the cluster was ready. The zero value stands for no such exit.
type startAbort struct{ *histories.Exit }

func (a startAbort) status() string {
	if a.Exit == nil {
		return ""
	}
	return a.String()
}

// startAborts returns the first exit of each node before the first operation that is no known finding.
func startAborts(run *checkers.Run) map[string]startAbort {
	events := run.History
	aborts := make(map[string]startAbort)
	for i := 0; i < len(events) && events[i].Process < 0; i++ {
		if e := &events[i]; checkers.IsExit(e) && aborts[e.Node].Exit == nil && !isKnownExit(run, e.Exit) {
			aborts[e.Node] = startAbort{e.Exit}
		}
	}
	return aborts
}

// crash returns the crash that only the status of the exit or an exception shows, and the line with its reason.
func (a startAbort) crash() (report crashes.Report, reason string) {
	if a.Exit == nil {
		return "", ""
	}
	return crashes.AtStart(a.Tail, a.Signal)
}

func isKnownExit(r *checkers.Run, exit *histories.Exit) bool {
	return r.Known != nil && r.Known(known.Crash, checkers.ExitText(exit))
}
