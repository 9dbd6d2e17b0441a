package reports

import (
	"errors"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestABriefResultHasTheVerdictAndWhereToLook(t *testing.T) {
	for want, r := range map[string]*Run{
		"VALID  Fine.\n  report   d/report.html\n":        {Verdict: "valid", Headline: "Fine.", Dir: "d", Notes: []string{"a"}},
		"INVALID  Stale read\n  report   d/report.html\n": {Verdict: "invalid", Title: "Stale read", Headline: "k", Dir: "d"},
		"INVALID  Stale read\n  reason   k\n":             {Verdict: "invalid", Title: "Stale read", Headline: "k"},
		"VALID  Fine.\n  seed     7\n  rerun    checker run\n  report   d/report.html\n": {
			Verdict: "valid", Headline: "Fine.", Dir: "d", Seed: 7, Command: "checker run",
		},
		"UNKNOWN  Too little\n  reason   k\n  report   d/report.html\n": {
			Verdict: "unknown", Title: "Too little", Headline: "k", Dir: "d",
		},
	} {
		var text strings.Builder
		if err := WriteBrief(&text, r, false); err != nil || text.String() != want {
			t.Errorf("%q, want %q: %v", text.String(), want, err)
		}
	}
	search := &results.Exploration{
		Verdict: "invalid", Headline: "1 failure", Dir: "d", Seed: 8, Failures: []results.Failure{{Title: "Crash", Command: "a"}},
	}
	night := &results.Night{Status: 1, Seed: 9, Command: "b", Page: "page", Tests: []results.NightTest{ran("etcd", "set", "kill", results.Invalid, "lost")}}
	const want = "INVALID  1 failure\n  failure  Crash\n  rerun    a\n  seed     8\n  page     d/index.html\n" +
		"INVALID  1 of 1 test failed, 1 new.\n  failure  etcd-set-kill: lost\n  seed     9\n  report   page\n  rerun    b\n"
	var text strings.Builder
	err := errors.Join(WriteBrief(&text, search, false), WriteBrief(&text, night, false))
	if err != nil || text.String() != want {
		t.Errorf("%q: %v", text.String(), err)
	}
}

func TestTheTerminalCountsTheGroupsIfThereAreSeveral(t *testing.T) {
	status := &histories.Status{Up: true, Groups: &[]histories.GroupStatus{{Group: "a"}, {Group: "b"}, {Group: "c"}}}
	several := []histories.Event{
		{Process: histories.Observer, Type: histories.Info, Node: "n1", Status: status},
		{Type: histories.Invoke, F: "read", Group: "a"}, {Type: histories.OK, F: "read", Group: "a"},
	}
	for _, history := range [][]histories.Event{several, nil} {
		var text strings.Builder
		if err := WriteText(&text, &Run{Verdict: "valid", History: history}, false); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(text.String(), "3 Raft groups, 1 with operations") != (history != nil) {
			t.Error(text.String())
		}
	}
}

func TestOnlyAnUndecidedSearchNamesThePageOnTroubleshooting(t *testing.T) {
	for verdict, want := range map[string]bool{"valid": false, "invalid": false, "unknown": true} {
		var text strings.Builder
		err := WriteText(&text, &results.Exploration{Verdict: verdict}, false)
		if err != nil || strings.Contains(text.String(), "docs/troubleshooting.md") != want {
			t.Errorf("%q: %v", text.String(), err)
		}
	}
}
