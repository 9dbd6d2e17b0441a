package verdict

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/causes"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// blaming returns a symptom with the node that its cause names. A node whose answer shows a violation may be right, so
// the title keeps that node only if the cause does.
func blaming(s checkers.Symptom, c causes.Cause, t *timeline.Timeline) checkers.Symptom {
	if s.Difference != nil && c.Node != "" {
		s.Place = " on " + c.Node
	}
	if s.Conflict == nil {
		return s
	}
	v := *s.Conflict
	isLoss := s.RunKind == string(checkers.LostWrite) || evidence.IsLoss(v)
	switch {
	case c.Mechanism == evidence.DeniedWrite && v.Anomaly == checkers.UnwrittenValue:
		s.Name = "A failed write took effect"
		s.Place = ""
		if c.Node != "" {
			s.Name = "A write that failed on " + c.Node + " took effect"
		}
	case c.Node == "" && (isLoss || len(s.Suspects) == 1):
		s.Place = ""
		if subject, _ := v.SubjectOperation(); words.IsPlain(subject.Key) {
			s.Place = " of key " + subject.Key
		}
	case c.Node == "":
	case isLoss:
		w, found := t.DecisiveWrite(v)
		if found && c.Node == w.Missed.Node && c.Node != w.Leader && len(w.ReturnedLater()) > 0 {
			s.Name = "Missing write" // The other nodes have it.
		}
		s.Place = " on " + c.Node
	case slices.Contains(s.Suspects, c.Node):
		s.Place = " on " + c.Node
	case len(s.Suspects) > 0: // Their answers only show what another node has done.
		s.Place = ", caused by " + c.Node
	}
	return s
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
	said := statement.New(statement.Finding(e.At), "", title)
	return said.And(statement.Comparison(e.At), " after "+subject+" "+e.Did).Title()
}
