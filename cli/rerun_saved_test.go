package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

func TestARerunSaysWhetherItsHistoryAndItsFailureAreTheSame(t *testing.T) {
	same := []histories.Event{{F: "read"}, {F: "write"}}
	other := []histories.Event{{F: "read"}, {F: "cas"}}
	stale := &harness.Judgement{Status: harness.StatusInvalid, Kind: "stale-read", Title: "Stale read on n1"}
	lost := &harness.Judgement{Status: harness.StatusInvalid, Kind: "lost-write"}
	facts := new(rundir.Facts)
	inDirectory := &savedRun{Outcome: rundir.OutcomeOf(same, stale, facts), judgement: stale, record: trial.RecordOf(same)}
	plan := filepath.Join(t.TempDir(), "plan.yaml")
	ofReport := rundir.SavedPlan{Saved: &rundir.Provenance{Outcome: &inDirectory.Outcome}}
	if err := ofReport.Write(plan, "A plan."); err != nil {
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
		if got := c.saved.compare(c.judgement, c.events, facts); !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestARerunNamesBothReleasesOfGoOnlyIfTheyDiffer(t *testing.T) {
	builtWith := func(release string) *rundir.Facts { return &rundir.Facts{Program: &rundir.Program{Go: release}} }
	valid := &harness.Judgement{Status: harness.StatusValid}
	for _, c := range []struct {
		saved, again string
		isNoted      bool
	}{
		{"go1.27.2", "go1.27.5", true},
		{"go1.27.5 X:simd", "go1.27.5", true},
		{"go1.27.5", "go1.27.5", false},
		{"", "go1.27.5", false},
	} {
		plan := filepath.Join(t.TempDir(), "plan.yaml")
		outcome := rundir.OutcomeOf(nil, valid, builtWith(c.saved))
		saved := rundir.SavedPlan{Saved: &rundir.Provenance{Outcome: &outcome}}
		if err := saved.Write(plan, "A plan."); err != nil {
			t.Fatal(err)
		}
		got := loadSavedRun(plan).compare(valid, nil, builtWith(c.again))
		note := fmt.Sprintf("built with %q and the earlier one with %q", c.again, c.saved)
		if strings.Contains(got, note) != c.isNoted {
			t.Errorf("%+v: the rerun says %q", c, got)
		}
	}
}
