package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/reports"
)

// labCount reads the output of go test, which ends with a line for each subtest instead of a count.
type labCount struct {
	line           []byte // that is not complete yet
	rules          string // the count that the checklist has logged
	passed, failed int    // tests without their subtests
}

var rulesCount = lazy.Compile(`\d+ rules?: \d+ held.* not applicable`)

// maxLabLine is how many bytes of a line are read.
const maxLabLine = 1000

// Write never fails.
func (c *labCount) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		c.line = append(c.line, part[:min(len(part), maxLabLine-len(c.line))]...)
		if bytes.HasSuffix(part, []byte("\n")) {
			c.read(string(c.line))
			c.line = c.line[:0]
		}
	}
	return len(p), nil
}

func (c *labCount) read(line string) {
	switch {
	case strings.HasPrefix(line, "--- PASS: "):
		c.passed++
	case strings.HasPrefix(line, "--- FAIL: "):
		c.failed++
	case strings.HasPrefix(line, " "): // a test has logged it
		c.rules = cmp.Or(rulesCount.FindString(line), c.rules)
	}
}

// summary returns the last lines of the command. It has none if no test has ended, or if the output is JSON.
func (c *labCount) summary() string {
	switch {
	case strings.Contains(c.rules, " 0 not reached"):
		return "\n" + c.rules + "\n"
	case c.rules != "":
		return "\nFor a rule that was not reached, see " + reports.Troubleshooting + ".\n" + c.rules + "\n"
	case c.passed+c.failed > 0:
		return fmt.Sprintf("\n%s: %d passed, %d failed\n", reports.Plural(c.passed+c.failed, "test"), c.passed, c.failed)
	}
	return ""
}
