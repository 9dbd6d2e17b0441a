package probe

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// StateTimeout limits a request for a state. It is long, because the node may have to read all its data.
const StateTimeout = 5 * time.Second

// Progress asks the nodes what they have applied. It is safe for concurrent use.
type Progress struct{ env *Env }

// State asks a node for its state. The system must have the capability State.
func (p Progress) State(ctx context.Context, node string) (histories.State, error) {
	timeout := max(StateTimeout, p.env.Can.AdminTimeout)
	// The recovery limit has been raised to fit the amount of data.
	if p.env.Preload.Keys > 0 {
		timeout = max(timeout, p.env.RecoveryLimit)
	}
	ctx, cancel := p.env.Clock.WithTimeout(ctx, timeout)
	defer cancel()
	state, err := p.env.Can.State(ctx, p.env.Hosts, node)
	maps.DeleteFunc(state.Groups, func(group string, _ histories.State) bool { return p.env.isAmbiguous(group) })
	return state, err
}

// States asks all nodes that are not lost at the same time, and calls report with one state after the other. It returns
// the errors by node.
func (p Progress) States(ctx context.Context, report func(string, histories.State)) map[string]error {
	var mu sync.Mutex
	errs := make(map[string]error)
	reachable := slices.DeleteFunc(slices.Clone(p.env.Nodes), p.env.Cluster.IsLost)
	_ = clock.Each(ctx, p.env.Clock, reachable, func(ctx context.Context, node string) error {
		state, err := p.State(ctx, node)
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

// CatchUp waits until no node reports a state that is older than the newest one at the time of the call, or until ctx
// ends.
func (p Progress) CatchUp(ctx context.Context) {
	if p.env.Can.State == nil {
		return
	}
	var goal uint64
	for first := true; ; first = false {
		var reached []uint64
		p.States(ctx, func(_ string, state histories.State) { reached = append(reached, state.At) })
		if first && len(reached) > 0 {
			goal = slices.Max(reached)
		}
		if len(reached) == 0 || slices.Min(reached) >= goal || !p.env.Sleep(ctx, PollInterval) {
			return
		}
	}
}

// IndexSource asks a node how far it has got in the log. The index is 0 if the node does not say.
type IndexSource func(ctx context.Context, node string) (uint64, error)

// Toward returns a function that tests whether a node has reached an index. A slow node is not stuck, so the result is
// [ErrUndecided] as long as the node advances.
func (p Progress) Toward(ctx context.Context, node string, goal uint64, indexOf IndexSource) func() error {
	reached, _ := indexOf(ctx, node)
	advanced := p.env.Clock.Now()
	return func() error {
		index, err := indexOf(ctx, node)
		if index > reached {
			reached = index
			advanced = p.env.Clock.Now()
		}
		switch {
		case index >= goal:
			return nil
		case err != nil || p.env.Clock.Now()-advanced < p.env.DemandLimit()/2:
			return ErrUndecided
		}
		return fmt.Errorf("it stays at index %d, and other nodes have applied %d", index, goal)
	}
}

// AppliedByStatus is an [IndexSource]. It adds up the indexes of all Raft groups, so that one group that lags keeps the
// node behind the others.
func (p Progress) AppliedByStatus(ctx context.Context, node string) (uint64, error) {
	if p.env.Can.Status == nil {
		return 0, ErrUndecided
	}
	if status, err := p.env.Statuses.Poll(ctx, node); err == nil {
		for _, g := range status.EachGroup() {
			status.Applied += g.Applied
		}
		return status.Applied, nil
	}
	return 0, ErrUndecided
}

// AppliedByState is like [Progress.AppliedByStatus], but asks for the node's state.
func (p Progress) AppliedByState(ctx context.Context, node string) (uint64, error) {
	if p.env.Can.State == nil {
		return 0, ErrUndecided
	}
	state, err := p.State(ctx, node)
	for _, g := range state.Groups {
		state.At += g.At
	}
	return state.At, err
}

// CommitByStatus is an [IndexSource] that returns the commit index.
func (p Progress) CommitByStatus(ctx context.Context, node string) (uint64, error) {
	if p.env.Statuses.Ask == nil {
		return 0, ErrUndecided
	}
	status, err := p.env.Statuses.Poll(ctx, node)
	return status.Commit, err
}
