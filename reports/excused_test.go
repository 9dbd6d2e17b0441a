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
