package processes

import (
	"strings"

	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// LinePattern selects lines of a log by regular expressions.
type LinePattern struct {
	Pattern string
	// Except matches the lines that are not selected although Pattern matches. It may be empty.
	Except string
	// If there are Words, each selected line contains one of them.
	Words []string
}

// Patterns returns the lines that the checker looks for, so that they can be kept when a log is cut.
func (l *Logs) Patterns() (patterns []LinePattern) {
	add := func(pattern string, words []string, except ...string) {
		if l.Ignore != nil {
			except = append(except, "(?:"+l.Ignore.String()+")")
		}
		patterns = append(patterns, LinePattern{pattern, strings.Join(except, "|"), words})
	}
	for _, p := range crashes.Patterns() {
		if except := p.Except(); except != nil {
			add(p.Line.String(), p.Words, "(?:"+except.String()+")")
		} else {
			add(p.Line.String(), p.Words)
		}
	}
	if l.Pattern != nil {
		add(l.Pattern.String(), nil)
	}
	return patterns
}
