package bisect

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/recurrence"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// maxEarlierVariants is far more than any bisection runs on one commit, so a larger count comes from a damaged file.
const maxEarlierVariants = 1_000_000

// Background is what the nights know about the failure of a run, beyond that run.
type Background struct {
	// Symptoms has all symptoms of the bug. If a bisection looked only for that of the run, the variants with the others
	// would decide nothing.
	Symptoms []recurrence.Identity `json:"symptoms"`
	// Variants has the [Result].Variants of an earlier bisection with the same test and symptoms. A rare bug needs more
	// variants than a short night can run, so the next one adds to them.
	Variants map[string]reports.VariantCounts `json:"variants,omitempty"`
}

// Save gives the background to all later bisections of a run.
func (b Background) Save(run harness.Directory) error {
	return rundir.WriteJSON(filepath.Join(string(run), rundir.FailureFile), b)
}

// loadBackground returns the background of a run, which is empty unless a night has saved one.
func loadBackground(run harness.Directory) (b Background, err error) {
	err = rundir.ReadJSON(filepath.Join(string(run), rundir.FailureFile), &b)
	if errors.Is(err, fs.ErrNotExist) {
		return b, nil
	}
	maps.DeleteFunc(b.Variants, func(_ string, c reports.VariantCounts) bool {
		return min(c.Failed, c.Passed, c.Inconclusive) < 0 || max(c.Failed, c.Passed, c.Inconclusive) > maxEarlierVariants
	})
	return b, err
}
