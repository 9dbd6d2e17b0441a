package operations

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func failing(texts ...string) *checkers.Run {
	run := &checkers.Run{Nodes: []string{"n1"}}
	for i, text := range texts {
		at := time.Duration(i) * time.Second
		run.History = append(run.History,
			histories.Event{Index: 2 * i, Time: at, Process: i, F: "read", Type: histories.Invoke},
			histories.Event{Index: 2*i + 1, Time: at + 1, Process: i, F: "read", Type: histories.Info, Error: text})
	}
	return run
}

func TestErrorsAreGroupedAndTheUnexpectedOnesStandOut(t *testing.T) {
	documented := func(text string) bool { return strings.Contains(text, "no leader") }
	var usual []string
	for i := range 30 {
		usual = append(usual, fmt.Sprintf("dial tcp 127.0.0.1:%d: connect: connection refused", 7000+i),
			fmt.Sprintf("PUT http://127.0.0.1:%d/v1/kv/k%d: no leader\ncontext deadline exceeded", 7000+i, i))
	}
	r := (&Errors{Documented: documented}).Check(context.Background(), failing(usual...))
	if r.Verdict != checkers.Valid || len(checkers.Find[*checkers.ErrorsEvidence](r).Kinds) != 2 || checkers.Find[*checkers.ErrorsEvidence](r).Kinds[0].Count != 30 {
		t.Fatalf("%s: %s: %+v", r.Verdict, r.Summary, checkers.Find[*checkers.ErrorsEvidence](r).Kinds)
	}
	odd := append([]string{"no leader\nindex out of range [3]"}, usual...)
	r = (&Errors{Documented: documented}).Check(context.Background(), failing(odd...))
	if r.Verdict != checkers.Unknown || !checkers.Find[*checkers.ErrorsEvidence](r).Kinds[0].Unexpected || checkers.Find[*checkers.ErrorsEvidence](r).Kinds[0].Count != 1 || !strings.Contains(r.Summary, "index out of range") {
		t.Fatalf("%s: %s: %+v", r.Verdict, r.Summary, checkers.Find[*checkers.ErrorsEvidence](r).Kinds)
	}
	if r = (&Errors{}).Check(context.Background(), failing(odd...)); r.Verdict != checkers.Valid || r.Needs != checkers.NeedErrors || !strings.Contains(r.Summary, "documents no expected errors") {
		t.Fatalf("%s: %s", r.Verdict, r.Summary)
	}
}

func TestErrorsOfAnInjectedFaultAreExpected(t *testing.T) {
	documented := func(string) bool { return false }
	const text = `no rule of the file fits this answer: 503 Service Unavailable: {"error":"input/output error"}`
	run := failing("no leader: connection refused", text)
	fault := histories.Event{Index: 1, Process: histories.Nemesis, F: "disk", Fault: &histories.Fault{ID: 1, Name: "disk", Phase: histories.Inject, Nodes: []string{"n1"}}}
	for mayEnd, want := range map[bool]checkers.Verdict{true: checkers.Valid, false: checkers.Unknown} {
		fault.Fault.MayEnd = mayEnd
		if r := (&Errors{Documented: documented}).Check(t.Context(), &checkers.Run{History: append([]histories.Event{fault}, run.History...)}); r.Verdict != want {
			t.Errorf("a fault at which a process may end: %t: %s: %s, want %s", mayEnd, r.Verdict, r.Summary, want)
		}
	}
	fault.Fault.MayEnd, fault.Index, fault.Time = true, 4, run.History[3].Time
	if r := (&Errors{Documented: documented}).Check(t.Context(), &checkers.Run{History: append(run.History, fault)}); r.Verdict != checkers.Unknown {
		t.Errorf("the fault came after the error: %s: %s", r.Verdict, r.Summary)
	}
}

func TestADialThatItsCallerHasCanceledIsNoUnexpectedError(t *testing.T) {
	checker := &Errors{Documented: func(string) bool { return false }}
	for text, isExpected := range map[string]bool{
		"not sent: dial tcp 127.0.0.1:6641: operation was canceled": true,
		"the operation was corrupted":                               false,
	} {
		if r := checker.Check(t.Context(), failing(text)); (r.Verdict == checkers.Valid) != isExpected {
			t.Errorf("%q is %s: %s", text, r.Verdict, r.Summary)
		}
	}
}

func TestQuotedMessagesAreDifferentKindsButQuotedNamesAreNot(t *testing.T) {
	if classOf(`503: {"error":"no leader is known"}`) == classOf(`503: {"error":"leadership was lost"}`) {
		t.Error("two messages are of one kind")
	}
	if classOf(`the key "a" is locked`) != classOf(`the key "b" is locked`) {
		t.Error("errors that differ only in a name are of two kinds")
	}
}
