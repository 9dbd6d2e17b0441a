package search

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/plans"
)

func TestOnlyASearchWithACalibrationSaysThatItCalibrates(t *testing.T) {
	for isNear, want := range map[bool]string{false: "measuring the system", true: "0 tests"} {
		t.Run(fmt.Sprintf("isNear=%v", isNear), func(t *testing.T) {
			s := newSearch(harness.Runner{}, Options{Plan: plans.Default(), Budget: time.Hour, Near: isNear})
			s.subject.Started = time.Now()
			if got := s.ledger.progressLine(); !strings.Contains(got, want) {
				t.Errorf("the progress is %q, want %q in it", got, want)
			}
		})
	}
}
