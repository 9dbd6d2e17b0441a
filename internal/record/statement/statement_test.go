package statement

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

func TestAStatementIsWordedFromItsRecords(t *testing.T) {
	poll := Event(&histories.Event{Index: 7, Time: 2 * time.Second})
	restart := New(poll, "n1", "restarted")
	for want, s := range map[string]Statement{
		"":                         New(Record{}, "n1", "restarted").And(poll, " twice").Dated(),
		"n1 restarted.":            restart.And(Record{}, " twice"),
		"n1 restarted at 2.000 s.": restart.Dated(),
		"n1 restarts.":             Told(poll, "n1", "restarts", "restarted"),

		"n1 restarted between 1.000 s and 2.000 s.":  Told(poll.Since(time.Second), "n1", "restarts", "restarted"),
		"n1 restarted. The log is gone. n2 is down.": restart.Then(New(poll, "", "the log is gone."), New(poll, "n2", "is down")),
	} {
		if got := s.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	cited := restart.And(Files(0), " without the write").And(Answer(histories.Operation{Returned: 3}), " and answered")
	if got, want := cited.Citation(), "keys.json; history.jsonl, index 3 and 7"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := restart.And(Files(0), "").Citation(); got != restart.Citation() {
		t.Errorf("a clause without words is cited in %q", got)
	}
}

func TestATitleOmitsTheClausesThatHaveNoRecordOrNoRoom(t *testing.T) {
	found := Finding(time.Second)
	title := New(found, "", "Stale read").And(Record{}, " in group 2").And(found, " on n1")
	if got := title.And(found, strings.Repeat(" again", 12)).Title(); got != "Stale read on n1" {
		t.Errorf("the title is %q", got)
	}
}

func TestRecordsOfEqualTimeKeepTheOrderOfTheHistory(t *testing.T) {
	inOrder := []Record{
		Finding(4), Outage(1, 5), Answer(histories.Operation{Returned: 8, Return: 5}),
		Event(&histories.Event{Index: 9, Time: 5}), Finding(5),
	}
	for i := 1; i < len(inOrder); i++ {
		if inOrder[i-1].Compare(inOrder[i]) >= 0 {
			t.Errorf("%v does not precede %v", inOrder[i-1], inOrder[i])
		}
	}
}

func TestAnOutagePrecedesAnEventAtItsEndButAnInstantFollowsIt(t *testing.T) {
	restart := Event(&histories.Event{Index: 7, Time: time.Second})
	if Outage(0, time.Second).Compare(restart) >= 0 || Outage(time.Second, time.Second).Compare(restart) <= 0 {
		t.Error("the order is wrong")
	}
}
