package operations

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestARevisionStandsForOneValue(t *testing.T) {
	type step struct {
		f        string
		value    histories.Value
		answer   histories.Value
		kind     histories.Type
		revision int64
		attempts int
	}
	write := func(value, revision int64) step {
		return step{"write", histories.Int(value), histories.Int(value), histories.OK, revision, 0}
	}
	read := func(value, revision int64) step {
		return step{"read", histories.Nil, histories.Int(value), histories.OK, revision, 0}
	}
	for name, c := range map[string]struct {
		steps   []step
		verdict checkers.Verdict
		says    string
	}{
		"right":         {[]step{write(1, 5), read(1, 5), write(2, 7), read(2, 7), {"cas", histories.Ints(2, 3), histories.Ints(2, 3), histories.OK, 9, 0}, read(3, 9)}, checkers.Valid, "6 answers"},
		"two values":    {[]step{write(1, 5), read(1, 5), read(2, 5)}, checkers.Invalid, "revision 5"},
		"two revisions": {[]step{write(1, 5), read(1, 6)}, checkers.Invalid, "revision 5 in one answer and 6 in another"},
		"refused":       {[]step{write(1, 5), {"cas", histories.Ints(4, 2), histories.Int(1), histories.Fail, 6, 0}}, checkers.Invalid, "two revisions"},
		"written again": {[]step{write(1, 5), read(1, 5), write(1, 8), read(1, 8)}, checkers.Valid, "4 answers"},
		"sent again":    {[]step{{"write", histories.Int(1), histories.Int(1), histories.OK, 5, 2}, read(1, 6)}, checkers.Valid, "2 answers"},
		"none":          {[]step{write(1, 0), read(1, 0)}, checkers.Valid, "not checked"},
	} {
		run := &checkers.Run{Nodes: []string{"n1"}}
		for i, s := range c.steps {
			call := histories.Event{Index: 2 * i, Time: time.Duration(i), F: s.f, Key: "x", Value: s.value}
			done := call
			done.Index, done.Type, done.Value, done.Revision, done.Attempts = 2*i+1, s.kind, s.answer, s.revision, s.attempts
			done.Refused = s.kind == histories.Fail
			run.History = append(run.History, call, done)
		}
		r := (&Revisions{}).Check(context.Background(), run)
		kinds := ""
		if checkers.Find[*checkers.FindingsEvidence](r) != nil {
			for kind := range checkers.Find[*checkers.FindingsEvidence](r).Counts {
				kinds += kind
			}
		}
		if r.Verdict != c.verdict || !strings.Contains(r.Summary+kinds, c.says) {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

func TestTheSummaryCountsTheViolationsThatAreNotExplained(t *testing.T) {
	const reads = 2 * checkers.MaxFindings
	run := &checkers.Run{Nodes: []string{"n1"}}
	for i := range reads {
		run.History = append(run.History, histories.Event{Index: 2 * i, F: "read", Key: "x"}, histories.Event{
			Index: 2*i + 1, Type: histories.OK, F: "read", Key: "x", Value: histories.Int(int64(i)), Revision: 5,
		})
	}
	// Each read but the first is a violation, and the summary describes one of them.
	if got := new(Revisions).Check(t.Context(), run).Summary; !strings.HasSuffix(got, "(and 38 more violations)") {
		t.Error(got)
	}
}

func TestARepeatedWriteHasOneRevisionIfTheSystemRemovesDuplicates(t *testing.T) {
	for removesDuplicates, want := range map[bool]checkers.Verdict{false: checkers.Valid, true: checkers.Invalid} {
		run := &checkers.Run{Nodes: []string{"n1"}, History: []histories.Event{
			{Index: 0, F: "write", Key: "x", Value: histories.Int(1)},
			{Index: 1, Type: histories.OK, F: "write", Key: "x", Value: histories.Int(1), Revision: 5, Attempts: 2},
			{Index: 2, F: "read", Key: "x"},
			{Index: 3, Type: histories.OK, F: "read", Key: "x", Value: histories.Int(1), Revision: 6},
		}}
		run.Traits.RemovesDuplicates = removesDuplicates
		if r := (&Revisions{}).Check(t.Context(), run); r.Verdict != want {
			t.Errorf("with removes-duplicates: %t the verdict is %s (%s), want %s", removesDuplicates, r.Verdict, r.Summary, want)
		}
	}
}
