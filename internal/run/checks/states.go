package checks

// This file records the state that each node has applied, once all nodes have reached the same change.
//
// The checker consensus.Agreement compares the recorded states. That catches a replica that has diverged although no
// client reads from it, for example after it has restored a damaged snapshot. A node that is still catching up must not
// be accused, so the check keeps asking while the nodes are at different changes.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

// States records the states.
type States struct{ *probe.Env }

// errLags means that every node has reported its state, but that one is behind the others and no longer advances.
var errLags = errors.New("a node lags")

// Run records the states, and reports whether all requests for them have returned. No client may write meanwhile.
func (c States) Run(ctx context.Context) bool {
	if c.Can.State == nil {
		return true
	}
	limit := c.Recovery.Limit
	// If the verdict is already decided, a long wait for a node that lags would add nothing.
	if !c.Recovery.ReadsAnswered || c.Cluster.Condition() != probe.NoViolationYet {
		limit = min(limit, probe.StateTimeout)
	}
	comparing, cancel := c.Interruption.Phase(ctx, probe.ReadDeadline, limit+probe.ReturnLimit)
	defer cancel()
	returned, err := clock.Start(comparing, c.Clock, func(ctx context.Context) error {
		return c.recordStates(ctx, limit)
	}).Await(comparing)
	if !returned {
		c.LeaveUnchecked("the comparison of the states was canceled: some requests did not return")
	}
	c.Recovery.NodeLags = errors.Is(err, errLags)
	return returned
}

// recordStates asks every node for its state, and records the answers. It repeats that until all nodes are at the same
// change, or the limit is over. Its only error is errLags.
func (c States) recordStates(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	reported := make(map[string]histories.State)
	// This is when any node last reported a new state.
	var advanced time.Duration
	for {
		errs := c.Progress.States(ctx, func(node string, state histories.State) {
			before, known := reported[node]
			reported[node] = state
			state.Groups = changedGroups(before, state)
			if !known || !sameState(before, state) || len(state.Groups) > 0 {
				advanced = c.Clock.Now()
				c.Record(histories.Event{F: "state", Node: node, State: &state})
			}
		})
		maps.DeleteFunc(reported, func(node string, _ histories.State) bool { return c.Cluster.IsLost(node) })
		states := slices.Collect(maps.Values(reported))
		if len(errs) == 0 && histories.SameChange(states) && !someLackParts(states) {
			return nil
		}
		if c.Sleep(ctx, probe.PollInterval) {
			continue
		}
		for _, node := range c.Nodes {
			// If the node has answered before, the limit has only canceled its last request.
			_, known := reported[node]
			if errs[node] != nil && !known {
				c.Record(histories.Event{F: "state", Node: node, Error: errs[node].Error()})
			}
		}
		if len(reported) < len(c.Nodes) || c.Clock.Now()-advanced < limit/2 {
			return nil
		}
		return errLags
	}
}

// someLackParts reports whether a replica reports no parts although another one of its Raft group does. It has then
// reached the last change, but is still catching up.
func someLackParts(states []histories.State) bool {
	hasParts := make(map[string]bool)
	differs := func(group string, state histories.State) bool {
		others, known := hasParts[group]
		hasParts[group] = len(state.Parts) > 0
		return known && others != hasParts[group]
	}
	for _, state := range states {
		if differs("", state) {
			return true
		}
		for group, own := range state.Groups {
			if differs(group, own) {
				return true
			}
		}
	}
	return false
}

// changedGroups returns the states of the Raft groups that have changed since the previous answer.
func changedGroups(before, now histories.State) map[string]histories.State {
	changed := maps.Clone(now.Groups)
	maps.DeleteFunc(changed, func(group string, state histories.State) bool {
		earlier, has := before.Groups[group]
		return has && sameState(earlier, state)
	})
	return changed
}

func sameState(a, b histories.State) bool { return a.At == b.At && maps.Equal(a.Parts, b.Parts) }
