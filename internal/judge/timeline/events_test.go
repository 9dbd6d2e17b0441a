package timeline

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

func TestTheFaultsOfOtherNodesAreEventsOfTheLeaderOnlyIfTheyConcernIt(t *testing.T) {
	effects := histories.FaultEffects{
		"kill": {Process: histories.ProcessEnded, Silences: true}, "pause": {Process: histories.ProcessPaused, Silences: true},
	}
	for step, want := range map[string]string{
		"kill n2 n3 n4": "lost its quorum", "kill n2 n3": "", "kill n1": "", "pause n1": "was paused, lost its quorum",
		"transfer n2": "was asked to hand over", "transfer n1": "was asked to take over",
	} {
		history := []histories.Event{{Node: "n1", Status: &histories.Status{Up: true, Role: "leader", Term: 1}}}
		words := strings.Fields(step)
		for _, phase := range []histories.Phase{histories.Inject, histories.TookEffect} {
			fault := &histories.Fault{ID: 1, Name: words[0], Phase: phase, Nodes: words[1:]}
			history = append(history, histories.Event{Time: time.Second, Process: histories.Nemesis, Fault: fault})
		}
		events := EventsOf(New(history, five, effects, nil), time.Minute)
		own := lists.Filter(events, func(e Event) bool { return e.Node == "n1" })
		if got := lists.Join(own, ", ", func(e Event) string { return e.Did }); got != want {
			t.Errorf("%s: %q, want %q", step, got, want)
		}
	}
}

func TestANodeThatAProbeSilencesLosesItsQuorumOnlyIfItLeads(t *testing.T) {
	for node, want := range map[string]string{"n1": quorumLost, "n2": ""} {
		silenced := evidence.Request(evidence.SilenceRequested, node)
		silenced.Process = histories.Observer
		silenced.Time = time.Second
		history := []histories.Event{{Node: "n1", Status: &histories.Status{Up: true, Role: "leader", Term: 1}}, silenced}
		events := EventsOf(New(history, five, nil, nil), time.Minute)
		if got := lists.Join(events, ", ", func(e Event) string { return e.Kind }); got != want {
			t.Errorf("%s: %q, want %q", node, got, want)
		}
	}
}
