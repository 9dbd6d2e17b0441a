//go:build linux

package simulator

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// observe records the changes of a node's status, and tells the nemesis who leads.
func (t *test) observe(ctx context.Context, node string) {
	var changes histories.StatusChanges
	for more := t.can.Status != nil; more; more = wait.Sleep(ctx, pollEvery) {
		status, err := t.can.Status(ctx, t, node)
		if ctx.Err() != nil {
			return
		}
		status.Up, status.AppliedTerm = err == nil, err == nil && t.spec.Status.AppliedTerm
		status, changed := changes.Of(status)
		if !changed {
			continue
		}
		t.observed(histories.Event{F: "status", Node: node, Status: &status})
		for _, e := range t.leaders.Observe(node, status) {
			t.happened(e)
		}
	}
}

// recordStates records the states of the nodes once all have applied the same changes, or at the end of the limit.
func (t *test) recordStates() {
	if t.can.State == nil {
		return
	}
	for end := time.Now().Add(t.RecoveryLimit); ; time.Sleep(pollEvery) {
		var events []histories.Event
		var states []histories.State
		for _, node := range t.Nodes() {
			ctx, cancel := context.WithTimeout(context.Background(), answerLimit)
			state, err := t.can.State(ctx, t, node)
			cancel()
			e := histories.Event{F: "state", Node: node, State: &state}
			if err != nil {
				e.State, e.Error = nil, err.Error()
			} else {
				states = append(states, state)
			}
			events = append(events, e)
		}
		if len(states) == len(events) && histories.SameChange(states) || time.Now().After(end) {
			for _, e := range events {
				t.observed(e)
			}
			return
		}
	}
}
