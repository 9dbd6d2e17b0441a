package service

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

func TestADemandThatThisBuildDoesNotKnowIsUnknown(t *testing.T) {
	met := func(key string) histories.Event {
		return checktest.ObservedEvent(5, histories.Event{F: histories.Probed, Key: key})
	}
	for name, test := range map[string]struct {
		event histories.Event
		want  check.Verdict
	}{
		"an unknown demand that failed":  {checktest.FailedProbe(5, "lease-renewed"), check.Unknown},
		"an unknown demand that was met": {met("lease-renewed"), check.Unknown},
		"a known demand that failed":     {checktest.FailedProbe(5, histories.LimitKept), check.Invalid},
		"a known demand that was met":    {met(histories.LimitKept), check.Valid},
		"the note about an overload":     {met(histories.Overloaded), check.Valid},
	} {
		run := checktest.RunWith(nil, met(histories.WriteHealed), test.event)
		results := judging.JudgeAll(t.Context(), run, Probes(run.History))
		if got := judging.Overall(results); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
		summary := results[len(results)-1].Summary
		if test.want == check.Unknown && !strings.Contains(summary, `"lease-renewed"`) {
			t.Errorf("%s: the summary %q must name the demand", name, summary)
		}
	}
}
