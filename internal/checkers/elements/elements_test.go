package elements

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// script makes a history of operations one after the other: a process, a function, a value, and how
// it ended. A read at the end has a dot behind it.
func script(t *testing.T, lines ...string) []histories.Event {
	t.Helper()
	var events []histories.Event
	for process, line := range lines {
		words := strings.Fields(line)
		var value histories.Value
		if err := value.UnmarshalJSON([]byte(words[1])); err != nil {
			t.Fatal(err)
		}
		f, final := strings.CutSuffix(words[0], ".")
		kind, err := histories.ParseType(words[2])
		if err != nil {
			t.Fatal(err)
		}
		invoke := histories.Event{Index: len(events), Process: process, F: f, Key: "k", Node: "n1", Final: final}
		done := invoke
		done.Index, done.Type, done.Value = len(events)+1, kind, value
		if f == "add" {
			invoke.Value = value
		}
		events = append(events, invoke, done)
	}
	return events
}

func TestElements(t *testing.T) {
	for name, c := range map[string]struct {
		lines   []string
		verdict checkers.Verdict
		says    string
	}{
		"all there":             {[]string{"add 1 ok", "add 2 ok", "read. [2,1] ok"}, checkers.Valid, "2 acknowledged elements"},
		"lost":                  {[]string{"add 1 ok", "add 2 ok", "read. [1] ok"}, checkers.Invalid, "element 2 was added to k and acknowledged"},
		"lost from one read":    {[]string{"add 1 ok", "read. [1] ok", "read. [] ok"}, checkers.Invalid, "element 1 was added to k"},
		"shown by a later read": {[]string{"add 1 ok", "read. [] ok", "read. [1] ok"}, checkers.Invalid, "although a later one on n1 does"},
		"never known":           {[]string{"add 1 ok", "add 2 info", "read. [1] ok"}, checkers.Valid, "1 acknowledged elements"},
		"turned up":             {[]string{"add 1 ok", "add 2 info", "read. [1,2] ok"}, checkers.Valid, "1 indeterminate"},
		"failed and there":      {[]string{"add 1 ok", "add 2 fail", "read. [1,2] ok"}, checkers.Invalid, "definitely failed"},
		"from nowhere":          {[]string{"add 1 ok", "read [1,9] ok", "read. [1] ok"}, checkers.Invalid, "was never added"},
		"twice":                 {[]string{"add 1 ok", "read [1,1] ok", "read. [1] ok"}, checkers.Invalid, "returned element 1 twice"},
		"before its time":       {[]string{"read [1] ok", "add 1 ok", "read. [1] ok"}, checkers.Invalid, "only added later"},
		"taken":                 {[]string{"add 1 ok", "take 1 ok", "read. [] ok"}, checkers.Valid, "1 taken"},
		"taken and there":       {[]string{"add 1 ok", "take 1 ok", "read. [1] ok"}, checkers.Invalid, "a later read on n1 still contains it"},
		"perhaps taken":         {[]string{"add 1 ok", "take null info", "read. [] ok"}, checkers.Valid, "1 acknowledged"},
		"two, one taken":        {[]string{"add 1 ok", "add 2 ok", "take null info", "read. [] ok"}, checkers.Invalid, "2 acknowledged elements of k are missing"},
		"never read":            {[]string{"add 1 ok", "take 1 ok"}, checkers.Unknown, "nothing was tested"},
		"given twice":           {[]string{"add 1 ok", "add 1 ok", "take 1 ok", "take 1 ok", "read. [] ok"}, checkers.Unknown, "nothing was tested"},
		"taken otherwise":       {[]string{"add 1 ok", "remove 1 ok", "read. [] ok"}, checkers.Unknown, "nothing was tested"},
		"not taken":             {[]string{"add 1 ok", "remove 1 fail", "read. [] ok"}, checkers.Invalid, "element 1 was added to k"},
		"no list":               {[]string{"add 1 ok", "read. 7 ok"}, checkers.Invalid, "not a list of elements"},
	} {
		run := &checkers.Run{History: script(t, c.lines...)}
		r := (&Checker{Add: "add", Take: "take", Read: "read"}).Check(context.Background(), run)
		if r.Verdict != c.verdict || !strings.Contains(r.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, r.Verdict, r.Summary)
		}
	}
}

func TestExplanationsOmitMissingNames(t *testing.T) {
	events := script(t, "add 1 ok", "add 2 fail", "read. [2] ok")
	for i := range events {
		events[i].Key, events[i].Node = "", ""
	}
	r := (&Checker{Add: "add", Read: "read"}).Check(t.Context(), &checkers.Run{History: events})
	var explanations []string
	for _, v := range checkers.Find[*checkers.FindingsEvidence](r).Violations {
		explanations = append(explanations, v.Explanation)
	}
	const want = "adding element 2 to the object definitely failed, but read of process 2 returned it; " +
		"element 1 was added to the object and acknowledged, and never removed, but the last read does not contain it"
	if got := strings.Join(explanations, "; "); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

func TestAnElementOfARunIsLostOnlyIfItIsStillMissingAfterAWait(t *testing.T) {
	for wait, want := range map[time.Duration]string{time.Second: "missing element", 5 * time.Second: "lost element"} {
		events := script(t, "add 1 ok", "read. [] ok", "read. [] ok")
		events[4].Time, events[5].Time = wait, wait
		r := (&Checker{Add: "add", Read: "read"}).Check(t.Context(), &checkers.Run{Nodes: []string{"n1"}, History: events})
		if kind := checkers.Find[*checkers.FindingsEvidence](r).Violations[0].Kind; kind != want {
			t.Errorf("after %s: %s, want %s", wait, kind, want)
		}
	}
}
