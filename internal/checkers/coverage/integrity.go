package coverage

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Integrity reports the damaged files of a run. It is never invalid: what is missing may hide a violation, but does not
// prove one.
type Integrity struct{}

// Name is "integrity".
func (Integrity) Name() string { return "integrity" }

// Check returns unknown if a file is damaged.
func (Integrity) Check(_ context.Context, run *checkers.Run) checkers.Result {
	reasons := lists.Map(slices.Sorted(maps.Keys(run.Damaged)), func(path string) string { return run.Damaged[path].Why })
	if len(reasons) == 0 {
		return checkers.Result{Verdict: checkers.Valid, Summary: "no file was changed after the run"}
	}
	return checkers.Result{Verdict: checkers.Unknown, Summary: "incomplete evidence: " + strings.Join(reasons, "; ")}
}
