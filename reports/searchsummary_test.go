package reports

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/results"
)

func TestASearchCountsElectionsOnlyIfItCanSeeThem(t *testing.T) {
	if got := eventsOf(results.Coverage{Elections: 3}); !strings.HasPrefix(got, "observed 3 elections, ") {
		t.Errorf("with elections: %s", got)
	}
	if got := eventsOf(results.Coverage{}); strings.Contains(got, "election") || !strings.Contains(got, "has named a leader") {
		t.Errorf("without elections: %s", got)
	}
}

func TestASummaryHasOnlyWhatItsHeadlineLacks(t *testing.T) {
	for _, isInHeadline := range []bool{false, true} {
		e := &results.Exploration{
			Headline: "Any words", LeftOut: []string{"disk faults"}, Obstacle: results.Obstacle{Reason: "Stopped early"},
			InHeadline: results.InHeadline{HasLeftOut: isInHeadline, HasObstacle: isInHeadline},
		}
		items := SummaryOf(e).Items
		for _, item := range []results.SummaryItem{{Key: "left out", Value: "disk faults"}, {Key: "doubt", Value: "Stopped early"}} {
			if slices.Contains(items, item) == isInHeadline {
				t.Errorf("in the headline: %t; the items are %v", isInHeadline, items)
			}
		}
	}
}
