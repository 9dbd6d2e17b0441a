package plainlock

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

func TestATryShowsWhetherAGrantHasStayed(t *testing.T) {
	for _, c := range []struct {
		grant histories.Type
		tried string
		lease time.Duration
		want  checkers.Verdict
	}{
		{histories.OK, declared.Held, 0, checkers.Valid},
		{histories.OK, declared.Free, 0, checkers.Invalid},
		{histories.OK, declared.Free, time.Hour, checkers.Invalid},
		{histories.OK, declared.Free, time.Second, checkers.Valid},
		{histories.Info, declared.Free, 0, checkers.Valid},
		{histories.Fail, declared.Free, 0, checkers.Valid},
		{histories.Fail, declared.Held, 0, checkers.Invalid},
	} {
		history := []histories.Event{
			{F: declared.Acquire, Value: histories.Int(7)},
			{F: declared.Acquire, Value: histories.Int(7), Type: c.grant},
			{F: declared.Try, Process: 1},
			{F: declared.Try, Process: 1, Value: histories.Int(histories.Word(c.tried)), Type: histories.OK},
		}
		for i := range history {
			history[i].Index = i
			history[i].Time = time.Duration(i) * time.Second
			history[i].Key = "k1"
		}
		if r := (Holders{Lease: c.lease}).Check(t.Context(), &checkers.Run{History: history}); r.Verdict != c.want {
			t.Errorf("%+v: %s: %s", c, r.Verdict, r.Summary)
		}
	}
}
