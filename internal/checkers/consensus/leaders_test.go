package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

func leads(node string, term uint64) string {
	return fmt.Sprintf(`{"seq":1,"inc":1,"time":1,"node":"%s","ev":"leader","t":%d,"last":4,"lastTerm":1,"conf":["n1"],"voters":["n1"]}`, node, term) + "\n"
}

const otherLines = `{"seq":2,"inc":1,"time":1,"node":"n1","ev":"append","i":1,"t":2,"h":"00"}
{"seq":3,"inc":1,"time":1,"node":"n1","ev":"commit","i":1,"role":"leader","t":2}
`

func TestOneLeaderATerm(t *testing.T) {
	for name, test := range map[string]struct {
		traces  map[string]string
		history []histories.Event
		want    checkers.Verdict
		says    []string
	}{
		"different terms": {
			traces: map[string]string{"n1": leads("n1", 2) + otherLines, "n2": leads("n2", 3)},
			want:   checkers.Valid, says: []string{"2 terms", "trace of n1, trace of n2"},
		},
		"one term twice": {
			traces: map[string]string{"n1": otherLines + leads("n1", 2), "n2": leads("n2", 3) + leads("n2", 2)},
			want:   checkers.Invalid, says: []string{"term 2 had 2 leaders: n1 (n1/n1.jsonl:3) and n2 (n2/n2.jsonl:2)"},
		},
		"one node says it twice": {
			traces: map[string]string{"n1": leads("n1", 2) + leads("n1", 2)}, history: []histories.Event{checktest.Says("n1", "leader", 2)},
			want: checkers.Valid, says: []string{"1 term"},
		},
		"by status only": {history: []histories.Event{checktest.Says("n1", "leader", 2), checktest.Says("n2", "follower", 2), checktest.Says("n2", "leader", 3)}, want: checkers.Valid},
		"lines laid out otherwise": {
			traces: map[string]string{"n1": leads("n1", 2), "n2": `{ "role":"leader", "t" : 2, "ev" : "leader" }` + "\n" + `{"ev":"commit","leader":"x","ev2":"leader","t":2}` + "\n"},
			want:   checkers.Invalid, says: []string{"n2/n2.jsonl:1"},
		},
		"two by status": {
			history: []histories.Event{checktest.Says("n1", "leader", 2), checktest.Says("n2", "leader", 2)},
			want:    checkers.Invalid, says: []string{"n1 (its status at 0.000 s) and n2 (its status at 0.001 s)"},
		},
		"trace against status": {
			traces: map[string]string{"n1": leads("n1", 2)}, history: []histories.Event{checktest.Says("n2", "leader", 2)},
			want: checkers.Invalid,
		},
		"a node that is down says nothing": {
			history: []histories.Event{checktest.Says("n1", "leader", 2), {Process: histories.Observer, Type: histories.Info, Node: "n2", Status: &histories.Status{Role: "leader", Term: 2}}},
			want:    checkers.Valid,
		},
		"many terms with two": {
			traces: map[string]string{"n1": leads("n1", 2) + leads("n1", 3), "n2": leads("n2", 2) + leads("n2", 3)},
			want:   checkers.Invalid, says: []string{"1 more such term"},
		},
		"no source":   {want: checkers.Unknown, says: []string{"no trace and no status"}},
		"no leader":   {traces: map[string]string{"n1": otherLines}, want: checkers.Unknown, says: []string{"no leader"}},
		"cut off":     {traces: map[string]string{"n1": leads("n1", 2) + leads("n1", 3)[:60]}, want: checkers.Valid, says: []string{"1 term"}},
		"cut by zero": {traces: map[string]string{"n1": leads("n1", 2) + `{"ev":"leader",` + "\x00\n"}, want: checkers.Valid},
		"corrupt": {
			traces: map[string]string{"n1": leads("n1", 2) + `{"ev":"leader",` + "\n" + leads("n1", 3)},
			want:   checkers.Unknown, says: []string{"n1.jsonl:2 is corrupt"},
		},
		"corrupt, but two leaders elsewhere": {
			traces: map[string]string{"n1": `{"ev":"leader",` + "\n" + otherLines, "n2": leads("n2", 2), "n3": leads("n3", 2)},
			want:   checkers.Invalid,
		},
		"two nodes in one trace": {traces: map[string]string{"n1": leads("n1", 2) + leads("n2", 2)}, want: checkers.Invalid},
		"a name of another sort": {traces: map[string]string{"n1": leads("7", 2)}, history: []histories.Event{checktest.Says("n1", "leader", 2)}, want: checkers.Valid},
	} {
		t.Run(name, func(t *testing.T) {
			var l checktest.Log
			for _, e := range test.history {
				l.Add(e)
			}
			run := &checkers.Run{Nodes: []string{"n1", "n2", "n3"}, History: l.Events, Traces: checktest.Traces(t, test.traces)}
			result := new(Leaders).Check(context.Background(), run)
			if result.Verdict != test.want {
				t.Errorf("%s: %s", result.Verdict, result.Summary)
			}
			for _, says := range test.says {
				if !strings.Contains(result.Summary, says) {
					t.Errorf("%q does not say %q", result.Summary, says)
				}
			}
			if (result.Verdict == checkers.Invalid) != (len(checkers.Find[*checkers.LeadersEvidence](result).Conflicts) > 0) {
				t.Errorf("%d conflicts", len(checkers.Find[*checkers.LeadersEvidence](result).Conflicts))
			}
		})
	}
}

