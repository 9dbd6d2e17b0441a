package checkers

import (
	"bytes"
	"context"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Damage describes a file of a run that is no longer what the run recorded.
type Damage struct {
	IntactLines int    // the number of lines at its beginning that are known to be unchanged
	Why         string // names the file, and the first line that may be wrong
}

// Integrity reports the damaged files of a run. It is never invalid: what is missing may hide a violation, but does not
// prove one.
type Integrity struct{}

// Name is "integrity".
func (Integrity) Name() string { return "integrity" }

// Check returns unknown if a file is damaged.
func (Integrity) Check(_ context.Context, run *Run) Result {
	reasons := lists.Map(slices.Sorted(maps.Keys(run.Damaged)), func(path string) string { return run.Damaged[path].Why })
	if len(reasons) == 0 {
		return Result{Verdict: Valid, Summary: "no file was changed after the run"}
	}
	return Result{Verdict: Unknown, Summary: "incomplete evidence: " + strings.Join(reasons, "; ")}
}

// intactLines returns how many lines at the beginning of a file are evidence.
func (r *Run) intactLines(path string) int {
	if damage, damaged := r.Damaged[path]; damaged {
		return damage.IntactLines
	}
	return math.MaxInt
}

// lineLimit is a reader that ends after a number of lines.
type lineLimit struct {
	io.Reader
	lines int
}

func (l *lineLimit) Read(p []byte) (int, error) {
	if l.lines == 0 {
		return 0, io.EOF
	}
	n, err := l.Reader.Read(p)
	length := 0
	for line := range bytes.Lines(p[:n]) {
		length += len(line)
		if line[len(line)-1] == '\n' {
			l.lines--
		}
		if l.lines == 0 {
			return length, nil
		}
	}
	return n, err
}
