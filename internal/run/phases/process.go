package phases

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/logtime"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// Prepare adds to the process of a node the plan's environment, the values of its secrets, and the rules for its log.
func (p *Plan) Prepare(process clusters.Process, can *systems.Capabilities, steps []schedule.Step) clusters.Process {
	process.Env = slices.Concat(process.Env, p.NodeEnv) // of two values the last counts
	if causes := p.Known.Causes(); len(causes) > 0 {
		process.Env = append(process.Env, openbugs.Variable+"="+strings.Join(causes, ","))
	}
	process.KeepLines = slices.Concat(process.KeepLines, p.linesToKeep(can, steps))
	process.MarkRestarts = cmp.Or(can.RoleLine, can.VoteLine, can.ApplyLine) != nil
	process = secrets.Rewrite(process, secrets.Expand)
	process.Secrets = append(secrets.All(), process.Secrets...)
	return process
}

// linesToKeep selects the lines that the checkers and the triggers of the schedule need from a log that is cut.
func (p *Plan) linesToKeep(can *systems.Capabilities, steps []schedule.Step) (rules []clusters.LogRule) {
	compile := func(text string) *regexp.Regexp {
		if pattern, err := regexp.Compile(text); err == nil && text != "" { // a valid plan has no other patterns
			return pattern
		}
		return nil
	}
	logs := checkers.Logs{Pattern: compile(p.LogPattern), Ignore: compile(p.LogIgnore)}
	for _, pattern := range logs.Patterns() {
		rules = append(rules, clusters.LogRule(pattern))
	}
	for _, line := range []*regexp.Regexp{can.LeaderLine, can.RoleLine, can.VoteLine, can.ApplyLine} {
		if line != nil {
			rules = append(rules, clusters.LogRule{Pattern: line.String()})
		}
	}
	seen := make(map[string]bool)
	for _, step := range steps {
		for _, trigger := range []*schedule.Trigger{step.When, step.Until} {
			if trigger != nil && trigger.Log != "" && !seen[trigger.Log] {
				seen[trigger.Log] = true
				rules = append(rules, clusters.LogRule{Pattern: trigger.Log})
			}
		}
	}
	return rules
}

// DescribeCut returns the note for a log that was cut.
func DescribeCut(node string, cut logfile.Cut) string {
	kept := "every line that a checker or a trigger looks for"
	if cut.Matches {
		kept = "only some of the lines that a checker or a trigger looks for, because there were too many"
	}
	return fmt.Sprintf(
		"%.1f MiB were cut from the log of %s; it keeps its first %d MiB, the last lines before each exit, and %s",
		float64(cut.Bytes)/(1<<20), node, logfile.HeadSize>>20, kept)
}

// Log is the log of a simulated node. It does what the agent does for a real one: it hides the secrets, and cuts a long
// log with package logfile. It is safe for concurrent use, also by simulated processes.
type Log struct {
	mu      sync.Mutex
	out     countingWriter
	process *logfile.Writer // nil before the first process
	cut     logfile.Cut     // by the processes that have ended
	line    []byte          // is used again for each line
	arrived logtime.Arrivals
}

// NewLog returns a log that writes to out.
func NewLog(out io.Writer) *Log { return &Log{out: countingWriter{Writer: out}} }

// Begin ends the output of the previous process, and begins that of the next one, which [Plan.Prepare] has returned.
func (l *Log) Begin(process clusters.Process) (err error) {
	defer hooks.Leave().Enter()
	l.mu.Lock()
	defer l.mu.Unlock()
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
	defer hooks.Leave().Enter()
	line = secrets.Hide(line)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.process != nil {
		l.line = append(append(l.line[:0], line...), '\n')
		_, _ = l.process.Write(l.line) // it never fails
		now := time.Now()
		l.arrived.Add(l.out.size, now, now)
	}
	return line
}

// Finish ends the log, and returns what it lacks.
func (l *Log) Finish() logfile.Cut {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endProcess()
	return l.cut
}

// Arrivals returns when the lines of a finished log were written.
func (l *Log) Arrivals() logtime.Arrivals { return l.arrived }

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
