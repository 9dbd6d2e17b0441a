package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// historyOf reads operations of the form "process f outcome input output", one after the other. A final one begins with a
// star.
func historyOf(t *testing.T, text string) []histories.Event {
	t.Helper()
	var events []histories.Event
	for line := range strings.Lines(strings.TrimSpace(text)) {
		line, final := strings.CutPrefix(strings.TrimSpace(line), "*")
		f := strings.Fields(line)
		outcome, err := histories.ParseType(f[2])
		if err != nil {
			t.Fatal(err)
		}
		e := histories.Event{Process: int(f[0][0] - '0'), F: f[1], Node: "n" + f[0], Final: final}
		for i, kind := range []histories.Type{histories.Invoke, outcome} {
			e.Type, e.Index, e.Time = kind, len(events), time.Duration(len(events))*time.Millisecond
			if err := e.Value.UnmarshalJSON([]byte(f[3+i])); err != nil {
				t.Fatal(err)
			}
			events = append(events, e)
		}
	}
	return events
}

const two = `
	1 send ok [["send","k",5]] [["send","k",[0,5]]]
	1 send ok [["send","k",6]] [["send","k",[3,6]]]
	`

func TestEachViolationIsFoundBesideWhatIsAllowed(t *testing.T) {
	const end = `[["poll","k",0]] [["poll","k",[0,5]],["poll","k",null]]` + "\n"
	for _, c := range []struct{ text, kind string }{
		{two + `2 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[3,6]]]`, ""},
		{
			`1 txn ok [["send","k",1],["poll","",null]] [["send","k",[0,1]],["poll","j",[0,2]]]
			2 txn ok [["send","j",2],["poll","",null]] [["send","j",[0,2]],["poll","k",[0,1]]]`, "cycle",
		},
		{
			`1 txn ok [["send","k",1],["poll","",null]] [["send","k",[0,1]]]
			2 txn ok [["send","j",2],["poll","",null]] [["send","j",[0,2]],["poll","k",[0,1]]]
			3 txn ok [["send","k",3],["poll","",null]] [["send","k",[1,3]],["poll","j",[0,2]]]`, "",
		},
		{two + `2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]`, ""},
		{two + `2 poll ok [["poll","k",0]] [["poll","k",[3,6]]]`, "lost write"},
		{two + `2 poll ok [["poll","k",0]] [["poll","k",[3,6]],["poll","k",[0,5]]]`, "nonmonotonic poll"},
		{two + `2 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[0,5]]]`, "nonmonotonic poll"},
		{two + "*2 poll ok " + end, ""},
		{two + strings.Repeat("*2 poll ok "+end, endings), "unseen"},

		{two + `2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]
			2 poll ok [["poll","k",1]] [["poll","k",[0,5]]]`, "nonmonotonic poll"},
		{two + `2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]
			2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]`, ""}, // it asked for the beginning
		{two + `2 poll ok [["poll","k",null]] [["poll","k",[0,5]]]
			2 assign ok [["assign","j",null]] []
			2 assign ok [["assign","k",null]] []
			2 poll ok [["poll","k",null]] [["poll","k",[0,5]]]`, ""},

		// After subscribe, another process may have polled what is between two polls.
		{two + `2 subscribe ok [["subscribe","k",null]] []
			1 send ok [["send","k",7]] [["send","k",[5,7]]]
			2 poll ok [["poll","",null]] [["poll","k",[0,5]]]
			3 poll ok [["poll","",null]] [["poll","k",[3,6]]]
			2 poll ok [["poll","",null]] [["poll","k",[5,7]]]
			2 txn ok [["poll","",null],["poll","",null]] [["poll","k",[5,7]],["poll","k",[0,5]],["rebalance","k",null]]`, ""},
		{two + `2 subscribe ok [["subscribe","k",null]] []
			2 poll ok [["poll","",null]] [["poll","k",[3,6]],["poll","k",[0,5]]]`, "nonmonotonic poll"},
		{two + `2 assign ok [["assign","k",null]] []
			2 poll ok [["poll","",null]] [["poll","k",[3,6]]]
			2 poll ok [["poll","",null]] [["poll","k",[0,5]]]`, "nonmonotonic poll"},

		// An answer without the offset, or with another message than the request.
		{`1 send ok [["send","k",5]] [["send","k",5]]
			1 send ok [["send","k",6]] [["send","k",6]]
			2 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[1,6]]]`, ""},
		{two + `1 send ok [["send","k",[5,7]]] [["send","k",[5,7]]]
			2 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[3,6]]]`, ""},

		{two + `1 send ok [["send","k",7]] [["send","k",[5,7]]]
			2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]
			2 poll ok [["poll","k",1]] [["poll","k",[5,7]]]
			3 poll ok [["poll","k",1]] [["poll","k",[3,6]]]`, "skipped messages"},

		{two + `1 send ok [["send","k",7]] [["send","k",[1,7]]]
			2 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[1,7]],["poll","k",[3,6]]]`, "nonmonotonic send"},
		{two + `3 send ok [["send","k",7]] [["send","k",[1,7]]]
			2 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[1,7]],["poll","k",[3,6]]]`, ""},

		{two + `2 poll ok [["poll","k",0]] [["poll","k",[0,6]]]`, "inconsistent offset"},
		{two + `2 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[1,5]]]`, "duplicate"},
		{`1 send fail [["send","k",5]] [["send","k",5]]
			2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]`, "aborted read"},
		{`1 send info [["send","k",5]] [["send","k",5]]
			2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]`, ""},
		{`2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]`, "unknown message"},
		{`2 poll ok [["poll","k",0]] [["poll","k",[0,5]]]
			1 send ok [["send","k",5]] [["send","k",[0,5]]]`, "early read"},
		{`1 txn ok [["send","k",5],["poll","k",null]] [["send","k",[0,5]],["poll","k",[0,5]]]`, "precommitted read"},
	} {
		result := lenient.Check(t.Context(), &checkers.Run{History: historyOf(t, c.text)})
		evidence := checkers.Find[*checkers.FindingsEvidence](result)
		if (result.Verdict == checkers.Valid) != (c.kind == "") || c.kind != "" && evidence.Counts[c.kind] == 0 {
			t.Errorf("%s\nwant %q: %s: %s", c.text, c.kind, result.Verdict, result.Summary)
		}
	}
	unpolled := &checkers.Run{History: historyOf(t, two+"*2 poll ok "+end)}
	if result := (Checker{}).Check(t.Context(), unpolled); result.Verdict != checkers.Unknown || !result.Incomplete {
		t.Errorf("of a message that may be lost: %s", result.Verdict)
	}
	if result := (Checker{}).Check(t.Context(), &checkers.Run{}); result.Verdict != checkers.Unknown {
		t.Errorf("of nothing: %s", result.Verdict)
	}
}

