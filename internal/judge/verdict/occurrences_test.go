package verdict

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// staleAtSecondSix returns a run with a stale read from second 5 to 6, in which n3 has logged a line.
func staleAtSecondSix(t *testing.T, line string) *script {
	s := new(script)
	s.Started = time.Date(2026, 1, 1, 10, 0, 0, 0, time.UTC)
	s.do("write", "n1", 1)
	s.do("write", "n1", 2)
	s.do("read", "n2", 1)
	s.do("read", "n2", 2)
	s.Logs = map[string]string{"n3": filepath.Join(t.TempDir(), "db.log")}
	if err := os.WriteFile(s.Logs["n3"], []byte("started\n"+line+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *script) observe(f, key string, since time.Duration) {
	s.add(histories.Event{Process: histories.Observer, Type: histories.Info, F: f, Key: key, Node: "n3", Since: since})
}

func TestTheKindAnyExcusesNothingFromBeforeItsLine(t *testing.T) {
	for name, c := range map[string]struct {
		kind, line string
		appeared   time.Duration // 0: not recorded
		want       checkers.Verdict
	}{
		"it appeared before":     {known.Any, "damage", 2 * time.Second, checkers.Valid},
		"it appeared afterwards": {known.Any, "damage", 7 * time.Second, checkers.Invalid},
		"an earlier timestamp":   {known.Any, "2026/01/01 10:00:02 damage", 0, checkers.Valid},
		"a later timestamp":      {known.Any, "2026/01/01 12:00:07 damage", 0, checkers.Invalid},
		"buffered output":        {known.Any, "2026/01/01 10:00:02 damage", 7 * time.Second, checkers.Valid},
		"no time":                {known.Any, "damage", 0, checkers.Valid},
		"a narrower kind":        {"stale-read", "damage", 7 * time.Second, checkers.Valid},
	} {
		s := staleAtSecondSix(t, c.line)
		if c.appeared > 0 {
			s.observe(known.LogEvent, "damage", c.appeared)
		}
		if got, _, _ := s.judge(t, known.List{{Kind: c.kind, Log: "damage"}}); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestTheKindAnyExcusesNothingFromBeforeItsFault(t *testing.T) {
	for _, isBefore := range []bool{true, false} {
		s := staleAtSecondSix(t, "damage")
		if !isBefore {
			s.History = nil
		}
		for _, phase := range []histories.Phase{histories.Inject, histories.TookEffect} {
			fault := &histories.Fault{ID: 1, Name: "kill", Phase: phase, Nodes: []string{"n3"}}
			s.add(histories.Event{Process: histories.Nemesis, Type: histories.Info, Fault: fault})
		}
		s.do("write", "n1", 3)
		s.do("write", "n1", 4)
		s.do("read", "n2", 3)
		got, _, _ := s.judge(t, known.List{{Kind: known.Any, Log: "damage", Fault: "kill"}})
		if (got == checkers.Invalid) != isBefore || got == checkers.Unknown {
			t.Errorf("with a stale read before the fault: %t; %s", isBefore, got)
		}
	}
}

func TestACauseExcusesOnlyWhatItCanHaveDone(t *testing.T) {
	for name, c := range map[string]struct {
		kind, event string
		since       time.Duration
		want        checkers.Verdict
	}{
		"it lasted during the read":       {"stale-read", known.CauseEvent, 5 * time.Second, checkers.Valid},
		"it came after the read":          {"stale-read", known.CauseEvent, 7 * time.Second, checkers.Invalid},
		"its node was stopped in time":    {known.Outage, known.EndEvent, time.Second, checkers.Invalid},
		"its damage came before the read": {known.Any, known.EndEvent, time.Second, checkers.Valid},
		"its damage came after the read":  {known.Any, known.EndEvent, 7 * time.Second, checkers.Invalid},
	} {
		s := staleAtSecondSix(t, "")
		s.observe(c.event, "a-bug", c.since)
		if got, _, _ := s.judge(t, known.List{{Kind: c.kind, Cause: "a-bug"}}); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAnEndedTestNeedsNoLastPhasesButKeepsItsDoubts(t *testing.T) {
	doubted := checkers.Finding{Excuse: &checkers.Excuse{Verdict: checkers.Unknown}}
	results := []checkers.Result{
		{Checker: "liveness", Verdict: checkers.Unknown},
		{Checker: "liveness", Verdict: checkers.Invalid},
		{Checker: "linearizability", Verdict: checkers.Unknown},
		checkers.Result{Checker: "script", Verdict: checkers.Unknown}.WithFindings(doubted),
	}
	waiveNeeds(results)
	for i, r := range results {
		if (r.Verdict == checkers.Valid) != (i == 0) {
			t.Errorf("result %d is %s", i, r.Verdict)
		}
	}
}
