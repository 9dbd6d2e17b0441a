package reports

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
)

func TestThePageOfASavedRunNamesItsExcusedFindings(t *testing.T) {
	r := validRun(10)
	if strings.Contains(written(t, WriteHTML, r), "Excused findings") {
		t.Error("a run without findings has the section")
	}
	saved, err := json.Marshal(checkers.Result{Checker: "exits", Verdict: checkers.Valid}.WithFindings(checkers.Finding{
		Class: checkers.ClassCrash, Text: "n1 exited: <EIO>",
		Excuse: &checkers.Excuse{Rule: "injected-error", Reason: "its disk failed", Verdict: checkers.Valid},
	}))
	if err != nil {
		t.Fatal(err)
	}
	var result checkers.Result
	if err := json.Unmarshal(saved, &result); err != nil {
		t.Fatal(err)
	}
	r.Results = append(r.Results, result)
	wants(t, written(t, WriteHTML, r), "Excused findings", "n1 exited: &lt;EIO&gt;", "injected-error: its disk failed")
}

func TestAnExceptionThatANodeSurvivedIsNotShownAsItsCrash(t *testing.T) {
	const exception = "Traceback (most recent call last):\n  File \"a.py\", line 2, in get\n    send()\nBrokenPipeError: x"
	for output, want := range map[string]bool{exception: true, exception + "\n---\ncannot vote": false} {
		end := checkers.ProcessEnd{Node: "n1", Text: "n1 exited\n" + output}
		if got := validRun(1).masked().crashOfExit(end, nil); (got != nil) != want {
			t.Errorf("%q: %+v", output, got)
		}
	}
}
