package traces

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
)

// timed writes the traces of two nodes: n1 commits entry 1 at one time, and n2 follows at another.
func timed(t *testing.T, commits, follows int64) *checkers.Run {
	t.Helper()
	run := &checkers.Run{Nodes: []string{"n1", "n2"}, Traces: make(map[string]string)}
	for i, role := range []string{"bootstrap", "follower"} {
		var text strings.Builder
		for seq, line := range []string{
			begins, `"ev":"append","i":1,"t":1,"h":"00000000000000aa"`, `"ev":"commit","i":1,"t":1,"role":"` + role + `"`,
		} {
			at := []int64{1, 2, []int64{commits, follows}[i]}[seq]
			fmt.Fprintf(&text, `{"seq":%d,"time":%d,"inc":1,"node":"n%d#%[3]d",%s}`+"\n", seq+1, at, i+1, line)
		}
		path := filepath.Join(t.TempDir(), "trace.jsonl")
		if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		run.Traces[run.Nodes[i]] = path
	}
	return run
}

// tooEarly is in the explanation of a violation that only the order of the events shows.
const tooEarly = "no leader had committed"

// withGap skips a line number before the commit of n1.
func withGap(t *testing.T, run *checkers.Run) *checkers.Run {
	t.Helper()
	text, err := os.ReadFile(run.Traces["n1"])
	if err == nil {
		err = os.WriteFile(run.Traces["n1"], []byte(strings.Replace(string(text), `"seq":3`, `"seq":4`, 1)), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return run
}

func TestASharedClockOrdersOnlyCompleteTraces(t *testing.T) {
	untraced, wiped := timed(t, 20, 10), timed(t, 20, 10)
	delete(untraced.Traces, "n1")
	wiped.Breaches = []checkers.BrokenAssumption{{Node: "n1"}}
	for name, c := range map[string]struct {
		run           *checkers.Run
		shared, fires bool
	}{
		"effect before cause": {timed(t, 20, 10), true, true},
		"cause before effect": {timed(t, 10, 20), true, false},
		"two clocks":          {timed(t, 20, 10), false, false},
		"a missing line":      {withGap(t, timed(t, 20, 10)), true, false},
		"a missing trace":     {untraced, true, false},
		"lost data":           {wiped, true, false},
	} {
		result := (&Invariants{SharedClock: c.shared}).Check(t.Context(), c.run)
		if strings.Contains(result.Summary, tooEarly) != c.fires {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
		if got := firesLive(t, c.run, c.shared); got != c.fires {
			t.Errorf("%s: the live check fires: %t, want %t", name, got, c.fires)
		}
	}
}

// A node can write an event while the traces are read, and its cause may be in a trace that was read before.
func TestTheLiveCheckHoldsEventsAfterTheStartOfItsRound(t *testing.T) {
	later := time.Now().Add(time.Hour).UnixNano()
	if firesLive(t, timed(t, later+1, later), true) {
		t.Error("the live check judged an event whose cause may be unread")
	}
}

func firesLive(t *testing.T, run *checkers.Run, steady bool) (fires bool) {
	t.Helper()
	live := NewOrderedLiveTraces(func() bool { return steady })
	for range 3 {
		if err := live.Read(run.Traces); err != nil {
			t.Fatal(err)
		}
		evidence, err := live.Evidence(t.Context(), run)
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range evidence.Report.Violations {
			fires = fires || strings.Contains(v.Explanation, tooEarly)
		}
	}
	return fires
}
