package search

import (
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

// calibrated returns a search on a cluster that has every fault.
func calibrated(t *testing.T, plan harness.Plan) *search {
	t.Helper()
	s := newSearchOf(Options{Parallel: 1}, subjecttest.Calibrated(plan, true))
	s.ledger.stop = func() {}
	s.ledger.result.Calibration = s.subject.Calibration
	count(s.ledger.reach.sizes, subject.CalibrationNodes, true)
	return s
}
