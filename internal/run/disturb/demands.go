package disturb

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

// Patience returns the time for each demand, which is long enough for a node to start first.
func (s *Session) Patience() time.Duration { return max(s.DemandLimit(), s.ReadyLimit) }

// Demand records the result of check. The history does not have the steps of a session, so after must describe what has
// led to the demand. If the machine was overloaded meanwhile, Demand records that too, because it may excuse a failure.
func (s *Session) Demand(ctx context.Context, key, node, after string, check func() error) bool {
	event := histories.Event{Key: key, Node: node, Since: s.History.Elapsed()}
	overloaded := s.stalls.Watch()
	err := check()
	if ctx.Err() != nil || errors.Is(err, probe.ErrUndecided) {
		return s.Continues(ctx, err)
	}
	if err != nil && overloaded() {
		s.Demands.Record(histories.Event{Key: histories.Overloaded, Since: event.Since}, nil)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", after, err)
	}
	return s.Demands.RecordForQuorum(ctx, event, err)
}

// DemandWrite demands that one of the nodes that are present accepts a write.
func (s *Session) DemandWrite(ctx context.Context, key, node, after string) bool {
	return s.Demand(ctx, key, node, after, func() error {
		return s.Requests.DemandWrite(ctx, s.LeaderFirst(s.Present()), s.Patience())
	})
}

// FindReaders finds out whether every node of the healthy cluster serves reads. Only then can a read be demanded of a
// node that has returned.
func (s *Session) FindReaders(ctx context.Context) {
	s.AllServeReads = !s.Followers.Get().Refuse && !slices.ContainsFunc(s.Nodes, func(node string) bool {
		return s.Requests.Demand(ctx, []string{node}, 0, s.Requests.Read) != nil
	})
}

// DemandIdleCatchUp demands that nodes catch up, and then serve a read, although nobody writes.
func (s *Session) DemandIdleCatchUp(ctx context.Context, after string, nodes ...string) bool {
	for _, node := range nodes {
		check := func() error {
			if s.Can.State != nil {
				if err := s.awaitState(ctx, node); err != nil {
					return err
				}
			}
			if !s.AllServeReads {
				return nil
			}
			if err := s.Requests.Demand(ctx, []string{node}, s.Patience(), s.Requests.Read); err != nil {
				return fmt.Errorf("it serves no read: %w", err)
			}
			return nil
		}
		if (s.Can.State != nil || s.AllServeReads) && !s.Demand(ctx, histories.IdleCatchUp, node, after, check) {
			return false
		}
	}
	return true
}

// awaitState waits until a node has applied what the most advanced node has applied now. The result is undecided for a
// node that is slow but advances. It is undecided for a leader too, because a leader that adds no entry at the start of
// its term learns only from the next write what is committed.
func (s *Session) awaitState(ctx context.Context, node string) error {
	var goal histories.State
	for _, other := range probe.Except(s.Present(), node) {
		if state, err := s.Progress.State(ctx, other); err == nil && state.At > goal.At {
			goal = state
		}
	}
	var reached uint64
	began := s.Clock.Now()
	advanced := began
	for {
		isLast := s.Clock.Now()-began > s.Patience()
		state, err := s.Progress.State(ctx, node)
		leader := s.Leader()
		if state.At > reached {
			reached = state.At
			advanced = s.Clock.Now()
		}
		switch {
		case err == nil && (state.At >= goal.At || maps.Equal(state.Parts, goal.Parts)):
			return nil
		case !isLast && s.Sleep(ctx, probe.RetryPause):
		case err != nil:
			return fmt.Errorf("%w: %s does not report its state: %w", probe.ErrUndecided, node, err)
		case leader == node || s.Clock.Now()-advanced < s.Patience()/2:
			return fmt.Errorf("%w: %s has not caught up yet", probe.ErrUndecided, node)
		default:
			return fmt.Errorf("it stays at change %d, and other nodes have applied %d", state.At, goal.At)
		}
	}
}
