package service

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

func TestADemandThatThisBuildDoesNotKnowIsUnknown(t *testing.T) {
	met := func(key string) histories.Event {
		return checktest.ObservedEvent(5, histories.Event{F: histories.Probed, Key: key})
	}
	for name, test := range map[string]struct {
		event histories.Event
		want  checkers.Verdict
	}{
		"an unknown demand that failed":  {checktest.FailedProbe(5, "lease-renewed"), checkers.Unknown},
		"an unknown demand that was met": {met("lease-renewed"), checkers.Unknown},
		"a known demand that failed":     {checktest.FailedProbe(5, histories.LimitKept), checkers.Invalid},
		"a known demand that was met":    {met(histories.LimitKept), checkers.Valid},
		"the note about an overload":     {met(histories.Overloaded), checkers.Valid},
	} {
		run := checktest.RunWith(nil, met(histories.WriteHealed), test.event)
		results := judging.JudgeAll(t.Context(), run, Probes(run.History))
		if got := judging.Overall(results); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
		summary := results[len(results)-1].Summary
		if test.want == checkers.Unknown && !strings.Contains(summary, `"lease-renewed"`) {
			t.Errorf("%s: the summary %q must name the demand", name, summary)
		}
	}
}
