package reports

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/results"
)

func someStages() results.Stages {
	cell := func(stage, by string, c results.Interruption) results.Interruption {
		c.Procedure, c.Stage, c.By = "replay", stage, by
		return c
	}
	return results.Stages{
		cell("alone", "new-leader", results.Interruption{Tests: 2, Reached: 1, Unconfirmed: 1, Evidence: `n1 logged "<b>"`}),
		cell("alone", "node-power", results.Interruption{Why: "it needs FUSE"}),
		cell("alone", "node-restart", results.Interruption{Tests: 2, Reached: 1, Failed: 1}),
		cell("starting", "new-leader", results.Interruption{Tests: 2, Unconfirmed: 2, Why: "it started too fast"}),
		cell("starting", "node-power", results.Interruption{Tests: 1, Why: "no leader"}),
		cell("starting", "node-restart", results.Interruption{}),
	}
}

func TestACellCountsAsReachedOnlyIfItsStageWasObserved(t *testing.T) {
	want := "6 ways to interrupt a procedure: 1 failed, 1 reached, 1 unconfirmed, 1 missed, 1 not tried, 1 not applicable"
	if got := someStages().String(); got != want {
		t.Error(got)
	}
	for tests, want := range map[int]bool{3: true, 4: false} {
		if unobserved := someStages().Unobserved(tests); unobserved["replay.starting"] != want || unobserved["replay.alone"] {
			t.Errorf("after %d tests: %v", tests, unobserved)
		}
	}
}

func TestTheStagesOfWorkersAddUp(t *testing.T) {
	other := someStages()
	other[3] = results.Interruption{Procedure: "replay", Stage: "starting", By: "new-leader", Tests: 1, Reached: 1}
	all := results.Stages(nil).Merge(someStages()).Merge(other)
	if c := all[3]; len(all) != len(other) || c.Tests != 3 || c.Reached != 1 || c.Why != "" || all[0].Tests != 4 {
		t.Errorf("%+v", all)
	}
}

func TestThePageOfASearchHasTheTableOfTheStages(t *testing.T) {
	var page strings.Builder
	if err := WriteHTML(&page, &results.Exploration{Verdict: "valid", Stages: someStages()}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"<span>node-power</span>", `title="replay.alone.node-power: not applicable; it needs FUSE">–`,
		"it started too fast", "&lt;b&gt;",
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if strings.Contains(page.String(), `"<b>`) {
		t.Error("a log line has become markup")
	}
}
