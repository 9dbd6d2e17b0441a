package reference

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/run/story"
	runtimeline "github.com/capsize-raft/capsize/internal/run/timeline"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/register"
)

// runWithStops simulates local reads, which give violations to tell, while nodes are paused and killed.
func runWithStops(t *testing.T, seed uint64) (Options, []histories.Event) {
	t.Helper()
	o := optionsFor(seed, registers(t, register.LocalReads), 6*time.Second)
	o.OpTimeout = 400 * time.Millisecond
	o.Schedule = schedule.Schedule{Seed: seed, Steps: []schedule.Step{
		{At: 500 * time.Millisecond, Duration: 2 * time.Second, Fault: "pause", Target: schedule.Leader},
		{At: 3 * time.Second, Duration: time.Second, Fault: "kill", Target: schedule.Leader},
		{At: 4500 * time.Millisecond, Duration: time.Second, Fault: "pause", Target: o.Nodes[seed%5]},
	}}
	return o, Run(t.Context(), o).Events
}

func TestNoHistoryCreditsAStoppedNodeWithAnAnswer(t *testing.T) {
	retried := 0
	for seed := range uint64(6) {
		o, events := runWithStops(t, seed)
		line := runtimeline.New(events, o.Nodes, schedule.FaultEffects(), nil)
		for _, op := range histories.Operations(events) {
			if op.Type != histories.OK && !op.Refused {
				continue
			}
			if stop := line.StopAt(op.Node, op.Call); stop != nil && stop.IsActive(op.Return) {
				t.Fatalf("seed %d: %s answered %+v during its %s", seed, op.Node, op, stop.Name)
			}
			if line.StopAt(events[op.Invoked].Node, op.Return) != nil && op.Attempts > 1 {
				retried++
			}
		}
	}
	if retried == 0 {
		t.Error("no client of a stopped node got an answer from another one, want some")
	}
}

// withAskedNodes returns a history as a client would record it that does not say which node has answered.
func withAskedNodes(events []histories.Event) []histories.Event {
	changed := slices.Clone(events)
	for _, op := range histories.Operations(events) {
		if op.Returned >= 0 {
			changed[op.Returned].Node = events[op.Invoked].Node
		}
	}
	return changed
}

func TestNoStoryLetsAStoppedNodeAnswer(t *testing.T) {
	told := 0
	for seed := range uint64(6) {
		o, recorded := runWithStops(t, seed)
		for _, events := range [][]histories.Event{recorded, withAskedNodes(recorded)} {
			line := runtimeline.New(events, o.Nodes, schedule.FaultEffects(), nil)
			run := &checkers.Run{Nodes: o.Nodes, History: events}
			results := judging.JudgeAll(t.Context(), run, o.Workload.Checkers(checkers.Limits{Timeout: time.Minute}))
			for _, v := range checkers.Conflicts(results...) {
				for _, step := range story.Tell(line, story.Failure{Finding: v.Finding()}).Steps {
					told++
					if node := stoppedAnswerer(step); node != "" {
						t.Errorf("seed %d: %s is stopped at %s, but the story says: %s", seed, node, step.At, step.Text)
					}
				}
			}
		}
	}
	if told == 0 {
		t.Error("no story was told, want some")
	}
}

// stoppedAnswerer returns the stopped node that is the subject of an answer in a step, or "".
func stoppedAnswerer(step story.Step) string {
	for _, node := range step.Nodes {
		for _, verb := range []string{"acknowledges", "answers", "returns", "shows", "receives", "says"} {
			isSubject := strings.Contains(". "+step.Text, ". "+node.Name+" "+verb)
			if isSubject && (node.Role == "paused" || node.Role == "down") {
				return node.Name
			}
		}
	}
	return ""
}
