package lifecycles

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

func TestOnlyPromisedFaultsAreDrawn(t *testing.T) {
	// Each promise is mapped to the faults with which its tests begin, in alphabetical order.
	for promise, want := range map[string]string{
		"":                    "",
		traits.LateNode:       "late-start",
		traits.EarlyPartition: "partition",
		traits.EarlyCrash:     "kill kill-at",
		traits.EmptyNode:      "amnesia partition",
	} {
		t.Run(fmt.Sprintf("promise=%v", promise), func(t *testing.T) {
			of := subjecttest.Calibrated(harness.DefaultPlan(), true)
			of.System.Survives = strings.Fields(promise)
			s := New(of)
			var faults []string
			for range 4 {
				next, err := s.Next()
				if err != nil {
					t.Fatal(err)
				}
				if next != nil {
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
