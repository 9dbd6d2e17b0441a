package followup

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/reports"
)

// runWithLog returns a run of one node that has logged a line in each second. The times count from the start of the
// clients, so the first line precedes them.
func runWithLog(t *testing.T) *reports.Run {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db.log")
	run := &reports.Run{Started: time.Now(), Nodes: []string{"n1"}, Logs: map[string]string{"n1": path}}
	var log []byte
	var arrivals logfile.Arrivals
	for _, line := range []struct {
		at   time.Duration
		text string
	}{
		{-time.Second, "starting the server"},
		{0, "transferring to n2"},
		{time.Second, "dial tcp 10.0.0.2: connection refused"},
		{2 * time.Second, "transferring to n3"},
		{3 * time.Second, "login with password=swordfish"},
		{4 * time.Second, "compacted the log"},
		{5 * time.Second, "PANIC index is missing"},
		{6 * time.Second, "panic: index is missing"},
		{7 * time.Second, "goroutine 1 [running]:"},
	} {
		log = append(log, line.text+"\r\n"...)
		at := run.Started.Add(line.at)
		arrivals.Add(int64(len(log)), at, at)
	}
	if err := os.WriteFile(path, log, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := arrivals.Save(path); err != nil {
		t.Fatal(err)
	}
	return run
}

// exitedAt returns the results of a run whose node has exited unexpectedly.
func exitedAt(at time.Duration, exit *histories.Exit) []checkers.Result {
	ends := []checkers.ProcessEnd{{Node: "n1", Time: at, Exit: exit}}
	return []checkers.Result{{Verdict: checkers.Invalid, Evidence: &checkers.ExitsEvidence{Ends: ends}}}
}

// lastComparedLine returns the last line of the whole log that [eventsBefore] keeps.
func lastComparedLine(t *testing.T, run *reports.Run) string {
	t.Helper()
	events := eventsBefore(run, time.Minute)
	if len(events) == 0 {
		t.Fatal("the run has no events, want at least one")
	}
	return events[len(events)-1].Line
}

func TestOnlyTheSystemsOwnLinesBeforeTheViolationAreCompared(t *testing.T) {
	run := runWithLog(t)
	tail := []string{"panic: index is missing", "goroutine 1 [running]:"}
	run.Results = exitedAt(6*time.Second, &histories.Exit{Code: 2, Tail: tail})
	// The lines about the connection, the password and the crash are omitted, and only the last transfer is kept.
	for until, want := range map[time.Duration]string{
		time.Second:     "transferring to n2",
		9 * time.Second: "transferring to n3; compacted the log",
	} {
		t.Run(fmt.Sprintf("until=%v", until), func(t *testing.T) {
			got := lists.Join(eventsBefore(run, until), "; ", func(e contrastEvent) string { return e.Line })
			if got != want {
				t.Errorf("until %s the lines are %q, want %q", until, got, want)
			}
		})
	}
}

func TestTheLastLinesOfANodeAreOmittedUnlessItWasKilled(t *testing.T) {
	run := runWithLog(t)
	// A node that exits by itself may give the reason in its last line, so the events end before "compacted the log".
	// The last line of a killed node is no reason, so nothing is cut off.
	for signal, want := range map[string]string{"": "transferring to n3", "SIGKILL": "goroutine 1 [running]:"} {
		t.Run(fmt.Sprintf("signal=%q", signal), func(t *testing.T) {
			exit := &histories.Exit{Code: 1, Signal: signal, Tail: []string{"an earlier error", "compacted the log"}}
			run.Results = exitedAt(4*time.Second, exit)
			if got := lastComparedLine(t, run); got != want {
				t.Errorf("the last line is %q, want %q", got, want)
			}
		})
	}
}

func TestTheEventsEndBeforeAForbiddenLineUnlessItIsExcused(t *testing.T) {
	run := runWithLog(t)
	for excuse, want := range map[string]string{"": "compacted the log", "known": "goroutine 1 [running]:"} {
		t.Run(fmt.Sprintf("excuse=%q", excuse), func(t *testing.T) {
			found := []checkers.LogLine{{Node: "n1", Text: "PANIC index is missing", Excused: excuse}}
			run.Results = []checkers.Result{{Verdict: checkers.Invalid, Evidence: &checkers.LogsEvidence{Found: found}}}
			if got := lastComparedLine(t, run); got != want {
				t.Errorf("the last line is %q, want %q", got, want)
			}
		})
	}
}