// lenient accepts a history whose last messages were never polled, so that a test needs no final polls.
var lenient = Checker{Limits: checkers.Limits{AllowIncomplete: true}}

func TestALogThatLacksAPolledMessageAtTheEndIsNotValid(t *testing.T) {
	const (
		polled = two + `2 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[3,6]]]` + "\n"
		short  = `*3 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",null]]` + "\n"
		whole  = `*4 poll ok [["poll","k",0]] [["poll","k",[0,5]],["poll","k",[3,6]],["poll","k",null]]` + "\n"
	)
	for name, c := range map[string]struct {
		final string
		want  checkers.Verdict
	}{
		"on every node":             {short + short, checkers.Unknown},
		"with the whole log":        {`*3 poll ok [["poll","k",0]] [["poll","k",null]]`, checkers.Unknown},
		"nothing new has arrived":   {`*3 poll ok [["poll","k",null]] [["poll","k",null]]`, checkers.Valid},
		"on one node":               {whole + short, checkers.Unknown},
		"on a node that catches up": {short + strings.Replace(whole, "*4", "*3", 1), checkers.Valid},
		"on a node that has had it": {strings.Replace(whole, "*4", "*3", 1) + short, checkers.Unknown},
		"a message arrives later": {whole + `1 send info [["send","k",7]] [["send","k",7]]
			*3 poll ok [["poll","k",null]] [["poll","k",[4,7]],["poll","k",null]]`, checkers.Valid},
		"only another node has polled it": {`1 send ok [["send","k",7]] [["send","k",[4,7]]]` + "\n" + whole +
			`*3 poll ok [["poll","k",null]] [["poll","k",[4,7]],["poll","k",null]]`, checkers.Unknown},
		"the oldest one is dropped":    {`*3 poll ok [["poll","k",0]] [["poll","k",[3,6]],["poll","k",null]]`, checkers.Unknown},
		"only newer ones are polled":   {`*3 poll ok [["poll","k",1]] [["poll","k",[3,6]],["poll","k",null]]`, checkers.Valid},
		"the poll ends before the log": {`*3 poll ok [["poll","k",0]] [["poll","k",[0,5]]]`, checkers.Unknown},
	} {
		result := Checker{}.Check(t.Context(), &checkers.Run{History: historyOf(t, polled+c.final)})
		if result.Verdict != c.want {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}
