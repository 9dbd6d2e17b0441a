package search

import (
	"fmt"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/explore"
)

func TestAnElectionIsSlowOnlyIfItFarExceedsTheTimeoutsOfItsSystem(t *testing.T) {
	for _, c := range []struct {
		election, start time.Duration
		timeout         string
		isSlow          bool
	}{
		{election: 20 * time.Second, start: time.Second, isSlow: true},
		{election: 20 * time.Second, start: 10 * time.Second},
		{election: 20 * time.Second, start: 10 * time.Second, timeout: "300ms", isSlow: true},
		{election: 20 * time.Second, start: time.Second, timeout: "10s"},
		{election: 20 * time.Second},
		{election: 20 * time.Second, timeout: "300ms", isSlow: true},
		{election: 2 * time.Second, start: 100 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("election=%v,start=%v,timeout=%v", c.election, c.start, c.timeout), func(t *testing.T) {
			settings := []explore.Setting{{Name: "election-timeout", Values: []string{c.timeout}}}
			got := slowElection(results.Calibration{Election: c.election, Start: c.start}, settings)
			if (got != "") != c.isSlow {
				t.Errorf("the warning is %q, want one: %t", got, c.isSlow)
			}
		})
	}
}
