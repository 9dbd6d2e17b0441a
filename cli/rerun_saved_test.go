package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/replay"
)

func TestARerunSaysWhetherItsHistoryAndItsFailureAreTheSame(t *testing.T) {
	same := []histories.Event{{F: "read"}, {F: "write"}}
	other := []histories.Event{{F: "read"}, {F: "cas"}}
	stale := &harness.Judgement{Status: harness.StatusInvalid, Kind: "stale-read", Title: "Stale read on n1"}
	lost := &harness.Judgement{Status: harness.StatusInvalid, Kind: "lost-write"}
	inDirectory := &savedRun{Outcome: rundir.OutcomeOf(same, stale), judgement: stale, record: replay.RecordOf(same)}
	plan := filepath.Join(t.TempDir(), "plan.yaml")
	if err := os.WriteFile(plan, []byte("seed: 1\n"+inDirectory.Comment()), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		saved     *savedRun
		judgement *harness.Judgement
		events    []histories.Event
		want      string
	}{
		{inDirectory, stale, same, "failed in the same way, and its history is the same"},
		{inDirectory, stale, other, "failed in the same way, and its history differs from that of the failed run from event 1"},
		{inDirectory, lost, other, "from event 1 on. The failure was: Stale read on n1"},
		{inDirectory, &harness.Judgement{Status: harness.StatusValid}, other, "did not fail, and its history differs"},
		{loadSavedRun(plan), stale, same, "failed in the same way, and its history is the same"},
		{loadSavedRun(plan), lost, other, "a different failure, and its history differs from that of the failed run."},
	} {
		if got := c.saved.compare(c.judgement, c.events); !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
