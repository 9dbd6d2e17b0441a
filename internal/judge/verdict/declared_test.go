package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func TestADeclaredCheckMustGetItsInput(t *testing.T) {
	all := Declared{Revisions: true, Trace: true, Swaps: true}
	swapped := histories.Event{Type: histories.OK, Value: histories.Ints(1, 2)}
	for name, c := range map[string]struct {
		declared Declared
		revision int64
		traces   map[string]string
		swap     histories.Event // the completion of each
		want     string
	}{
		"all is there":        {all, 7, map[string]string{"n1": "trace"}, swapped, ""},
		"nothing is declared": {Declared{}, 0, nil, histories.Event{Type: histories.Info}, ""},
		"no revision":         {Declared{Revisions: true}, 0, nil, swapped, "`revision` selected nothing"},
		"no trace":            {all, 7, nil, swapped, "`trace`"},
		"swaps are rejected":  {Declared{Swaps: true}, 0, nil, histories.Event{Type: histories.Info, Error: "400 Bad Request"}, "none of 30"},
		"no swap is answered": {Declared{Swaps: true}, 0, nil, histories.Event{Type: histories.Info, Error: "connection reset"}, ""},
		"others are faster": {
			Declared{Swaps: true}, 0, nil, histories.Event{Type: histories.Fail, Refused: true, Value: histories.Int(9)}, "",
		},
	} {
		var events []histories.Event
		for process := range 30 {
			c.swap.F, c.swap.Process = "cas", process
			events = append(events,
				histories.Event{Process: process, Type: histories.Invoke, F: "write"},
				histories.Event{Process: process, Type: histories.OK, F: "write", Revision: c.revision},
				histories.Event{Process: process, Type: histories.Invoke, F: "cas", Value: histories.Ints(1, 2)}, c.swap)
		}
		for i := range events {
			events[i].Index = i
		}
		got := doubtIn(c.declared.judge(usageOf(histories.Operations(events)), len(c.traces) > 0))
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestTheErrorsOfAnOutageRaiseNoDoubtAboutSwaps(t *testing.T) {
	written := histories.Operation{F: "write", Type: histories.OK}
	rejected := histories.Operation{F: "cas", Type: histories.Fail, Error: "503 no leader"}
	for lastWrite, isDoubted := range map[histories.Type]bool{histories.OK: true, histories.Fail: false} {
		operations := slices.Repeat([]histories.Operation{written}, minSample)
		operations = append(operations, histories.Operation{F: "write", Type: lastWrite})
		operations = append(operations, slices.Repeat([]histories.Operation{rejected}, minSample)...)
		if got := doubtIn(Declared{Swaps: true}.judge(usageOf(operations), false)); (got != "") != isDoubted {
			t.Errorf("after a write that is %s: %q", lastWrite, got)
		}
	}
}

func TestARefusalWithTheExpectedValueGetsAdviceOnTheSystemFile(t *testing.T) {
	swap := func(outcome histories.Type, found int64) histories.Operation {
		return histories.Operation{
			F: "cas", Type: outcome, Refused: outcome == histories.Fail, Input: histories.Ints(1, 2), Output: histories.Int(found),
		}
	}
	for want, operations := range map[string][]histories.Operation{
		"":                          {swap(histories.Fail, 9)},
		".Expected":                 {swap(histories.Fail, 1)},
		"only after its comparison": {swap(histories.Fail, 1), swap(histories.OK, 0)},
	} {
		tried := &trial{options: Options{HasSystemFile: true}, usage: usageOf(operations)}
		if got := strings.Join(tried.adviceOnRefusals(), ""); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
