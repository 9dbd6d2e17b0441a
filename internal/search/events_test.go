package search

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logtime"
	"github.com/capsize-raft/capsize/internal/search/contrast"
	"github.com/capsize-raft/capsize/reports"
)

func TestOnlyTheSystemsOwnLinesBeforeTheViolationAreCompared(t *testing.T) {
	run := &reports.Run{Started: time.Now(), Nodes: []string{"n1"}, Logs: map[string]string{"n1": filepath.Join(t.TempDir(), "db.log")}}
	var log []byte
	var arrivals logtime.Arrivals
	for i, line := range []string{
		"starting the server", "transferring to n2", "dial tcp 10.0.0.2: connection refused", "transferring to n3",
		"login with password=swordfish", "compacted the log", "PANIC index is missing", "panic: index is missing", "goroutine 1 [running]:",
	} {
		log = append(log, line+"\r\n"...)
		at := run.Started.Add(time.Duration(i-1) * time.Second)
		arrivals.Add(int64(len(log)), at, at)
	}
	if err := errors.Join(os.WriteFile(run.Logs["n1"], log, 0o644), arrivals.Save(run.Logs["n1"])); err != nil {
		t.Fatal(err)
	}
	exit := &histories.Exit{Code: 2, Tail: []string{"panic: index is missing", "goroutine 1 [running]:"}}
	run.Results = []checkers.Result{{Verdict: checkers.Invalid, Evidence: &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n1", Time: 6 * time.Second, Exit: exit}}}}}
	for second, want := range map[time.Duration]string{1: "transferring to n2", 9: "transferring to n3; compacted the log"} {
		got := lists.Join(eventsBefore(run, second*time.Second), "; ", func(e contrast.Event) string { return e.Line })
		if got != want {
			t.Errorf("until %d s: %q, want %q", second, got, want)
		}
	}

	for signal, want := range map[string]string{"": "transferring to n3", "SIGKILL": "goroutine 1 [running]:"} {
		exit := &histories.Exit{Code: 1, Signal: signal, Tail: []string{"an earlier error", "compacted the log"}}
		end := checkers.ProcessEnd{Node: "n1", Time: 4 * time.Second, Exit: exit}
		run.Results = []checkers.Result{{Verdict: checkers.Invalid, Evidence: &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{end}}}}
		if events := eventsBefore(run, time.Minute); events[len(events)-1].Line != want {
			t.Errorf("after an exit with the signal %q the events are %v, want %q last", signal, events, want)
		}
	}

	for excuse, want := range map[string]string{"": "compacted the log", "known": "goroutine 1 [running]:"} {
		found := checkers.LogLine{Node: "n1", Text: "PANIC index is missing", Excused: excuse}
		run.Results = []checkers.Result{{Verdict: checkers.Invalid, Evidence: &checkers.LogsEvidence{Found: []checkers.LogLine{found}}}}
		if events := eventsBefore(run, time.Minute); events[len(events)-1].Line != want {
			t.Errorf("with the excuse %q the events are %v, want %q last", excuse, events, want)
		}
	}
}
