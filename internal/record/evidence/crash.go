package evidence

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// CrashOutput is what a process has printed about its own exit. It is part of that exit, and no event before it.
type CrashOutput struct {
	lines   []string
	message string // the first words of the reason
	since   time.Duration
}

// CrashOutputOf returns the output of an exit at a time.
func CrashOutputOf(exit *histories.Exit, at time.Duration) CrashOutput {
	const (
		longest     = time.Second // that a process takes to exit
		enoughWords = 6           // the prefix of a logger can displace further ones
	)
	reason, isCrash := crashes.Reason(exit.Tail)
	o := CrashOutput{lines: []string{reason}, since: at - longest}
	if isCrash {
		o.lines = strings.Split(checkers.ExitText(exit), "\n")
	} else if exit.Signal == "" && len(exit.Tail) > 0 { // its last line may be the reason without the words of an error
		o.lines = append(o.lines, exit.Tail[len(exit.Tail)-1])
	}
	message := loglines.Words(strings.TrimPrefix(reason, "panic: "))
	o.message = strings.Join(message[:min(len(message), enoughWords)], " ")
	return o
}

// Has reports whether a line of that process is part of the output. A logger may print a message before it panics with
// it, so that line is too.
func (o CrashOutput) Has(line string, at time.Duration) bool {
	line = strings.TrimSpace(strings.TrimSuffix(line, "…"))
	if at < o.since || line == "" {
		return false
	}
	isLine := func(own string) bool { return strings.HasPrefix(strings.TrimSpace(own), line) }
	hasMessage := strings.Contains(o.message, " ") && strings.Contains(strings.Join(loglines.Words(line), " "), o.message)
	return hasMessage || slices.ContainsFunc(o.lines, isLine)
}
