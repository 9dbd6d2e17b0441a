package traces

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// protocol writes the trace of each node, whose lines are given without seq, time, inc and node.
func protocol(t *testing.T, lines map[string][]string) *checkers.Run {
	t.Helper()
	run := &checkers.Run{Nodes: []string{"n1", "n2"}, Traces: make(map[string]string)}
	for node, list := range lines {
		path := filepath.Join(t.TempDir(), "trace.jsonl")
		var b strings.Builder
		for i, line := range list {
			identity, rest, _ := strings.Cut(line, " ")
			fmt.Fprintf(&b, `{"seq":%d,"time":5,"inc":1,"node":"%s",%s}`+"\n", i+1, identity, rest)
		}
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		run.Traces[node] = path
	}
	return run
}

const (
	begins    = `"ev":"boot","t":0,"commit":0,"applied":0,"last":0,"lastTerm":0,"h":"0000000000000000","snapIdx":0,"snapTerm":0,"conf":{"voters":["n1#1","n2#2"]}`
	takesOver = `"ev":"leader","t":2,"last":0,"lastTerm":0,"h":"0000000000000000","conf":{"voters":["n1#1","n2#2"]},"voters":["n1#1","n2#2"]`
)

// A system without traces is held to what its nodes say when they are asked.
func TestWithoutTracesStatusIsJudged(t *testing.T) {
	polled := func(terms ...uint64) *checkers.Run {
		run := &checkers.Run{Nodes: []string{"n1"}}
		for i, term := range terms {
			run.History = append(run.History, histories.Event{
				Time: time.Duration(i) * time.Second, Process: histories.Observer, F: "status", Node: "n1", Status: &histories.Status{Up: true, ID: 1, Term: term},
			})
		}
		return run
	}
	wiped := polled(3, 2)
	wiped.History = append([]histories.Event{{Process: histories.Nemesis, Fault: &histories.Fault{Name: "amnesia", Beyond: "disks keep what was synced", Nodes: []string{"n1"}}}}, wiped.History...)
	again := polled(3, 1)
	again.History[1].Status.ID = 7 // it was removed, and joined anew
	for name, c := range map[string]struct {
		run     *checkers.Run
		verdict checkers.Verdict
		says    string
	}{
		"rising":     {polled(1, 2, 2, 5), checkers.Valid, "not checked: I2 (one vote a term)"},
		"going back": {polled(3, 4, 2), checkers.Invalid, "I5"},
		"starting":   {polled(3, 0, 3), checkers.Valid, "no term decreased"},
		"wiped":      {wiped, checkers.Valid, "no term decreased"},
		"another":    {again, checkers.Valid, "no term decreased"},
		"silent":     {polled(), checkers.Valid, "report no term"},
	} {
		if r := (&Invariants{}).Check(context.Background(), c.run); r.Verdict != c.verdict || !strings.Contains(r.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

func TestABrokenInvariantIsToldWithTheNodesNames(t *testing.T) {
	run := protocol(t, map[string][]string{
		"n1": {"n1#1 " + begins, "n1#1 " + takesOver}, "n2": {"n2#2 " + begins, "n2#2 " + takesOver},
	})
	result := (&Invariants{}).Check(context.Background(), run)
	if result.Verdict != checkers.Invalid || !strings.Contains(result.Summary, "I1, election safety") || strings.Contains(result.Summary, "#") {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
	data, err := json.Marshal(result)
	if err != nil {
		t.Fatal(err)
	}
	var again checkers.Result
	if err := json.Unmarshal(data, &again); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(result, again); diff != "" {
		t.Error(diff)
	}
}

func TestTracesThatKeepTheInvariantsAreValid(t *testing.T) {
	run := protocol(t, map[string][]string{"n1": {"n1#1 " + begins}, "n2": {"n2#2 " + begins}})
	if result := (&Invariants{}).Check(context.Background(), run); result.Verdict != checkers.Valid || len(checkers.Find[*checkers.InvariantsEvidence](result).NotTested) == 0 {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
}

// One that joined anew under its old name has promised nothing yet: it may vote again in a
// term in which the one before it voted, and begins with an empty log.
func TestAMemberThatJoinsAnewIsAnotherOne(t *testing.T) {
	votes := func(id, candidate string) []string {
		return []string{
			id + " " + begins, id + ` "ev":"term","t":2`, fmt.Sprintf(`%s "ev":"votePersist","t":2,"cand":"%s"`, id, candidate),
			fmt.Sprintf(`%s "ev":"voteSend","t":2,"to":"%s","granted":true`, id, candidate),
		}
	}
	twice := func(second string) *checkers.Run {
		run := protocol(t, map[string][]string{"n1": {"n1#1 " + begins}, "n2": votes("n2#2", "n1#1")})
		more := protocol(t, map[string][]string{"n2": votes(second, "n3#3")})
		first, err := os.ReadFile(run.Traces["n2"])
		if err != nil {
			t.Fatal(err)
		}
		then, err := os.ReadFile(more.Traces["n2"])
		if err != nil {
			t.Fatal(err)
		}
		both := string(first) + string(then)
		if second == "n2#2" { // the same one goes on
			both = string(first) + strings.ReplaceAll(string(then), `"inc":1`, `"inc":2`)
		}
		if err := os.WriteFile(run.Traces["n2"], []byte(both), 0o644); err != nil {
			t.Fatal(err)
		}
		return run
	}
	if result := (&Invariants{}).Check(context.Background(), twice("n2#7")); result.Verdict == checkers.Invalid {
		t.Errorf("another member under the same name: %s", result.Summary)
	}
	if result := (&Invariants{}).Check(context.Background(), twice("n2#2")); result.Verdict != checkers.Invalid || !strings.Contains(result.Summary, "n2") {
		t.Errorf("the same member: %s: %s", result.Verdict, result.Summary)
	}
}

func TestAFaultThatEmptiesANodeLeavesItsTraceWhole(t *testing.T) {
	run := protocol(t, map[string][]string{"n1": {"n1#1 " + begins}, "n2": {"n2#2 " + begins}})
	trace, err := os.ReadFile(run.Traces["n2"])
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(run.Traces["n2"], []byte(string(trace)+string(trace)), 0o644); err != nil {
		t.Fatal(err)
	}
	if result := (&Invariants{}).Check(context.Background(), run); result.Verdict != checkers.Unknown || !strings.Contains(result.Summary, "n2: incarnation 1, line 1 is out of order") {
		t.Errorf("without a fault: %s: %s", result.Verdict, result.Summary)
	}
	run.Breaches = []checkers.BrokenAssumption{{Node: "n2", Faults: "amnesia"}}
	if result := (&Invariants{}).Check(context.Background(), run); result.Verdict != checkers.Valid || len(checkers.Find[*checkers.InvariantsEvidence](result).Report.Undecided) == 0 {
		t.Errorf("with one: %s: %s", result.Verdict, result.Summary)
	}
}

func TestASimulatedNodeMayNotLoseDataToDamageThatItMustDetect(t *testing.T) {
	run := protocol(t, map[string][]string{"n1": {"n1#1 " + begins}, "n2": {"n2#2 " + begins}})
	trace, err := os.ReadFile(run.Traces["n2"])
	if err != nil {
		t.Fatal(err)
	}
	inTermThree := strings.Replace(string(trace), `"t":0`, `"t":3`, 1)
	restarted := strings.Replace(string(trace), `"time":5,"inc":1`, `"time":6,"inc":2`, 1)
	if err := os.WriteFile(run.Traces["n2"], []byte(inTermThree+restarted), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		checksums, detectable bool
		want                  checkers.Verdict
	}{
		"damage that must be detected": {true, true, checkers.Invalid},
		"damage like a torn write":     {true, false, checkers.Valid},
		"no checksums":                 {false, true, checkers.Valid},
	} {
		run.Checksums = c.checksums
		run.Breaches = []checkers.BrokenAssumption{{Node: "n2", Faults: "file flip", Detectable: c.detectable}}
		if result := (&Invariants{OneClock: true}).Check(t.Context(), run); result.Verdict != c.want {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}

func TestTracesWithHolesAreNoProof(t *testing.T) {
	run := protocol(t, map[string][]string{"n1": {"n1#1 " + begins}})
	if result := (&Invariants{}).Check(context.Background(), run); result.Verdict != checkers.Unknown || !strings.Contains(result.Summary, "n2: no trace") {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
	if result := (&Invariants{}).Check(context.Background(), &checkers.Run{Nodes: []string{"n1"}}); result.Verdict != checkers.Valid || !strings.Contains(result.Summary, "not checked") {
		t.Errorf("%s: %s", result.Verdict, result.Summary)
	}
}

// A checker that is killed leaves traces that end anywhere. What they do not say may have happened.
func TestACutTraceProvesNothingMissing(t *testing.T) {
	const (
		elected = `n1#1 "ev":"leader","t":2,"last":0,"lastTerm":0,"h":"0000000000000000","conf":{"voters":["n1#1","n2#2"]},"voters":["n1#1","n2#2"]`
		again   = `n2#2 "ev":"leader","t":2,"last":0,"lastTerm":0,"h":"0000000000000000","conf":{"voters":["n1#1","n2#2"]},"voters":["n1#1","n2#2"]`
	)
	lost := histories.Event{Time: 9 * time.Second, Process: histories.Observer, Type: histories.Info, F: histories.Lost, Node: "n2", Error: "its agent"}
	votes := []string{"n1#1 " + begins, `n1#1 "ev":"term","t":2`, `n1#1 "ev":"votePersist","t":2,"cand":"n1#1"`, `n1#1 "ev":"voteSend","t":2,"to":"n1#1","granted":true`, elected}
	for name, c := range map[string]struct {
		second     []string // the trace of n2
		unfinished bool
		events     []histories.Event
		want       checkers.Verdict
	}{
		"whole":                             {[]string{"n2#2 " + begins}, false, nil, checkers.Invalid},
		"of a killed checker":               {[]string{"n2#2 " + begins}, true, nil, checkers.Unknown},
		"of a lost host":                    {[]string{"n2#2 " + begins}, false, []histories.Event{lost}, checkers.Unknown},
		"of a killed checker, two leaders":  {[]string{"n2#2 " + begins, again}, true, nil, checkers.Invalid},
		"of a lost host, two leaders there": {[]string{"n2#2 " + begins, again}, false, []histories.Event{lost}, checkers.Invalid},
	} {
		run := protocol(t, map[string][]string{"n1": votes, "n2": c.second})
		run.Unfinished, run.History = c.unfinished, c.events
		if result := (&Invariants{}).Check(t.Context(), run); result.Verdict != c.want {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}
