package rundir

import (
	"os"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Earlier releases recorded only the last 15 lines with an exit, and only the first 500 bytes of each, which often left
// out the reason. This file takes the rest from the log of the node.
const (
	releasedTailLines = 15
	releasedEllipsis  = "…"
)

// completeTails replaces the cut output of each exit of a node by an excerpt of its log.
func (r *Run) completeTails(node string) {
	var exits []*histories.Exit
	for i := range r.History.Events {
		if e := &r.History.Events[i]; e.Exit != nil && e.Node == node {
			exits = append(exits, e.Exit)
		}
	}
	if !slices.ContainsFunc(exits, hasCutTail) {
		return
	}
	data, err := os.ReadFile(r.Logs[node])
	if err != nil {
		return // A tail that begins within a stack then has an uncertain cause.
	}
	log := strings.Split(strings.ToValidUTF8(string(data), "\uFFFD"), "\n")
	for _, exit := range exits {
		end := endOfTail(log, exit.Tail)
		if end < 0 {
			continue
		}
		if hasCutTail(exit) {
			exit.Tail = crashes.Excerpt(outputOf(log[:end], len(exit.Tail)))
		}
		log = log[end:]
	}
}

func hasCutTail(exit *histories.Exit) bool {
	isShortened := func(line string) bool { return len(line) > 490 && strings.HasSuffix(line, releasedEllipsis) }
	if slices.ContainsFunc(exit.Tail, crashes.IsOmission) {
		return false
	}
	return len(exit.Tail) == releasedTailLines || slices.ContainsFunc(exit.Tail, isShortened)
}

// endOfTail returns the index of the line that follows the first occurrence of a tail in a log, or -1.
func endOfTail(log, tail []string) int {
	for slices.ContainsFunc(tail, crashes.IsOmission) {
		tail = tail[slices.IndexFunc(tail, crashes.IsOmission)+1:]
	}
	isSame := func(logged, recorded string) bool {
		start, isShortened := strings.CutSuffix(recorded, releasedEllipsis)
		return logged == recorded || isShortened && strings.HasPrefix(logged, start)
	}
	endsAt := func(end int) bool { return end <= len(log) && slices.EqualFunc(log[end-len(tail):end], tail, isSame) }
	for end := len(tail); end > 0 && end <= len(log); end++ {
		if endsAt(end) && !endsAt(end+1) { // The frames of a recursion match several times.
			return end
		}
	}
	return -1
}

// outputOf returns the lines at the end of a log that one process has printed. A short tail had all of them.
func outputOf(log []string, tailLines int) []string {
	if tailLines < releasedTailLines {
		return log[len(log)-tailLines:]
	}
	var output crashes.Tail
	for _, line := range log {
		if strings.HasSuffix(line, loglines.Restart) {
			output = crashes.Tail{}
		} else {
			output.Add(line)
		}
	}
	return output.Lines()
}
