package bisect

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// maxEarlierVariants is far more than any bisection runs on one commit, so a larger count comes from a damaged file.
const maxEarlierVariants = 1_000_000

// Background is what the nights know about the failure of a run, beyond that run.
type Background struct {
	// Symptoms has all symptoms that the nights have seen together with the failure. A variant with one of them counts if
	// it has the likely cause of the failure.
	Symptoms []recurrence.Identity `json:"symptoms"`
	// Followed is the way of failing that the bisection follows. If it is zero, that is the one of the run.
	Followed recurrence.Identity `json:"followed,omitzero"`
	// Variants has the [Result].Variants of an earlier bisection of the same test, which has followed the same way of
	// failing. A rare bug needs more variants than a short night can run, so the next one adds to them.
	Variants map[string]results.VariantCounts `json:"variants,omitempty"`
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
	maps.DeleteFunc(b.Variants, func(_ string, c results.VariantCounts) bool {
		counts := []int{c.Failed, c.Passed, c.Inconclusive - c.Similar, c.Similar}
		return slices.Min(counts) < 0 || slices.Max(counts) > maxEarlierVariants
	})
	if b.Followed.Kind == "" {
		// Nothing says that these variants have failed in one way.
		b.Variants = nil
	}
	return b, err
}
