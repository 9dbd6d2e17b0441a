package checkers

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func TestADemandThatThisBuildDoesNotKnowIsUnknown(t *testing.T) {
	met := func(key string) histories.Event {
		return observedEvent(5, histories.Event{F: histories.Probed, Key: key})
	}
	for name, test := range map[string]struct {
		event histories.Event
		want  Verdict
	}{
		"an unknown demand that failed":  {failedProbe(5, "lease-renewed"), Unknown},
		"an unknown demand that was met": {met("lease-renewed"), Unknown},
		"a known demand that failed":     {failedProbe(5, histories.LimitKept), Invalid},
		"a known demand that was met":    {met(histories.LimitKept), Valid},
		"the note about an overload":     {met(histories.Overloaded), Valid},
	} {
		run := runWith(nil, met(histories.WriteHealed), test.event)
		results := JudgeAll(t.Context(), run, Probes(run.History))
		if got := Overall(results); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
		summary := results[len(results)-1].Summary
		if test.want == Unknown && !strings.Contains(summary, `"lease-renewed"`) {
			t.Errorf("%s: the summary %q must name the demand", name, summary)
		}
	}
}
