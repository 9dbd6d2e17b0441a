package statistics

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestTheShareOfSuccessesMustReachItsSetting(t *testing.T) {
	var run checkers.Run
	for i, result := range []histories.Type{histories.OK, histories.OK, histories.OK, histories.Fail} {
		run.History = append(run.History, histories.Event{Index: 2 * i}, histories.Event{Index: 2*i + 1, Type: result})
	}
	for setting, want := range map[string]checkers.Verdict{"0.75": checkers.Valid, "total": checkers.Invalid} {
		least, _ := ParseShare(setting)
		if r := (Share{least}).Check(t.Context(), &run); r.Verdict != want {
			t.Errorf("%s: %s: %s", setting, r.Verdict, r.Summary)
		}
	}
}
