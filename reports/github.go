package reports

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// annotation is an error or a warning, which GitHub shows on the page of a job.
type annotation struct {
	level, title string
	lines        []string
	// file and line are the place in the source to which the annotation points. They may be empty.
	file, line string
}

// inWorkspace returns the path of a file in the job's checkout, and reports whether that has such a file.
func inWorkspace(file string) (path string, exists bool) {
	absolute, err := filepath.Abs(file)
	if err != nil || file == "" {
		return "", false
	}
	path, err = filepath.Rel(os.Getenv("GITHUB_WORKSPACE"), absolute)
	return filepath.ToSlash(path), err == nil && filepath.IsLocal(path) && files.Exists(absolute)
}

// WriteAnnotations writes what has failed or is undecided as workflow commands of GitHub Actions.
func WriteAnnotations[R Tested](w io.Writer, result R) error {
	// The runner requires these escapes. A safe line has no carriage return.
	data := strings.NewReplacer("%", "%25", "\n", "%0A")
	property := strings.NewReplacer("%", "%25", ":", "%3A", ",", "%2C")
	var text strings.Builder
	for _, a := range testedDocumentOf(result).annotations() {
		lines := lists.Join(a.lines, "\n", func(line string) string { return safeLine(line, 2000) })
		properties := "title=" + property.Replace(safeLine(a.title, 200))
		if path, exists := inWorkspace(a.file); exists {
			properties += ",file=" + property.Replace(safeLine(path, 500)) + ",line=" + property.Replace(safeLine(a.line, 10))
		}
		fmt.Fprintf(&text, "::%s %s::%s\n", a.level, properties, data.Replace(lines))
	}
	_, err := io.WriteString(w, text.String())
	return err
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
