package traces

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
)

func TestOnlyAViolationBeforeTheFirstGapCounts(t *testing.T) {
	// edited replaces the last line of n1's trace, its commit.
	edited := func(run *checkers.Run, by func(commit string) string) *checkers.Run {
		text, err := os.ReadFile(run.Traces["n1"])
		if err != nil {
			t.Fatal(err)
		}
		at := strings.Index(string(text), `{"seq":3`)
		if err := os.WriteFile(run.Traces["n1"], []byte(string(text[:at])+by(string(text[at:]))), 0o644); err != nil {
			t.Fatal(err)
		}
		run.History = []histories.Event{{Type: histories.OK, F: "read", Node: "n1", Final: true}}
		return run
	}
	changed := timed(t, 20, 10)
	changed.Damaged = map[string]checkers.Damage{changed.Traces["n1"]: {IntactLines: 2, Why: "trace.jsonl has changed"}}
	for name, c := range map[string]struct {
		run  *checkers.Run
		want checkers.Verdict
		says string
	}{
		"an unreadable line":        {edited(timed(t, 10, 20), func(s string) string { return "garbage\n" + s }), checkers.Unknown, "trace.jsonl:3"},
		"a trace that ends early":   {edited(timed(t, 10, 20), func(string) string { return "" }), checkers.Unknown, "trace.jsonl:2 is the last event"},
		"a changed line":            {changed, checkers.Unknown, "has changed"},
		"garbage after a violation": {edited(timed(t, 20, 10), func(s string) string { return s + "garbage\n" + s }), checkers.Invalid, tooEarly},
	} {
		if r := (&Invariants{OneClock: true}).Check(t.Context(), c.run); r.Verdict != c.want || !strings.Contains(r.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

func TestAStartWithAUsedNumberIsAViolationOnlyInAnIntactSimulation(t *testing.T) {
	run := timed(t, 20, 10)
	delete(run.Traces, "n2")
	var text string
	for at, seq := range []int{1, 1, 2, 1, 2} {
		line := []string{begins, `"ev":"append","i":1,"t":1,"h":"00000000000000aa"`}[seq-1]
		text += fmt.Sprintf(`{"seq":%d,"time":%d,"inc":%d,"node":"n1#1",%s}`+"\n", seq, at+1, min(at+1, 2), line)
	}
	if err := os.WriteFile(run.Traces["n1"], []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	run.Nodes = run.Nodes[:1]
	if r := (&Invariants{OneClock: true}).Check(t.Context(), run); r.Verdict != checkers.Invalid {
		t.Errorf("simulated: %s: %s", r.Verdict, r.Summary)
	}
	if r := (&Invariants{SharedClock: true}).Check(t.Context(), run); r.Verdict != checkers.Unknown {
		t.Errorf("real: %s: %s", r.Verdict, r.Summary)
	}
	run.Damaged = map[string]checkers.Damage{run.Traces["n1"]: {IntactLines: 2, Why: "trace.jsonl has changed"}}
	if r := (&Invariants{OneClock: true}).Check(t.Context(), run); r.Verdict != checkers.Unknown {
		t.Errorf("damaged: %s: %s", r.Verdict, r.Summary)
	}
}

func TestAnUnreadableLogDoesNotHideThePanicOfAnotherNode(t *testing.T) {
	run := checktest.Logged(t, "panic: bug")
	run.Logs["n0"] = filepath.Join(t.TempDir(), "gone.log")
	if r := new(processes.Logs).Check(t.Context(), run); r.Verdict != checkers.Invalid {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}
