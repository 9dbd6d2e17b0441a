package simulated

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Log is the log of a simulated node. It does what the agent does for a real one: it hides the secrets, and cuts a long
// log with package logfile. It is safe for concurrent use, also by simulated processes.
type Log struct {
	mu  hooks.Mutex
	out countingWriter
	// process writes the output of the current process. It is nil before the first one starts.
	process *logfile.Writer
	// cut describes what was left out of the output of earlier processes.
	cut logfile.Cut
	// line is a buffer that Print reuses.
	line    []byte
	arrived logfile.Arrivals
}

// NewLog returns a log that writes to out.
func NewLog(out io.Writer) *Log { return &Log{out: countingWriter{Writer: out}} }

// Begin ends the output of the previous process, and begins the output of the next one.
func (l *Log) Begin(process clusters.Process) (err error) {
	defer l.mu.Lock().Unlock()
	l.endProcess()
	if l.out.size > 0 || process.Generation > 0 {
		fmt.Fprint(&l.out, loglines.Preamble(process.MarkRestarts, process.Generation))
	}
	rules := lists.Map(process.KeepLines, func(rule clusters.LogRule) logfile.Rule { return logfile.Rule(rule) })
	l.process, err = logfile.New(&l.out, l.out.size, rules)
	return err
}

// Print adds a line, and returns it without secrets.
func (l *Log) Print(line string) string {
	defer l.mu.Lock().Unlock()
	if secrets.HidesAny() { // Without its end, a line of one word would be taken for a name.
		line = strings.TrimSuffix(secrets.Hide(line+"\n"), "\n")
	}
	if l.process != nil {
		l.line = append(append(l.line[:0], line...), '\n')
		// This writer never fails.
		_, _ = l.process.Write(l.line)
		now := time.Now()
		l.arrived.Add(l.out.size, now, now)
	}
	return line
}

// Finish ends the log, and returns what was cut from it.
func (l *Log) Finish() logfile.Cut {
	defer l.mu.Lock().Unlock()
	l.endProcess()
	return l.cut
}

// Arrivals returns when the lines of a finished log were written.
func (l *Log) Arrivals() logfile.Arrivals { return l.arrived }

func (l *Log) endProcess() {
	if l.process != nil {
		l.cut = l.cut.And(l.process.Finish())
		l.process = nil
	}
}

type countingWriter struct {
	io.Writer
	size int64
}

func (w *countingWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.size += int64(n)
	return n, err
}