func TestAMissingTraceLeavesTheQuestionOpen(t *testing.T) {
	run := &checkers.Run{Nodes: []string{"n1"}, Traces: map[string]string{"n1": filepath.Join(t.TempDir(), "none")}}
	if result := new(Leaders).Check(context.Background(), run); result.Verdict != checkers.Unknown || !strings.Contains(result.Summary, "none") {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
}

func TestAllClaimsAreInTheEvidence(t *testing.T) {
	var l checktest.Log
	l.Add(checktest.Says("n3", "leader", 9))
	run := &checkers.Run{Nodes: []string{"n1", "n3"}, History: l.Events, Traces: checktest.Traces(t, map[string]string{"n1": leads("n1", 2)})}
	got := checkers.Find[*checkers.LeadersEvidence](new(Leaders).Check(context.Background(), run))
	want := &checkers.LeadersEvidence{
		Sources: []string{"trace of n1", "status polls"},
		Terms:   []checkers.Leadership{{Term: 2, Node: "n1", Source: "n1/n1.jsonl:1"}, {Term: 9, Node: "n3", Source: "its status at 0.000 s"}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestLongLinesOfOtherEventsAreSkipped(t *testing.T) {
	long := `{"ev":"append","data":"` + strings.Repeat("x", 3*maxTraceLine) + `"}` + "\n"
	var lines []int
	err := scanLeaderEvents(context.Background(), "t", strings.NewReader(long+leads("n1", 2)+long+leads("n1", 3)), func(line int, _ leaderEvent) { lines = append(lines, line) })
	if err != nil || !cmp.Equal(lines, []int{2, 4}) {
		t.Errorf("%v, %v", lines, err)
	}
}

func TestReadingATraceEndsWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	endless := io.MultiReader(strings.NewReader(strings.Repeat(otherLines, askEvery)), strings.NewReader(leads("n1", 2)))
	err := scanLeaderEvents(ctx, "t", endless, func(int, leaderEvent) { t.Error("it read on") })
	if !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func FuzzTrace(f *testing.F) {
	f.Add(leads("n1", 2) + otherLines + leads("n1", 3)[:50])
	f.Add("\n\n{}\n\"leader\"\n[1]\n")
	f.Add(`{"ev":"leader","t":-1}` + "\n" + `{"ev":"leader","t":18446744073709551616}` + "\nx\n")
	f.Fuzz(func(t *testing.T, data string) {
		before := 0
		err := scanLeaderEvents(context.Background(), "t", strings.NewReader(data), func(line int, event leaderEvent) {
			if line <= before || event.Name != "leader" {
				t.Errorf("line %d after %d: %+v", line, before, event)
			}
			before = line
			if !strings.Contains(strings.Split(data, "\n")[line-1], "leader") {
				t.Errorf("line %d has no leader", line)
			}
		})
		if err != nil && !strings.Contains(err.Error(), "t:") {
			t.Errorf("%v does not name the file and line", err)
		}
	})
}

func BenchmarkTrace(b *testing.B) {
	data := strings.Repeat(otherLines, 50_000) + leads("n1", 2)
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		if err := scanLeaderEvents(context.Background(), "t", strings.NewReader(data), func(int, leaderEvent) {}); err != nil {
			b.Fatal(err)
		}
	}
}

// What a system has no way to tell is not held against it; what it should have told is.
func TestASystemThatTellsOfNoLeadersIsNotChecked(t *testing.T) {
	status := func(loose bool) *checkers.Run {
		return &checkers.Run{Nodes: []string{"n1", "n2"}, History: []histories.Event{
			{Process: histories.Observer, F: "status", Node: "n1", Status: &histories.Status{Up: true, Term: 2, Role: "leader", Loose: loose}},
			{Process: histories.Observer, F: "status", Node: "n2", Status: &histories.Status{Up: true, Term: 2, Role: "leader", Loose: loose}},
		}}
	}
	log := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(log, []byte("starting\nelection won: term=2\nelection won: term=3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`election won: term=(\d+)`)
	logs := status(true)
	logs.Logs = map[string]string{"n1": log}
	both := status(true)
	both.Logs = map[string]string{"n1": log, "n2": log}
	reworded := regexp.MustCompile(`won the election: term=(\d+)`)
	onlyLogs := &checkers.Run{Nodes: logs.Nodes, Logs: logs.Logs}
	hooked := func(secondTerm int) *checkers.Run {
		run := &checkers.Run{Nodes: logs.Nodes, Logs: logs.Logs, Traces: make(map[string]string)}
		for node, term := range map[string]int{"n1": 2, "n2": secondTerm} {
			run.Traces[node] = filepath.Join(t.TempDir(), "trace.jsonl")
			event, _ := json.Marshal(invariants.Event{Kind: invariants.Leader, Node: node, Term: uint64(term)})
			if err := os.WriteFile(run.Traces[node], append(event, '\n'), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return run
	}
	for name, c := range map[string]struct {
		checker *Leaders
		run     *checkers.Run
		verdict checkers.Verdict
		says    string
	}{
		"a reworded line beside statuses": {&Leaders{LogLine: reworded}, logs, checkers.Valid, "won the election"},
		"a reworded line alone":           {&Leaders{LogLine: reworded}, onlyLogs, checkers.Unknown, "won the election"},
		"a reworded line beside hooks":    {&Leaders{LogLine: reworded, IgnoreTraces: true}, hooked(3), checkers.Valid, "2 terms"},
		"two leaders by hooks":            {&Leaders{LogLine: reworded, IgnoreTraces: true}, hooked(2), checkers.Invalid, "term 2 had 2"},
		"two leaders":                     {&Leaders{}, status(false), checkers.Invalid, "term 2 had 2 leaders"},
		"role and term apart":             {&Leaders{}, status(true), checkers.Valid, "not checked"},
		"nothing to tell":                 {&Leaders{NotReported: true}, &checkers.Run{}, checkers.Valid, "not checked"},
		"nothing was told":                {&Leaders{}, &checkers.Run{}, checkers.Unknown, "nothing to check"},
		"by a log":                        {&Leaders{LogLine: line}, logs, checkers.Valid, "(log of n1)"},
		"by two logs":                     {&Leaders{LogLine: line}, both, checkers.Invalid, "n2/db.log:2"},
	} {
		if r := c.checker.Check(context.Background(), c.run); r.Verdict != c.verdict || !strings.Contains(r.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}
