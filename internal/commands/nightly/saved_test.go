package nightly

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestARecordChoosesNoPrograms(t *testing.T) {
	tonight := harness.DefaultPlan()
	test := results.SavedTest{Plan: "{seed: 7, node-binary: other, system-file: other.yaml, <<: {node-env: [A=b]}}"}
	plan, err := restoreTest(test, tonight, harness.Directory(t.TempDir()))
	if err != nil || plan.Seed != 7 || plan.NodeBinary+plan.SystemFile != "" || len(plan.NodeEnv) > 0 {
		t.Errorf("got %+v and %v", plan, err)
	}
}

func TestAFailureKeepsItsReleaseUnlessTheNightChoosesOne(t *testing.T) {
	b := newBuggy(t)
	plan := harness.DefaultPlan()
	plan.Runs = b.runs
	plan.Name = "store"
	plan.System = "nats"
	plan.SystemVersion = "v2.12.9"
	saved, err := saveTest(b.writeRun(plan, "invalid"))
	b.must(err)
	for _, c := range []struct{ saved, tonight, want string }{
		{saved.Plan, "", "v2.12.9"},
		{saved.Plan, "v2.14.7", "v2.14.7"},
		{"seed: 7", "", "v2.15.3"}, // Records did not name the release while this one was the default.
		{"seed: 7", "v2.14.7", "v2.14.7"},
		{`system-version: ""`, "", ""},
		{"system-version: /other/source", "", ""},
		{"system-version: v2.0.0-20250101000000-0123456789ab", "", ""},
	} {
		plan.SystemVersion = c.tonight
		restored, err := restoreTest(results.SavedTest{Plan: c.saved}, plan, harness.Directory(t.TempDir()))
		if err != nil || restored.SystemVersion != c.want {
			t.Errorf("%+v has the release %q: %v", c, restored.SystemVersion, err)
		}
	}
}

func TestASecretSettingComesFromTheNightAndNotFromTheRecord(t *testing.T) {
	b := newBuggy(t)
	plan := harness.DefaultPlan()
	plan.Runs = b.runs
	plan.Name = "store"
	plan.Settings = []string{"batch=8", "db-password=hunter2222"}
	test, err := saveTest(b.writeRun(plan, "invalid"))
	b.must(err)
	if strings.Contains(test.Plan, "hunter") {
		t.Errorf("the record has the secret:\n%s", test.Plan)
	}
	b.must(decodeOwnKeys(test.Plan, &plan))
	if restoreSecrets(plan.Settings, nil) == nil {
		t.Error("the test is repeated without its secret")
	}
	b.must(restoreSecrets(plan.Settings, []string{"batch=1", "db-password=changed"}))
	if !slices.Equal(plan.Settings, []string{"batch=8", "db-password=changed"}) {
		t.Errorf("the settings are %q", plan.Settings)
	}
}

func TestOnlyAnEntryForItsOwnSymptomsAcceptsAFailure(t *testing.T) {
	f := &results.NightFailure{
		Title: "Unexpected exit on n1", Symptoms: []results.Symptom{{Kind: "crash"}, {Kind: "lost-write"}},
	}
	f.Test.Findings = []results.SavedFinding{{Kind: "crash", Title: f.Title, Text: "panic: term 7 is late"}}
	stall := &results.NightFailure{}
	stall.Test.Findings = []results.SavedFinding{{Kind: "no-recovery", Title: "No recovery", IsLiveness: true}}
	for _, c := range []struct {
		entry   known.Entry
		example string
		of      *results.NightFailure
		want    bool
	}{
		{known.Entry{Kind: "panic", Match: `term \d+ is late`}, "", f, true},
		{known.Entry{Kind: "crash", Match: "disk is full"}, "", f, false},
		{known.Entry{Kind: "lost-write"}, "", f, true},
		{known.Entry{Kind: "stale-read"}, "", f, false},
		{known.Entry{Kind: known.Any, Log: "x"}, "Unexpected exit on n3", f, true},
		{known.Entry{Kind: known.Any, Log: "x"}, "Stale read on n3", f, false},
		{known.Entry{Kind: known.Outage, Log: "x"}, "", f, false},
		{known.Entry{Kind: known.Outage, Log: "x"}, "", stall, true},
	} {
		var r repetition
		r.addKnown(c.of, []known.Count{{Entry: c.entry, Count: 1, Example: c.example}})
		if (r.accepted != "") != c.want {
			t.Errorf("%s with the example %q: want %t", c.entry, c.example, c.want)
		}
	}
}
