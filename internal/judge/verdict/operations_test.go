package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestAnOperationThatFailedInsideCapsizeFailsTheHarness(t *testing.T) {
	for _, inside := range []bool{false, true} {
		events := []histories.Event{
			{Type: histories.Invoke, F: "write"},
			{Index: 1, Type: histories.Fail, F: "write", Error: "too long", Harness: inside},
		}
		run := &rundir.Run{Facts: rundir.Facts{Ended: time.Now()}, History: &histories.History{Events: events}}
		j := Judge(t.Context(), run, Options{})
		if (j.Status == rundir.StatusFailed) != inside || strings.Contains(j.Headline, "inside Capsize") != inside {
			t.Errorf("inside %t: %s: %s", inside, j.Verdict, j.Headline)
		}
	}
}
