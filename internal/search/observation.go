package search

import (
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/search/coverage"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// An observation has the states and events of one test.
type observation struct {
	// length is the time of the last event in the history.
	length time.Duration
	// causes has the faults and settings that may have led to the events. See [explore.Event].
	causes []string
	// states has the states of the cluster that the test has reached. See [coverage.States].
	states map[string]bool
	// events counts the changes of roles and the log lines, by the trigger that would wait for them.
	events map[schedule.Trigger]int
	// began has an entry for each step that was due, by its number, which counts from 1. The entry is false if the fault
	// did not begin, for example because the step waited for an event in vain.
	began map[int]bool
}

// observe returns the observation of a test. lowSettings has those of its settings that make snapshots frequent.
func observe(o *trial.Outcome, lowSettings []string) observation {
	history := coverage.AimedAt(o.Run.History)
	seen := observation{
		length: lengthOf(o.Run.History),
		states: coverage.States(o.Run.Nodes, history),
		events: make(map[schedule.Trigger]int),
		began:  make(map[int]bool),
		causes: append(slices.Sorted(maps.Keys(o.EffectiveFaults())), lowSettings...),
	}
	leaders := make(schedule.Leaders)
	for i := range history {
		e := &history[i]
		switch {
		case e.Status != nil:
			isLeader := e.Status.Up && e.Status.Role == "leader"
			for _, event := range leaders.Report(e.Node, isLeader, e.Status.Term) {
				seen.events[schedule.Trigger{State: event.State}]++
			}
		case e.Fault != nil:
			began := e.Fault.Phase == histories.Inject || e.Fault.Phase == histories.TookEffect
			seen.began[e.Fault.ID] = seen.began[e.Fault.ID] || began
		}
	}
	for _, templates := range o.Lines {
		for template, count := range templates {
			seen.events[schedule.Trigger{Log: template}] += count
		}
	}
	return seen
}

// lengthOf returns the time of the last event of a history, or 0 if it is empty.
func lengthOf(history []histories.Event) time.Duration {
	if len(history) == 0 {
		return 0
	}
	return history[len(history)-1].Time
}
