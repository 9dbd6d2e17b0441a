package sources

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

func TestOnlyPromisedFaultsAreDrawn(t *testing.T) {
	// Each promise is mapped to the faults with which its tests begin, in alphabetical order.
	for promise, want := range map[string]string{
		"":                      "",
		declared.LateNode:       "late-start",
		declared.EarlyPartition: "partition",
		declared.EarlyCrash:     "kill kill-at",
		declared.EmptyNode:      "amnesia partition",
	} {
		t.Run(fmt.Sprintf("promise=%v", promise), func(t *testing.T) {
			of := subjecttest.Calibrated(harness.Runner{}, plans.Default(), true)
			of.System.Survives = strings.Fields(promise)
			nextTest := nextOf(t, nil, NewLifecycles(of))
			var faults []string
			for range 4 {
				if next := nextTest(); next != nil {
					faults = append(faults, next.Faults.Steps[0].Fault)
				}
			}
			slices.Sort(faults)
			if got := strings.Join(slices.Compact(faults), " "); got != want {
				t.Errorf("%q draws %q, want %q", promise, got, want)
			}
		})
	}
}

func TestAStalledDiskOutlastsTheTimeInWhichAQuorumMustServe(t *testing.T) {
	plan := plans.Default()
	space, err := harness.Space(&plan)
	if err != nil {
		t.Fatal(err)
	}
	of := subjecttest.Calibrated(harness.Runner{}, plan, true)
	of.System.Survives = []string{declared.StalledDisk}
	of.System.ServeWithin = space.ServeWithin
	next, err := NewLifecycles(of).next()
	if err != nil || next == nil {
		t.Fatalf("%v, %v", next, err)
	}
	limit, err := time.ParseDuration(next.Plan.ServeWithin)
	if stall := next.Faults.Steps[0]; err != nil || stall.Duration <= limit || next.Plan.TimeLimit <= stall.Duration {
		t.Errorf("the stall lasts %s of %s, and the limit is %q", stall.Duration, next.Plan.TimeLimit, next.Plan.ServeWithin)
	}
}
