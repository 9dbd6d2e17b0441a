package coverage

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestADiskFaultCountsOnlyIfItReachedTheData(t *testing.T) {
	used := histories.Storage{Node: "n1", Data: "/n1/data", Used: true}
	unused := histories.Storage{Node: "n1", Data: "/n1/data", Elsewhere: []string{"/n1/state/wal"}}
	split := histories.Storage{Node: "n1", Data: "/n1/data", Used: true, ReadBack: []string{"/wal/1"}}
	for name, c := range map[string]struct {
		records []histories.Storage // one for each fault
		want    checkers.Verdict
		says    string
	}{
		"state in data":       {[]histories.Storage{used}, checkers.Valid, ""},
		"state only later":    {[]histories.Storage{unused, used}, checkers.Valid, ""},
		"nothing in data":     {[]histories.Storage{unused}, checkers.Unknown, "it wrote /n1/state/wal"},
		"no file at all":      {[]histories.Storage{{Node: "n2"}}, checkers.Unknown, "no other file"},
		"a proxy":             {[]histories.Storage{used, {Node: "n2"}}, checkers.Valid, ""},
		"one of two":          {[]histories.Storage{unused, {Node: "n2", Used: true}}, checkers.Unknown, "n1 has stored nothing"},
		"a part of the state": {[]histories.Storage{split}, checkers.Unknown, "keeps its state in /wal/1"},
	} {
		run := new(checkers.Run)
		for i, storage := range c.records {
			fault := histories.Fault{ID: i + 1, Name: "power-failure", Nodes: []string{"n1"}, Proof: []string{"done"}}
			active, healed := fault, fault
			active.Phase = histories.TookEffect
			healed.Phase, healed.Storage = histories.Healed, []histories.Storage{storage}
			run.History = append(run.History,
				histories.Event{Process: histories.Nemesis, Fault: &active}, histories.Event{Process: histories.Nemesis, Fault: &healed})
		}
		got := (&Faults{Planned: len(c.records)}).Check(t.Context(), run)
		if got.Verdict != c.want || !strings.Contains(got.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
	}
}
