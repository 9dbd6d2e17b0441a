package search

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/reports"
)

func TestAnElectionIsSlowOnlyIfItFarExceedsTheTimeoutsOfItsSystem(t *testing.T) {
	for _, c := range []struct {
		election, start time.Duration
		timeout         string
		isSlow          bool
	}{
		{20 * time.Second, time.Second, "", true},
		{20 * time.Second, 10 * time.Second, "", false},
		{20 * time.Second, 10 * time.Second, "300ms", true},
		{20 * time.Second, time.Second, "10s", false},
		{20 * time.Second, 0, "", false},
		{20 * time.Second, 0, "300ms", true},
		{2 * time.Second, 100 * time.Millisecond, "", false},
	} {
		settings := []explore.Setting{{Name: "election-timeout", Values: []string{c.timeout}}}
		if got := slowElection(reports.Calibration{Election: c.election, Start: c.start}, settings); (got != "") != c.isSlow {
			t.Errorf("%+v: the warning is %q, want one: %t", c, got, c.isSlow)
		}
	}
}
