package checkers

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// knownExcuse is why an exit or a log line is no violation if [Run].Known accepts it.
const knownExcuse = "it is a known finding"

// ExitText returns the text by which an exit is recognized as a known finding: its status, and its output from the line
// that gives the reason. Earlier lines are left out, because they may be about something that the process has survived.
func ExitText(exit *histories.Exit) string {
	if exit == nil {
		return ""
	}
	lines := lists.Map(exit.Tail, uncoloured)
	cause, _ := CauseOf(lines)
	first := len(lines)
	for i := range lines {
		if headed(lines[i:]) == cause {
			first = i
			break
		}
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

// applyKnown excuses a line that is a known finding, or with which a process has begun an exit that is one. Each exit
// excuses one line, because another bug may print the same words.
func (x *logExcuses) applyKnown(line *LogLine) {
	if x.run.Known == nil || line.verdict() == Valid {
		return
	}
	kind, text := line.Finding()
	at := slices.IndexFunc(x.knownExits, func(exit judgedExit) bool {
		return slices.ContainsFunc(tailOf(exit.Exit), func(printed string) bool {
			start, isCut := strings.CutSuffix(uncoloured(printed), "…")
			return start == line.Text || isCut && strings.HasPrefix(line.Text, start)
		})
	})
	switch {
	case at >= 0 && known.IsCrash(kind):
		x.knownExits = slices.Delete(x.knownExits, at, at+1)
	case x.run.Known(kind, text):
		line.Known = true
	default:
		return
	}
	line.Excused = knownExcuse
	line.Undecided = false
}
