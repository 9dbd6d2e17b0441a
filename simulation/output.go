package simulation

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/subtests"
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

// startOfTest matches the lines that package testing prints in a simulator.
var startOfTest = regexp.MustCompile(`(?m)^=== RUN .*\n`)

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
	output = strings.TrimSpace(startOfTest.ReplaceAllString(output, ""))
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
	last.Excerpt = causeFirst(output)
	last.Failure = fmt.Sprintf("seed %d ended the process: %v\n%s\nrepeat: %s",
		last.Seed, err, last.Excerpt, repeatLine(t, plan, last.Seed))
	return last
}

// stall returns the message about a seed that does not end. It names no checker, so the test is not made smaller:
// each attempt would take seconds.
func stall(t *testing.T, plan *Plan, last message, explanation string) message {
	why, stacks, _ := strings.Cut(explanation, "\n")
	last.Hangs = true
	last.Excerpt = excerpt(stacks)
	last.decision = decision{Why: why, Failed: true}
	last.Failure = fmt.Sprintf("seed %d hangs: %s\nrepeat: %s",
		last.Seed, excerpt(explanation), repeatLine(t, plan, last.Seed))
	return last
}

// saveOutput saves what a process has printed, and adds the place to its failure.
func (m *message) saveOutput(t *testing.T, output string) {
	path, err := writeOutput(t, output)
	if err != nil {
		path = "not saved: " + err.Error()
	}
	m.Output = path
	m.Failure += "\noutput: " + path
}

func writeOutput(t *testing.T, output string) (path string, err error) {
	if err := rundir.MakeRuns(subtests.RunsDirectory()); err != nil {
		return "", err
	}
	file, err := os.CreateTemp(subtests.RunsDirectory(), files.SafeName(t.Name(), "_", '-')+"-*.log")
	if err != nil {
		return "", err
	}
	_, err = file.WriteString(output)
	return file.Name(), errors.Join(err, file.Close())
}
