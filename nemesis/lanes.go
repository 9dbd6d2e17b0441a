package nemesis

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// laneLimit is how long a step waits for the one before it in its lane: a fault that cannot be healed must not block
// the rest of the schedule.
const laneLimit = 10 * time.Second

// maxDelay is how much later than the clients a schedule may begin on a busy machine.
const maxDelay = 10 * time.Second

// errClientsEnded: the run was over before a step could begin, or take effect.
var errClientsEnded = errors.New("until the clients ended")

// errLate: the step was to begin when the clients ended.
var errLate = fmt.Errorf("there was no time for it %w", errClientsEnded)

// errNoTurn: the steps before it in its lane had not ended.
var errNoTurn = fmt.Errorf("the faults before it were active %w", errClientsEnded)

// lanes has a channel for the last step of each lane, which is closed when that step ends.
type lanes map[int]<-chan struct{}

// follow adds a step to its lane. It returns what to wait for before the step begins, nil for nothing, and what to call
// when it has ended.
func (l lanes) follow(step Step) (before <-chan struct{}, over func()) {
	if step.Lane == 0 {
		return nil, func() {}
	}
	before, end := l[step.Lane], make(chan struct{})
	l[step.Lane] = end
	return before, func() { close(end) }
}

// awaitTurn waits until the step before has ended, for laneLimit at most. It reports whether the next one can begin:
// not if ctx has ended, or after KeepActive.
func (n *Nemesis) awaitTurn(ctx context.Context, before <-chan struct{}) bool {
	for waits := before != nil; waits; {
		waits = false
		select {
		case <-before:
		case <-time.After(laneLimit):
			waits = n.awaitEmergency(ctx) // which has held up the step before
		case <-n.kept:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil && !n.isKept()
}

// awaitRecovery returns when every node serves and has caught up, or when ctx ends. It has no limit, because a further
// fault could repair a node that is stuck, and so hide it from the checks at the end of the run.
func (n *Nemesis) awaitRecovery(ctx context.Context) {
	var nodes sync.WaitGroup
	for _, node := range n.config.Nodes {
		nodes.Go(func() { _ = n.config.Ready(ctx, node) }) // those checks report the error
	}
	nodes.Wait()
	if n.config.CatchUp != nil {
		n.config.CatchUp(ctx)
	}
}
