package checkers

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
)

// ExitText returns the text by which an exit is recognized as a known finding: its status, and its output from the line
// that gives the reason. Earlier lines are left out, because they may be about something that the process has survived.
// If no line reads like a reason, any of them may be it.
func ExitText(exit *histories.Exit) string {
	if exit == nil {
		return ""
	}
	return strings.Join(append([]string{exit.String()}, crashes.FromReason(exit.Tail)...), "\n")
}

// Finding returns the kind and the text by which a line is recognized as a known finding.
func (l *LogLine) Finding() (kind, text string) {
	return strings.ReplaceAll(l.Kind, " ", "-"), strings.Join(l.lines(), "\n")
}

// lines returns the line together with those that follow it.
func (l *LogLine) lines() []string { return append([]string{l.Text}, l.After...) }

func (r *Run) isKnownExit(exit *histories.Exit) bool {
	return r.Known != nil && r.Known(known.Crash, ExitText(exit))
}

// known covers a finding that the user has listed.
//
// A new bug can have the same symptom as a known one. So an entry that has a cause covers nothing from before that
// cause, and a checker that cannot see past the finding does not return valid.
func (x *excuser) known(f *Finding) string {
	if f.Kind == "" {
		return ""
	}
	if x.run.Known != nil && f.matches(x.run.Known) || slices.ContainsFunc(x.run.Occurrences, f.IsExplainedBy) {
		return "it is a known finding"
	}
	return ""
}

func (f Finding) matches(isKnown func(kind, text string) bool) bool {
	return isKnown(f.Kind, f.KnownText()) || f.Class == ClassLiveness && isKnown(known.Outage, f.KnownText())
}

// IsExplainedBy reports whether the finding is one of a known bug while that occurred.
func (f Finding) IsExplainedBy(o known.Occurrence) bool {
	switch {
	case !o.Overlaps(f.From, f.To) || !f.matches(o.Matches):
		return false
	case o.To == 0:
		return true
	case f.Class == ClassLiveness: // a cause that passes early does not explain the rest of an outage
		return o.To >= f.From+(f.To-f.From)/2
	}
	// Such a cause spoils only the reads of its moment. They can be at any node, because followers forward them.
	return f.Conflict != nil && slices.ContainsFunc(f.Conflict.Core, func(op histories.Operation) bool {
		return !histories.IsUpdate(op.F, op.Input) && o.Overlaps(op.Call, op.Return)
	})
}

// knownEnd covers the timeouts that follow when a node is stopped at the cause of a known bug.
//
// A cluster that had stopped serving earlier has a bug of its own, so a timeout that ended before the stop still
// counts.
func (x *excuser) knownEnd(f *Finding) string {
	for i := range x.run.History {
		if e := &x.run.History[i]; e.Process == histories.Observer && e.F == known.EndEvent && e.Since <= f.To {
			return "the cause of a known bug had ended the test"
		}
	}
	return ""
}
