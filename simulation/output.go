package simulation

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

const (
	maxExcerpt   = 60 // lines
	maxPreceding = 20 // lines before a crash
)

// excerpt returns the first lines of a long text.
func excerpt(text string) string {
	lines := strings.SplitN(strings.TrimSpace(text), "\n", maxExcerpt+1)
	if len(lines) > maxExcerpt {
		lines[maxExcerpt] = "…"
	}
	return strings.Join(lines, "\n")
}

// causes match what the runtime prints when a process fails, the most certain first. A line of a log can be unfinished.
var causes = []*regexp.Regexp{
	regexp.MustCompile(`(?m)^panic: |fatal error: `), regexp.MustCompile(`WARNING: DATA RACE`),
	regexp.MustCompile(`panic: .*\n(.*\n){1,3}goroutine \d+ `),
}

// causeFirst returns why a process has ended, and then the last lines before that.
func causeFirst(output string) string {
	cause := ""
	for _, pattern := range causes {
		if found := pattern.FindAllStringIndex(output, -1); found != nil {
			at := found[len(found)-1][0]
			cause = excerpt(output[at:])
			output = output[:at]
			break
		}
	}
	output = strings.TrimSpace(output)
	if output == "" {
		return cause
	}
	lines := strings.Split(output, "\n")
	last := strings.Join(lines[max(0, len(lines)-maxPreceding):], "\n")
	if cause == "" {
		return last
	}
	return cause + "\n\nthe output before that ended with:\n" + last
}

// ended stands for the checker if the process has ended.
const ended = "process"

// crash returns the message about a seed that has ended its process.
func crash(t *testing.T, plan *Plan, last message, err error, output string) message {
	last.History = nil // a crash has none
	last.decision = decision{Checker: ended, Why: err.Error(), Failed: true}
	last.Failure = fmt.Sprintf("seed %d ended the process: %v\n%s\nrepeat: %s",
		last.Seed, err, causeFirst(output), repeatLine(t, plan, last.Seed))
	return last
}

// stall returns the message about a seed that does not end. It names no checker, so the test is not made smaller:
// each attempt would take seconds.
func stall(t *testing.T, plan *Plan, last message, explanation string) message {
	why, _, _ := strings.Cut(explanation, "\n")
	last.decision = decision{Why: why, Failed: true}
	last.Failure = fmt.Sprintf("seed %d hangs: %s\nrepeat: %s",
		last.Seed, excerpt(explanation), repeatLine(t, plan, last.Seed))
	return last
}

// runsDirectory has the reports and the output of failed seeds.
func runsDirectory() string { return filepath.Join(os.TempDir(), "capsize-runs") }

// saveOutput saves what a process has printed, and returns the line that says where.
func saveOutput(t *testing.T, output string) string {
	path, err := writeOutput(t, output)
	if err != nil {
		return "\noutput: not saved: " + err.Error()
	}
	return "\noutput: " + path
}

func writeOutput(t *testing.T, output string) (path string, err error) {
	if err := rundir.MakeRuns(runsDirectory()); err != nil {
		return "", err
	}
	file, err := os.CreateTemp(runsDirectory(), files.SafeName(t.Name(), "_", '-')+"-*.log")
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(output)
	return file.Name(), errors.Join(err, file.Close())
}
