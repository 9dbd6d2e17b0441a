package reports

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// measured are the results of a run with one fault that cost the leader, and one partition.
func measured(perSec float64, afterKill, afterPartition time.Duration) []checkers.Result {
	return []checkers.Result{
		{Checker: "availability", Verdict: checkers.Valid, Evidence: &checkers.AvailabilityEvidence{Share: 0.5, Recoveries: []checkers.Recovery{
			{ID: 1, Fault: "kill", Leader: true, AfterHit: afterKill}, {ID: 2, Fault: "partition", AfterHit: afterPartition}, {ID: 3, Fault: "kill", AfterHit: time.Hour},
		}}},
		{Checker: "statistics", Verdict: checkers.Valid, Evidence: &checkers.Statistics{
			Operations: map[string]checkers.Counts{"": {OK: 100, P50: time.Millisecond, P99: 9 * time.Millisecond}},
			Phases:     []checkers.PhaseRate{{Name: "before faults", OK: int(perSec), PerSec: perSec}, {Name: "during faults", OK: 7, PerSec: 1}},
			Under:      []checkers.FaultRate{{Fault: "kill", For: 20 * time.Second, OK: 100, PerSec: 5, P50: time.Second, P99: 2 * time.Second}},
		}},
	}
}

func TestRunsOfOneSystemArePutTogether(t *testing.T) {
	runs := []results.ComparedRun{{Seed: 1, Verdict: "valid"}, {Seed: 2, Verdict: "invalid"}, {Seed: 3, Verdict: "valid"}}
	c := results.Compared{System: "etcd", Runs: runs, Measures: rundir.Measure(
		measured(100, time.Second, 10*time.Millisecond), measured(100, 3*time.Second, -1), measured(400, 2*time.Second, 30*time.Millisecond),
	)}
	verdict := (&results.Comparison{Systems: []results.Compared{c}}).Verdict()
	if verdict != "invalid" || c.Served != 0.5 || c.P99 != 9*time.Millisecond {
		t.Errorf("%s, served %v, p99 %s", verdict, c.Served, c.P99)
	}
	if want := (rundir.Recoveries{Times: []time.Duration{time.Second, 2 * time.Second, 3 * time.Second}, Median: 2 * time.Second, Most: 3 * time.Second}); !cmp.Equal(want, c.LeaderLoss) {
		t.Errorf("a fault that did not cost the leader counts, or one that did does not: %+v", c.LeaderLoss)
	}
	if got := c.Partition.String(); got != "10.0 ms, max 30.0 ms, never 1×" {
		t.Error(got)
	}
	if c.PerSec != 200 { // 600 operations in three seconds
		t.Errorf("%v operations a second", c.PerSec)
	}
	if want := (checkers.FaultRate{Fault: "kill", For: time.Minute, OK: 300, PerSec: 5, P50: time.Second, P99: 2 * time.Second}); c.UnderFault("kill") != want {
		t.Errorf("under kill: %+v", c.UnderFault("kill"))
	}
}

func TestAComparisonNamesWhatWasNotValidAndInjectsNothing(t *testing.T) {
	hostile := "<script>alert(1)</script>"
	c := &results.Comparison{Seeds: []uint64{7}, Command: hostile, Systems: []results.Compared{
		{System: "good", Runs: []results.ComparedRun{{Seed: 7, Verdict: "valid", Headline: "Every promise was kept."}}, Measures: rundir.Measure(measured(10, time.Second, time.Second))},
		{System: hostile, Runs: []results.ComparedRun{{Seed: 7, Verdict: "invalid", Headline: "lost\x1b[2J a write " + hostile, Dir: "runs/x"}}},
	}}
	var text, page bytes.Buffer
	if err := WriteText(&text, c, false); err != nil {
		t.Fatal(err)
	}
	if err := WriteHTML(&page, c); err != nil {
		t.Fatal(err)
	}
	if s := text.String(); !strings.Contains(s, "lost?[2J a write") || strings.Contains(s, "Every promise") {
		t.Error(s)
	}
	if s := page.String(); strings.Contains(s, hostile) || strings.Contains(s, "ZgotmplZ") || !strings.Contains(s, "lost") {
		t.Error(s)
	}
}
