package rundir

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

func TestASimulatorThatWasKilledHasNotSavedItsHistory(t *testing.T) {
	for name, c := range map[string]struct {
		isInterrupted bool
		events        []histories.Event
		want          bool
	}{
		"it ran to its end":                {false, nil, false},
		"it was killed":                    {true, nil, true},
		"it was killed after a final read": {true, []histories.Event{{Final: true}}, false},
	} {
		r := &Run{History: &histories.History{Events: c.events}}
		r.Facts.Virtual, r.Facts.Interrupted, r.Facts.Ended = true, c.isInterrupted, time.Now()
		if r.HistoryCut() != c.want {
			t.Errorf("%s: the history counts as cut: %t", name, !c.want)
		}
	}
}
