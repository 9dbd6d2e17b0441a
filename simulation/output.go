package simulation

import (
	"regexp"
	"strings"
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

// recordExit records that a simulator has ended with some output.
func (o *outcome) recordExit(exit error, output string) {
	o.Exit = exit.Error()
	o.LastOutput = causeFirst(output)
	if first, _, _ := strings.Cut(o.LastOutput, "\n"); causes[0].MatchString(first) {
		o.Crash = first
	}
}
