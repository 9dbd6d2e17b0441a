package search

import (
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

// calibrated returns a search after its calibration, on a cluster that has every fault and keeps its data.
func calibrated(t *testing.T, plan plans.Plan) *search {
	t.Helper()
	s := newSearchOf(Options{Parallel: 1}, subjecttest.Calibrated(harness.Runner{}, plan, true))
	s.ledger.stop = func() {}
	s.ledger.result.Calibration = s.subject.Calibration
	// The calibration has shown that its own size works.
	countAttempt(s.ledger.reach.sizes, subject.CalibrationNodes, true)
	return s
}
