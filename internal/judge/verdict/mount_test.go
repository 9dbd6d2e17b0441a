package verdict

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAnErrorOfTheMountMakesAViolationUnknown(t *testing.T) {
	const crossing, busy = "OSError: [Errno 18] Invalid cross-device link", "rename db db.old: device or resource busy"
	for name, c := range map[string]struct {
		fault, log, answer, exit string
		virtual, unknown         bool
	}{
		"in a log":                {fault: "power-failure", log: "started\n" + crossing, unknown: true},
		"in an answer":            {fault: "disk", answer: "500: EXDEV", unknown: true},
		"as the cause of an exit": {fault: "kill-at", exit: busy, unknown: true},
		"without a mount":         {fault: "kill", log: crossing},
		"in virtual time":         {fault: "disk", log: crossing, virtual: true},
		"another cause":           {fault: "disk", log: busy, exit: "panic: the log is corrupt"},
	} {
		log := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(log, []byte(c.log), 0o600); err != nil {
			t.Fatal(err)
		}
		j := &rundir.Judgement{Results: []checkers.Result{{Verdict: checkers.Invalid}}}
		allowForMount(j, &rundir.Run{
			Facts: rundir.Facts{Nodes: []string{"n1"}, Virtual: c.virtual}, Logs: map[string]string{"n1": log},
			Schedule: schedule.Schedule{Steps: []schedule.Step{{Fault: c.fault}}},
			History: &histories.History{Events: []histories.Event{
				{Node: "n1", Error: c.answer}, {Node: "n1", Exit: &histories.Exit{Tail: []string{c.exit}}},
			}},
		}, &checkers.Run{Nodes: []string{"n1"}})
		if got := judging.Overall(j.Results); (got == checkers.Unknown) != c.unknown || (len(j.Notes) > 0) != c.unknown {
			t.Errorf("%s: %s, with the notes %q", name, got, j.Notes)
		}
	}
}
