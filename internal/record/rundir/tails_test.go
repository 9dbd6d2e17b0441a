package rundir

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

func TestTheCutTailOfAnEarlierReleaseIsCompletedFromTheLog(t *testing.T) {
	frames := slices.Repeat([]string{"\tat raft.Log.get(Log.java:7)"}, 40)
	serving := slices.Repeat([]string{"serving"}, 20)
	long := "panic: " + strings.Repeat("entry ", 100) + "input/output error"
	log := slices.Concat(
		[]string{`Exception in thread "apply" java.lang.NullPointerException`}, frames,
		[]string{`Exception in thread "log" java.io.IOException: Input/output error`}, frames,
		[]string{"fatal: an error before a kill", loglines.Restart}, serving, []string{long},
	)
	path := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(path, []byte(strings.Join(log, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string][]crashes.Cause{
		path: {
			{Kind: crashes.ProgramError, IsCertain: true}, {Kind: crashes.InjectedError, IsCertain: true},
			{Kind: crashes.NoMessage, IsCertain: true}, {Kind: crashes.InjectedError, IsCertain: true},
		},
		"": {{Kind: crashes.NoMessage}, {Kind: crashes.NoMessage}},
	} {
		r := &Run{Facts: Facts{Nodes: []string{"n1"}}, History: new(histories.History), Logs: map[string]string{"n1": path}}
		for _, tail := range [][]string{frames[:15], frames[:15], serving[:15], {long[:500] + "…"}} {
			r.History.Events = append(r.History.Events, histories.Event{Node: "n1", Exit: &histories.Exit{Tail: tail}})
		}
		r.upgrade()
		for i, cause := range want {
			if got := crashes.Read(r.History.Events[i].Exit.Tail, ""); got != cause {
				t.Errorf("exit %d with the log %q: %v, want %v", i, path, got, cause)
			}
		}
	}
}
