package verdict

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestARunThatLeavesOutACheckIsUnknownUnlessTheUserAcceptsThat(t *testing.T) {
	for name, c := range map[string]struct {
		history, selector string
		isInterrupted     bool
		want              rundir.Status
	}{
		"nothing is left out":      {history: "wrf", want: rundir.StatusValid},
		"an interruption":          {history: "wrf", isInterrupted: true, want: rundir.StatusUnknown},
		"a selector without match": {history: "wrf", selector: "it matches nothing", want: rundir.StatusUnknown},
		"no swap gets an answer":   {history: strings.Repeat("wc", minSample), want: rundir.StatusUnknown},
		"a few swaps get none":     {history: "wcwcf", want: rundir.StatusValid},
		"swaps during an outage":   {history: "w" + strings.Repeat("Wc", minSample), want: rundir.StatusValid},
	} {
		for allows, want := range map[bool]rundir.Status{false: c.want, true: rundir.StatusValid} {
			events := spelled(c.history)
			run := &rundir.Run{Facts: rundir.Facts{Interrupted: c.isInterrupted}, History: &histories.History{Events: events}}
			j := &rundir.Judgement{Results: []checkers.Result{{Checker: "linearizability", Verdict: checkers.Valid}}}
			newTrial(t.Context(), run, timeline.New(events, nil, nil, nil), Options{AllowIncomplete: allows}).addOmission(j, c.selector)
			Conclude(j)
			if j.Status != want {
				t.Errorf("%s, incomplete checks allowed %t: %s: %s", name, allows, j.Verdict, j.Headline)
			}
		}
	}
}

func TestAResultThatOnlySaysThatItIsIncompleteFollowsTheSetting(t *testing.T) {
	for allows, want := range map[bool]checkers.Verdict{false: checkers.Unknown, true: checkers.Valid} {
		results := []checkers.Result{{Verdict: checkers.Valid, Incomplete: true}, {Verdict: checkers.Valid}}
		decideIncomplete(results, Options{AllowIncomplete: allows})
		if results[0].Verdict != want || results[1].Verdict != checkers.Valid {
			t.Errorf("incomplete checks allowed %t: %+v", allows, results)
		}
	}
}
