package verdict

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/causes"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// blaming returns the failure with the node that its cause names. A node whose answer shows a violation may be right,
// so the title keeps that node only if the cause does.
func (f failure) blaming(c causes.Cause, result *checkers.Result, t *timeline.Timeline) failure {
	violations := evidence.Violations([]checkers.Result{*result})
	if f.kind == divergedState {
		return f.on(c.Node, f.from, f.to)
	}
	if len(violations) == 0 {
		return f
	}
	v := violations[0]
	isLoss := f.kind == string(checkers.LostWrite) || evidence.IsLoss(v)
	if c.Mechanism == evidence.DeniedWrite && v.Anomaly == checkers.UnwrittenValue {
		return deniedWrite(f, c.Node)
	}
	switch {
	case c.Node == "" && (isLoss || len(f.nodes) == 1):
		f.place = ""
		if subject, _ := evidence.Subject(v); words.IsPlain(subject.Key) {
			f.place = " of key " + subject.Key
		}
	case c.Node == "":
	case isLoss:
		w, found := t.DecisiveWrite(v)
		if found && c.Node == w.Missed.Node && c.Node != w.Leader && len(w.ReturnedLater()) > 0 {
			f.name = "Missing write" // the other nodes have it
		}
		f.place = " on " + c.Node
	case slices.Contains(f.nodes, c.Node):
		f.place = " on " + c.Node
	case len(f.nodes) > 0: // their answers only show what another node has done
		f.place = ", caused by " + c.Node
	}
	return f
}

// deniedWrite renames the read of a value whose write has failed. node has reported that wrongly, and may be empty.
func deniedWrite(f failure, node string) failure {
	f.name = "A failed write took effect"
	f.place = ""
	if node != "" {
		f.name = "A write that failed on " + node + " took effect"
	}
	return f
}

// hasClause matches a title that a further clause would make hard to read.
var hasClause = lazy.Compile(`\b(after|while|that)\b|[:,]`)

// WithSharedEvent adds to the title of an invalid run the event that separates the failed tests of a search from the
// others, if there is one and the title stays short.
func WithSharedEvent(title string, shared []evidence.SharedEvent) string {
	e, found := evidence.DecisiveEvent(shared)
	if !found || hasClause.MatchString(title) {
		return title
	}
	subject := e.Node
	if strings.HasSuffix(title, " on "+e.Node) {
		subject = "it"
	}
	longer := title + " after " + subject + " " + e.Did
	if utf8.RuneCountInString(longer) > maxTitle {
		return title
	}
	return longer
}
