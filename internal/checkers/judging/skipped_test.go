package judging_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
)

func TestASkippedCheckerSaysSoInItsJSONAndNamesWhatItNeeds(t *testing.T) {
	for _, c := range []struct {
		checker checkers.Checker
		need    checkers.Need
	}{
		{&consensus.Leaders{NotReported: true}, checkers.NeedLeaders}, {&traces.Invariants{}, checkers.NeedTraces}, {&traces.Invariants{AppliedTerms: true}, checkers.NeedTraces},
		{&consensus.Agreement{}, checkers.NeedStates}, {&processes.Logs{}, checkers.NeedLogs}, {&traces.Fsyncs{}, checkers.NeedMoreWrites}, {&service.QuorumServes{}, checkers.NeedServeLimit},
		{&service.QuorumServes{Bound: time.Second}, checkers.NeedLongerFaults},
	} {
		data, err := json.Marshal(judging.JudgeAll(t.Context(), &checkers.Run{Nodes: []string{"n1"}}, []checkers.Checker{c.checker})[0])
		if err != nil || !strings.Contains(string(data), `"skipped":true`) {
			t.Errorf("%s: %s (%v)", c.checker.Name(), data, err)
		}
		var read checkers.Result
		if err := json.Unmarshal(data, &read); err != nil {
			t.Fatal(err)
		}
		read.Summary = "reworded"
		if !read.Skipped() || read.Needs != c.need || read.Needs.Advice() == string(c.need) {
			t.Errorf("%s: skipped %t, needs %q: %s", c.checker.Name(), read.Skipped(), read.Needs, read.Needs.Advice())
		}
	}
	data, err := json.Marshal(judging.JudgeAll(t.Context(), &checkers.Run{}, []checkers.Checker{&processes.Exits{}})[0])
	if err != nil || strings.Contains(string(data), "skipped") || strings.Contains(string(data), "needs") {
		t.Errorf("a checker that ran: %s (%v)", data, err)
	}
}
