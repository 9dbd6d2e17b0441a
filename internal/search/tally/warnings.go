package tally

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// warningsPerKind bounds the warnings of a search, in which one bug may stall many tests.
const warningsPerKind = 3

// Warn records warnings. It drops a warning that adds nothing to the recorded ones of its kind, and keeps at most
// warningsPerKind of each kind.
func (t *Tally) Warn(warnings ...rundir.Warning) {
	for _, w := range warnings {
		similar := lists.Filter(t.warnings, func(other rundir.Warning) bool { return other.Kind == w.Kind })
		if len(similar) < warningsPerKind && !slices.Contains(similar, w) && hasNewField(w, similar) {
			t.warnings = append(t.warnings, w)
		}
	}
}

// HasWarning reports whether a warning of a kind was recorded.
func (t *Tally) HasWarning(kind string) bool {
	return slices.ContainsFunc(t.warnings, func(w rundir.Warning) bool { return w.Kind == kind })
}

// Warnings returns the texts of the warnings.
func (t *Tally) Warnings() []string {
	return lists.Map(t.warnings, func(w rundir.Warning) string { return w.Text })
}

// hasNewField reports whether a warning names a field that no earlier warning has named, or names none. Otherwise it is
// only a further example.
func hasNewField(w rundir.Warning, earlier []rundir.Warning) bool {
	// Fields has one field per line.
	lines := lists.Join(earlier, "\n", func(other rundir.Warning) string { return other.Fields })
	named := strings.Split(lines, "\n")
	isNew := func(field string) bool { return !slices.Contains(named, field) }
	return w.Fields == "" || slices.ContainsFunc(strings.Split(w.Fields, "\n"), isNew)
}
