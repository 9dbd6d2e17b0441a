package statistics

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func statisticsOf(t *testing.T, minimum int, history func(l *checktest.Timeline)) checkers.Result {
	t.Helper()
	var l checktest.Timeline
	history(&l)
	return checktest.Judged(t, &Stats{MinimumOK: minimum}, l.Events)
}

func TestARunInWhichLittleWasOKIsUnknown(t *testing.T) {
	two := func(l *checktest.Timeline) {
		l.Asks("n1", 1, 2, histories.OK, false)
		l.Asks("n1", 2, 3, histories.OK, false)
		l.Asks("n1", 3, 4, histories.Info, false)
	}
	if result := statisticsOf(t, 2, two); result.Verdict != checkers.Valid {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
	if result := statisticsOf(t, 3, two); result.Verdict != checkers.Unknown || !strings.Contains(result.Summary, "only 2 ok operations") {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
	if result := statisticsOf(t, 1, func(*checktest.Timeline) {}); result.Verdict != checkers.Unknown {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
}

func TestOutcomesAndLatenciesAreCounted(t *testing.T) {
	s := checkers.Find[*checkers.Statistics](statisticsOf(t, 1, func(l *checktest.Timeline) {
		at := 0.0
		for i := range 100 {
			latency := float64(i+1) / 1000
			l.Asks("n1", at, at+latency, histories.OK, false)
			at += latency
		}
		l.Asks("n1", at, at+5, histories.Fail, false)
		l.Asks("n1", at+5, at+9, histories.Info, false)
		l.At(at+9, histories.Event{Process: l.Next, F: "write", Node: "n1", Value: histories.Int(1)})
	}))
	ms := time.Millisecond
	want := map[string]checkers.Counts{
		"":      {OK: 100, Fail: 1, Info: 2, P50: 50 * ms, P90: 90 * ms, P99: 99 * ms, Max: 100 * ms},
		"read":  {OK: 100, Fail: 1, Info: 1, P50: 50 * ms, P90: 90 * ms, P99: 99 * ms, Max: 100 * ms},
		"write": {Info: 1},
	}
	near := cmp.Comparer(func(a, b time.Duration) bool { return (a - b).Abs() < time.Microsecond })
	if diff := cmp.Diff(want, s.Operations, near); diff != "" {
		t.Error(diff)
	}
}

func TestRefusedOperationsAreExplained(t *testing.T) {
	for failed, want := range map[string]string{
		"cas":     "ok, 1 cas that found another value, 1 fail, 0 info",
		"acquire": "ok, 1 with a false condition, 1 fail, 0 info",
		"write":   "2 fail, 0 info",
	} {
		result := statisticsOf(t, 0, func(l *checktest.Timeline) {
			for process, refused := range []bool{false, failed != "write"} {
				l.At(1, histories.Event{Process: process, F: failed})
				l.At(1, histories.Event{Process: process, F: failed, Type: histories.Fail, Refused: refused})
			}
		})
		if !strings.Contains(result.Summary, want) {
			t.Errorf("%q, want %q", result.Summary, want)
		}
	}
}

func TestRatesAreSplitAtTheFaults(t *testing.T) {
	s := checkers.Find[*checkers.Statistics](statisticsOf(t, 1, func(l *checktest.Timeline) {
		l.Asks("n1", 0, 1, histories.OK, false) // before
		l.Fault(2, 1, histories.Inject, "n1")
		l.Asks("n1", 2, 3, histories.OK, false) // during the first
		l.Fault(3, 2, histories.Inject, "n2")
		l.Fault(4, 1, histories.Healed, "n1")
		l.Asks("n1", 4, 5, histories.OK, false) // during the second, which overlaps
		l.Fault(6, 2, histories.Healed, "n2")
		l.Asks("n1", 7, 8, histories.OK, false) // between
		l.Fault(10, 3, histories.Inject, "n1")
		l.Asks("n1", 10, 11, histories.Info, false)
		l.Fault(12, 3, histories.Missed, "n1")
		l.Asks("n1", 13, 14, histories.OK, true) // after
		l.Asks("n1", 15, 16, histories.OK, true)
	}))
	got := make(map[string]string)
	for _, p := range s.Phases {
		got[p.Name] = fmt.Sprintf("%.0f–%.0f s: %d, %.2f/s", p.From.Seconds(), p.To.Seconds(), p.OK, p.PerSec)
	}
	want := map[string]string{
		"before faults":  "0–2 s: 1, 0.50/s",
		"during faults":  "2–12 s: 2, 0.33/s", // 6 seconds of them
		"between faults": "6–10 s: 1, 0.25/s",
		"after faults":   "12–16 s: 2, 0.50/s",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestAFaultThatNeverHealsLastsToTheEnd(t *testing.T) {
	s := checkers.Find[*checkers.Statistics](statisticsOf(t, 1, func(l *checktest.Timeline) {
		l.Asks("n1", 0, 1, histories.OK, false)
		l.Fault(2, 1, histories.Inject, "n1")
		l.Fault(3, 1, histories.Stuck, "n1")
		l.Asks("n1", 4, 6, histories.OK, false)
	}))
	if p := s.Phases[1]; len(s.Phases) != 3 || p.OK != 1 || p.From != 2*time.Second || p.To < 6*time.Second || s.Phases[2].OK != 0 {
		t.Errorf("%+v", s.Phases)
	}
}

func TestWithoutFaultsThereIsOneRate(t *testing.T) {
	s := checkers.Find[*checkers.Statistics](statisticsOf(t, 1, func(l *checktest.Timeline) {
		for i := range 10 {
			l.Asks("n1", float64(i), float64(i+1), histories.OK, false)
		}
	}))
	if p := s.Phases[0]; len(s.Phases) != 1 || p.Name != "without faults" || p.OK != 10 || p.PerSec < 0.99 || p.PerSec > 1.01 {
		t.Errorf("%+v", s.Phases)
	}
}

func TestClientsAreMeasuredUnderEachFault(t *testing.T) {
	fault := func(l *checktest.Timeline, at float64, id int, name string, phase histories.Phase) {
		l.At(at, histories.Event{Process: histories.Nemesis, Type: histories.Info, F: name, Fault: &histories.Fault{ID: id, Name: name, Phase: phase}})
	}
	s := checkers.Find[*checkers.Statistics](statisticsOf(t, 1, func(l *checktest.Timeline) {
		l.Asks("n1", 0, 1, histories.OK, false)
		fault(l, 2, 1, "kill", histories.TookEffect)
		l.Asks("n1", 2, 2.5, histories.OK, false)
		l.Asks("n1", 2.5, 3.5, histories.OK, false)
		fault(l, 4, 1, "kill", histories.Healed)
		fault(l, 5, 2, "pause", histories.Missed)
		l.Asks("n1", 5, 6, histories.OK, false)
		fault(l, 7, 3, "kill", histories.TookEffect)
		l.Asks("n1", 7, 7.1, histories.Fail, false)
		fault(l, 9, 3, "kill", histories.Healed)
		l.Asks("n1", 9, 10, histories.OK, false)
	}))
	want := []checkers.FaultRate{{Fault: "kill", For: 4 * time.Second, OK: 2, PerSec: 0.5, P50: 500 * time.Millisecond, P99: time.Second, Failed: 1}}
	if diff := cmp.Diff(want, s.Under); diff != "" {
		t.Error(diff)
	}
}

func TestTheLatencyWithoutFaultsOmitsEachOperationThatAFaultOverlaps(t *testing.T) {
	s := checkers.Find[*checkers.Statistics](statisticsOf(t, 1, func(l *checktest.Timeline) {
		l.Asks("n1", 0, 0.5, histories.OK, false)
		// This operation begins before the fault and ends after it.
		read := histories.Event{Process: 100, F: "read", Key: "k", Node: "n1"}
		l.At(1, read)
		l.Fault(2, 1, histories.Inject, "n1")
		l.Fault(3, 1, histories.Healed, "n1")
		read.Type = histories.OK
		l.At(5, read)
		l.Asks("n1", 6, 7, histories.OK, false)
		l.Fault(8, 2, histories.Inject, "n1")
		l.Fault(9, 2, histories.Healed, "n1")
		// The throughput without faults does not count the time after the last fault either.
		l.Asks("n1", 10, 12, histories.OK, false)
	}))
	if s.CalmOK != 2 || s.CalmP99 != time.Second || s.Operations[""].P99 != 4*time.Second {
		t.Errorf("the p99 is %s without faults and %s in all, want 1s and 4s", s.CalmP99, s.Operations[""].P99)
	}
}
