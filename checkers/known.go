package checkers

import (
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// ExitText returns the text by which an exit is recognized as a known finding: its status, and its output from the line
// that gives the reason. Earlier lines are left out, because they may be about something that the process has survived.
// If no line reads like a reason, any of them may be it.
func ExitText(exit *histories.Exit) string {
	if exit == nil {
		return ""
	}
	lines := lists.Map(exit.Tail, uncoloured)
	first, crashed := causeIndex(lines)
	isReason := first >= 0 && isTrouble(lines[first])
	if !crashed && !isReason {
		first = 0
	}
	return strings.Join(append([]string{exit.String()}, lines[first:]...), "\n")
}

// Finding returns the kind and the text by which a line is recognized as a known finding.
func (l *LogLine) Finding() (kind, text string) {
	return strings.ReplaceAll(l.Kind, " ", "-"), strings.Join(append([]string{l.Text}, l.After...), "\n")
}

func (r *Run) isKnownExit(exit *histories.Exit) bool {
	return r.Known != nil && r.Known(known.Crash, ExitText(exit))
}

func (x *excuser) known(f *Finding) string {
	if x.run.Known == nil || f.Kind == "" {
		return ""
	}
	if x.run.Known(f.Kind, f.KnownText()) || f.Class == ClassLiveness && x.run.Known(known.Outage, f.KnownText()) {
		return "it is a known finding"
	}
	return ""
}
