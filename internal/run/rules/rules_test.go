package rules

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestOnlyRecordedEvidenceMakesAScriptValid(t *testing.T) {
	const plain, snapshot = "late-vote", "snapshot-is-complete"
	for _, c := range []struct {
		rule, story, log string
		want             checkers.Verdict
	}{
		{plain, "", "", checkers.Unknown},
		{plain, "began moved", "", checkers.Unknown},
		{plain, "began missed began missed", "", checkers.Unknown},
		{plain, "began unfit", "", checkers.Unknown},
		{plain, "began missed began reached", "", checkers.Valid},
		{plain, "began reached began missed", "", checkers.Valid},
		{snapshot, "began reached", "took a snapshot\nrestored from snapshot 7", checkers.Unknown},
		{snapshot, "began reached", "Installed remote snapshot", checkers.Valid},
		{snapshot, "began missed", "Installed remote snapshot", checkers.Unknown},
	} {
		run := &checkers.Run{Logs: map[string]string{"n1": filepath.Join(t.TempDir(), "log")}}
		if err := os.WriteFile(run.Logs["n1"], []byte(c.log), 0o644); err != nil {
			t.Fatal(err)
		}
		for key := range strings.FieldsSeq(c.story) {
			e := histories.Event{Process: histories.Observer, F: evidence.ScriptEvent, Key: key, Error: "text"}
			run.History = append(run.History, e)
		}
		if got := (Checker{&schedule.Script{Rule: c.rule}}).Check(t.Context(), run); got.Verdict != c.want {
			t.Errorf("%+v: %s, %s", c, got.Verdict, got.Summary)
		}
	}
}

func TestTheManualHasEveryRule(t *testing.T) {
	page, err := os.ReadFile("../../../docs/rules.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range All {
		if row := fmt.Sprintf("| `%s` | %s | %s |", r.Name, r.Statement, r.Section); strings.Count(string(page), row) != 1 {
			t.Errorf("docs/rules.md must have this once: %s", row)
		}
	}
}
