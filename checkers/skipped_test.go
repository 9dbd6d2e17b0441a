package checkers

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func TestASkippedCheckerSaysSoInItsJSONAndNamesWhatItNeeds(t *testing.T) {
	for _, c := range []struct {
		checker Checker
		need    Need
	}{
		{&Leaders{NotReported: true}, NeedLeaders}, {&Invariants{}, NeedTraces}, {&Invariants{AppliedTerms: true}, NeedTraces},
		{&Agreement{}, NeedStates}, {&Logs{}, NeedLogs}, {&Fsyncs{}, NeedMoreWrites}, {&QuorumServes{}, NeedServeLimit},
		{&QuorumServes{Bound: time.Second}, NeedLongerFaults},
	} {
		data, err := json.Marshal(JudgeAll(t.Context(), &Run{Nodes: []string{"n1"}}, []Checker{c.checker})[0])
		if err != nil || !strings.Contains(string(data), `"skipped":true`) {
			t.Errorf("%s: %s (%v)", c.checker.Name(), data, err)
		}
		var read Result
		if err := json.Unmarshal(data, &read); err != nil {
			t.Fatal(err)
		}
		read.Summary = "reworded"
		if !read.Skipped() || read.Needs != c.need || read.Needs.Advice() == string(c.need) {
			t.Errorf("%s: skipped %t, needs %q: %s", c.checker.Name(), read.Skipped(), read.Needs, read.Needs.Advice())
		}
	}
	data, err := json.Marshal(JudgeAll(t.Context(), &Run{}, []Checker{&Exits{}})[0])
	if err != nil || strings.Contains(string(data), "skipped") || strings.Contains(string(data), "needs") {
		t.Errorf("a checker that ran: %s (%v)", data, err)
	}
}
