package phases

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// stateTimeout limits one request: a node may have to read all its data.
const stateTimeout = 5 * time.Second

// errLags means that every node has reported its state, but that one is behind the others and no longer advances.
var errLags = errors.New("a node lags")

// compareStates records the states of the nodes. It reports whether all requests for them have returned, and whether a
// node has stopped before it has caught up.
func (r *Run) compareStates(ctx context.Context, limit time.Duration) (returned, lags bool) {
	if r.Can.State == nil {
		return true, false
	}
	comparing, cancel := r.Interruption.Phase(ctx, ReadDeadline, limit+ReturnLimit)
	defer cancel()
	returned, err := clock.Start(comparing, r.Clock, func(ctx context.Context) error {
		return r.recordStates(ctx, limit)
	}).Await(comparing)
	return returned, errors.Is(err, errLags)
}

// recordStates asks every node for its state and records the answers. It repeats that until all nodes have reported the
// state after the same change, or the limit is over. No client may write meanwhile. Its only error is errLags.
func (r *Run) recordStates(ctx context.Context, limit time.Duration) error {
	ctx, cancel := r.Clock.WithTimeout(ctx, limit)
	defer cancel()
	reported := make(map[string]histories.State)
	var advanced time.Duration // when a node last reported another state
	for {
		errs := r.readStates(ctx, func(node string, state histories.State) {
			before, known := reported[node]
			reported[node] = state
			state.Groups = changedGroups(before, state)
			if !known || !sameState(before, state) || len(state.Groups) > 0 {
				advanced = r.Clock.Now()
				Observed(r.History, histories.Event{F: "state", Node: node, State: &state})
			}
		})
		maps.DeleteFunc(reported, func(node string, _ histories.State) bool { return r.Cluster.IsLost(node) })
		states := slices.Collect(maps.Values(reported))
		if len(errs) == 0 && histories.SameChange(states) && !someLackParts(states) {
			return nil
		}
		if clock.Sleep(ctx, r.Clock, requestRate.interval) {
			continue
		}
		for _, node := range r.Nodes {
			_, known := reported[node] // then the limit has canceled the request, and the earlier answer counts
			if errs[node] != nil && !known {
				Observed(r.History, histories.Event{F: "state", Node: node, Error: errs[node].Error()})
			}
		}
		if len(reported) < len(r.Nodes) || r.Clock.Now()-advanced < limit/2 {
			return nil
		}
		return errLags
	}
}

// someLackParts reports whether a replica reports no parts although another one of its Raft group does. It has then
// reached the last change, but is still catching up.
func someLackParts(states []histories.State) bool {
	hasParts := make(map[string]bool) // by group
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

// changedGroups returns the states of the Raft groups that differ from those before.
func changedGroups(before, now histories.State) map[string]histories.State {
	changed := maps.Clone(now.Groups)
	maps.DeleteFunc(changed, func(group string, state histories.State) bool {
		earlier, has := before.Groups[group]
		return has && sameState(earlier, state)
	})
	return changed
}

func sameState(a, b histories.State) bool { return a.At == b.At && maps.Equal(a.Parts, b.Parts) }

// AwaitRecovery returns when every node serves and has caught up, or when ctx ends.
func (r *Run) AwaitRecovery(ctx context.Context) {
	_ = clock.Each(ctx, r.Clock, r.Nodes, r.Serves) // the final checks report a node that does not serve
	r.CatchUp(ctx)
}

// CatchUp returns when no node reports a state before the newest of the first answers, or when ctx ends. It is safe
// for concurrent use.
func (r *Run) CatchUp(ctx context.Context) {
	if r.Can.State == nil {
		return
	}
	var goal uint64
	for first := true; ; first = false {
		var reached []uint64
		r.readStates(ctx, func(_ string, state histories.State) { reached = append(reached, state.At) })
		if first && len(reached) > 0 {
			goal = slices.Max(reached)
		}
		if len(reached) == 0 || slices.Min(reached) >= goal || !clock.Sleep(ctx, r.Clock, requestRate.interval) {
			return
		}
	}
}

// readStates asks all nodes that are not lost concurrently, and calls report with each state. It returns the errors by
// node.
func (r *Run) readStates(ctx context.Context, report func(string, histories.State)) map[string]error {
	var mu sync.Mutex
	errs := make(map[string]error)
	reachable := slices.DeleteFunc(slices.Clone(r.Nodes), r.Cluster.IsLost)
	_ = clock.Each(ctx, r.Clock, reachable, func(ctx context.Context, node string) error {
		state, err := r.stateOf(ctx, node)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			errs[node] = err
		} else {
			report(node, state)
		}
		return nil
	})
	return errs
}

func (r *Run) stateOf(ctx context.Context, node string) (histories.State, error) {
	timeout := max(stateTimeout, r.Can.AdminTimeout)
	if r.Preload.Keys > 0 { // that limit has grown with the amount
		timeout = max(timeout, r.RecoveryLimit)
	}
	ctx, cancel := r.Clock.WithTimeout(ctx, timeout)
	defer cancel()
	state, err := r.Can.State(ctx, r.Hosts, node)
	maps.DeleteFunc(state.Groups, func(group string, _ histories.State) bool { return r.isAmbiguous(group) })
	return state, err
}
