package processes

import (
	"context"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// EndsProcess reports whether a line of a log is one with which a process crashes, such as the first line of a panic.
func EndsProcess(line string) bool { return crashes.EndsProcess(line) }

// CauseOf returns the line with the reason of an exit among the last lines of a process, or "" if it printed none.
// crash reports whether the reason is a crash or an uncaught exception.
func CauseOf(lines []string) (cause string, crash bool) { return crashes.Reason(lines) }

// CauseIn is [CauseOf] for a log, of which it reads the first megabyte.
func CauseIn(ctx context.Context, path string) (string, error) {
	const maxBytes = 1 << 20
	var lines []string
	held := 0
	err := check.EachLine(ctx, path, func(_ int, line string) {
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
func startAborts(run *check.Run) map[string]startAbort {
	events := run.History
	aborts := make(map[string]startAbort)
	for i := 0; i < len(events) && events[i].Process < 0; i++ {
		if e := &events[i]; check.IsExit(e) && aborts[e.Node].Exit == nil && !isKnownExit(run, e.Exit) {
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

func isKnownExit(r *check.Run, exit *histories.Exit) bool {
	return r.Known != nil && r.Known(known.Crash, check.ExitText(exit))
}
