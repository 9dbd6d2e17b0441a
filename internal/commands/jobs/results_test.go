package jobs

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

func ended(t *testing.T, output any) worker {
	data, err := json.Marshal(output)
	if err != nil {
		t.Fatal(err)
	}
	return worker{part: &part{Output: data, Mirror: "/capsize/mirror", dir: t.TempDir()}}
}

func resultsOf(t *testing.T, workers ...worker) *Results {
	return (&run{Job: &Job{Runs: t.TempDir()}, workers: workers}).results()
}

func TestTheTestsOfAllWorkersDecideASearch(t *testing.T) {
	valid := results.Exploration{Tests: 3, Decided: 3, Coverage: results.Coverage{Faults: map[string]int{"kill": 2}}}
	forgetful, broken := ended(t, valid), ended(t, nil)
	forgetful.found, broken.part.Error = true, "open /capsize/mirror/node: denied"
	for headline, c := range map[string]struct {
		second worker
		want   harness.Status
	}{
		"No violation in 6 tests with 4 faults": {ended(t, valid), harness.StatusValid},
		"worker 2 has no result: evicted":       {worker{problem: "evicted"}, harness.StatusUnknown},
		"lost with a finding":                   {forgetful, harness.StatusUnknown},
		"open /node: denied":                    {broken, harness.StatusUnknown},
		"Part 2/2: no start": {
			ended(t, results.Exploration{Shard: "2/2", Obstacle: results.Obstacle{Status: 3, Reason: "no start"}}),
			harness.StatusFailed,
		},
		"No violation in 4 tests": {ended(t, results.Exploration{Status: 2, Tests: 1}), harness.StatusValid},
		"decided: 3 of 9":         {ended(t, results.Exploration{Status: 2, Tests: 6}), harness.StatusUnknown},
		"lost nodes in 1 of 4":    {ended(t, results.Exploration{Status: 3, Tests: 1, Failed: 1}), harness.StatusFailed},
		"left out: one node":      {ended(t, results.Exploration{LeftOut: []string{"one node"}}), harness.StatusValid},
	} {
		all, err := resultsOf(t, ended(t, valid), c.second).Exploration(nil, false)
		if err != nil || all.Status != int(c.want) || !strings.Contains(all.Headline, headline) {
			t.Errorf("want %s, %q: %+v, %v", c.want, headline, all, err)
		}
	}
}

func TestAWorkerCannotNameARunOutsideItsResults(t *testing.T) {
	for _, report := range []string{"../20260101T000000Z/report.html", "/etc/passwd", ""} {
		one := results.Exploration{Status: 1, Tests: 1, Decided: 1, Failures: []results.Failure{{Report: report, Tests: 1}}}
		all, err := resultsOf(t, ended(t, one)).Exploration(nil, false)
		if err != nil || all.Status != int(harness.StatusInvalid) || all.Failures[0].Report != "" ||
			!strings.Contains(all.Notes[0], "as a run") {
			t.Errorf("%q: %+v, %v", report, all, err)
		}
	}
}

func TestALineHasRunIfItHasOnAnyWorker(t *testing.T) {
	with := func(marks ...byte) worker {
		return ended(t, results.Exploration{Coverage: results.Coverage{Marks: marks}})
	}
	all, err := resultsOf(t, with(), with(1, 0, 0), with(0, 0, 1)).Exploration(nil, false)
	if err != nil || string(all.Coverage.Marks) != "\x01\x00\x01" {
		t.Errorf("%+v, %v", all, err)
	}
}
