package reports

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/results"
)

// WriteAnnotations writes one workflow command of GitHub Actions for each result that is not valid and for each failure
// of the harness: an error, or a warning for unknown. The runner shows them on the job's page.
func WriteAnnotations(w io.Writer, r *Run) error {
	r = r.masked()
	var b annotations
	name := cmp.Or(r.Name, "Capsize")
	for _, problem := range r.Harness {
		b.add("error", name+": the harness failed", problem)
	}
	found := len(r.Harness) > 0
	for _, result := range r.Results {
		switch result.EffectiveVerdict() {
		case checkers.Valid:
			continue
		case checkers.Invalid:
			title := result.Checker
			if r.isDeciding(result) {
				title = r.Title
			}
			b.add("error", name+": "+title, result.Summary, "rerun: "+r.Command)
		default:
			b.add("warning", name+": "+result.Checker, result.Summary)
		}
		found = true
	}
	if r.Verdict != string(checkers.Valid) && !found {
		b.add("error", name, r.Headline)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// annotations gathers workflow commands.
type annotations struct{ strings.Builder }

// add writes an error, or a warning.
func (a *annotations) add(level, title string, lines ...string) {
	for i := range lines {
		lines[i] = safeLine(lines[i], 2000)
	}
	fmt.Fprintf(a, "::%s title=%s::%s\n", level, commandProperty(safeLine(title, 200)),
		commandData(strings.Join(lines, "\n")))
}

// WriteNightAnnotations writes an error for each kind of failure of a nightly run, the most important first. GitHub
// shows ten for each step.
func WriteNightAnnotations(w io.Writer, record *results.Night) error {
	n := night{mask.Record(record)}
	var b annotations
	for _, g := range n.groups(n.OpenBugs()) {
		lines := append([]string{g.Label() + ": " + g.What()}, lists.Map(g.Fields, fieldLine)...)
		b.add("error", g.First.Title(), lines...)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// The runner requires this escape for %, line ends, and in properties : and ,.
func commandData(s string) string {
	return strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A").Replace(s)
}

func commandProperty(s string) string {
	return strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A", ":", "%3A", ",", "%2C").Replace(s)
}

// WithoutCommands returns a writer to w that disables workflow commands in the text. GitHub's runner executes them
// where a line begins with two colons, after optional white space, and after "##[" anywhere. The writer inserts a space
// between the colons, or before the bracket. So no error of a system under test can hide the rest of a log, or set
// variables of later steps.
func WithoutCommands(w io.Writer) io.Writer { return &calmed{w: w, begins: true} }

// calmed is the state of a writer without commands: which beginning of a command the line has. The runner ignores
// invisible characters, so they do not change the state.
type calmed struct {
	w      io.Writer
	begins bool // the line has only white space and at most one colon
	colon  bool // it has the colon
	hashes int  // in a row, at the end of the line so far
}

func (c *calmed) Write(text []byte) (int, error) {
	safe := make([]byte, 0, len(text)+8)
	for _, char := range text {
		if c.endsCommand(char) {
			safe = append(safe, ' ')
		}
		safe = append(safe, char)
	}
	if _, err := c.w.Write(safe); err != nil {
		return 0, err
	}
	return len(text), nil
}

// endsCommand records the next byte, and reports whether it would complete the prefix of a command.
func (c *calmed) endsCommand(char byte) bool {
	switch {
	case char == '\n' || char == '\r':
		c.begins, c.colon, c.hashes = true, false, 0
		return false
	case char < ' ' || char >= 0x7f:
		return false
	case char == '#':
		c.begins = false
		c.hashes++
		return false
	}
	ends := char == '[' && c.hashes >= 2 || char == ':' && c.begins && c.colon
	c.hashes = 0
	switch {
	case char == ':' && c.begins && !c.colon:
		c.colon = true
	case char != ' ' || c.colon:
		c.begins = false
	}
	return ends
}
