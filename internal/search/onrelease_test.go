package search

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

func TestABugIsCalledOldOnlyIfTheReleaseFailsInTheSameWay(t *testing.T) {
	judged := func(verdict checkers.Verdict, kind string) *trial.Outcome {
		results := []checkers.Result{{Checker: "linearizable", Verdict: verdict}}
		return &trial.Outcome{Judgement: &harness.Judgement{Kind: kind, Results: results}, Run: new(reports.Run)}
	}
	lost := judged(checkers.Invalid, "lost-write")
	stale := judged(checkers.Invalid, "stale-read")
	passed := judged(checkers.Valid, "")
	for want, outcomes := range map[string][]*trial.Outcome{
		"fails the same test in the same way":      {lost},
		"only in a variant":                        {passed, lost},
		"in another way":                           {stale, passed},
		"has no verdict":                           {judged(checkers.Unknown, ""), passed},
		"passes the same test and 1 of 2 variants": {passed, passed, stale},
	} {
		if got := describeRepetitions(outcomes, lost.Judgement); !strings.Contains(got, want) {
			t.Errorf("the description is %q, want %q in it", got, want)
		}
	}
}
