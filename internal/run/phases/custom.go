package phases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// CustomFault is the name of the fault that injects a system's own faults.
const CustomFault = "custom"

// Deposit gives the host of a node the actions that heal a fault if the host loses the checker. They replace earlier
// ones for that fault, so none withdraws them.
type Deposit func(ctx context.Context, node, fault string, actions []clusters.Action) error

// customPause is the time between two attempts to heal.
const customPause = 200 * time.Millisecond

// customFaults has the system's own faults that are active. Steps that overlap on a node share one injection, which the
// last of them heals.
type customFaults struct {
	run     *Run
	deposit Deposit

	mu     sync.Mutex // is never held while time passes
	byName map[faultOnNode]*customState
}

type faultOnNode struct{ fault, node string }

// customState is one fault on one node.
type customState struct {
	turn chan struct{} // has a token while a step uses the other fields

	steps  map[int]bool
	heal   func(context.Context) error // nil while the fault is not active
	unsure bool                        // the injection has failed, but may have taken effect, or may still do so
}

// Custom returns the procedure of the fault custom, by its name.
func (r *Run) Custom(deposit Deposit) map[string]schedule.Procedure {
	c := &customFaults{run: r, deposit: deposit, byName: make(map[faultOnNode]*customState)}
	// A node that another step has ended must start again before it can be healed.
	limit := r.ReadyLimit + 2*max(r.Can.AdminTimeout, actionGrace)
	return map[string]schedule.Procedure{CustomFault: {Inject: c.inject, Heal: c.heal, Limit: limit}}
}

// inject succeeds if one of the nodes has the fault, and the others have certainly not, as when they are down.
func (c *customFaults) inject(ctx context.Context, p schedule.Planned) ([]string, error) {
	name := p.Params["name"]
	fault := c.run.Can.Faults[name]
	if fault == nil {
		return nil, fmt.Errorf("the system has no fault %q", name)
	}
	refusals := make([]error, len(p.Nodes))
	lines, err := c.onEach(ctx, p, func(node string, s *customState) (line string, err error) {
		if s.heal != nil && !s.unsure {
			s.steps[p.ID] = true
			return "has " + name + " already, by another step", nil
		}
		if s.heal != nil {
			return "", errors.New("an earlier injection is not healed yet")
		}
		s.heal, err = fault(ctx, c.run.Hosts, node, func(actions []clusters.Action) error {
			return c.deposit(ctx, node, name, actions)
		})
		if s.heal == nil {
			refusals[slices.Index(p.Nodes, node)] = fmt.Errorf("%s on %s: %w", name, node, err)
			return "was left out: " + shortText(err), c.deposit(ctx, node, name, nil)
		}
		s.steps[p.ID] = true
		s.unsure = err != nil
		return "injected " + name, err
	})
	if err == nil && !slices.Contains(refusals, nil) {
		err = errors.Join(refusals...)
	}
	return lines, err
}

func (c *customFaults) heal(ctx context.Context, p schedule.Planned) ([]string, error) {
	name := p.Params["name"]
	return c.onEach(ctx, p, func(node string, s *customState) (string, error) {
		switch {
		case !s.steps[p.ID]:
			return "nothing to heal", nil
		case len(s.steps) > 1:
			delete(s.steps, p.ID)
			return "keeps " + name + ", by another step", nil
		}
		err := c.repeat(ctx, s.heal)
		// A node that was paused finds the requests of both in its queue, and may have taken the injection last.
		if err == nil && s.unsure && clock.Sleep(ctx, c.run.Clock, customPause) {
			err = c.repeat(ctx, s.heal)
		}
		if err != nil {
			return "", err
		}
		s.heal = nil
		delete(s.steps, p.ID)
		return "healed " + name, c.deposit(ctx, node, name, nil)
	})
}

// repeat calls heal until it succeeds or ctx ends. It returns the last error of an attempt that had its full time.
func (c *customFaults) repeat(ctx context.Context, heal func(context.Context) error) (last error) {
	for {
		err := heal(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if !clock.Sleep(ctx, c.run.Clock, customPause) {
			return cmp.Or(last, err)
		}
	}
}

// onEach calls do for the nodes of a step at the same time, and returns its lines. An error ends no other call.
func (c *customFaults) onEach(
	ctx context.Context, p schedule.Planned, do func(node string, s *customState) (string, error),
) ([]string, error) {
	lines := make([]string, len(p.Nodes))
	problems := make([]error, len(p.Nodes))
	_ = clock.Each(ctx, c.run.Clock, p.Nodes, func(ctx context.Context, node string) error { // it returns nil
		s := c.stateOf(faultOnNode{p.Params["name"], node})
		var line string
		var err error
		select {
		case s.turn <- struct{}{}:
			line, err = do(node, s)
			<-s.turn
		case <-ctx.Done():
			err = fmt.Errorf("another step is busy with it: %w", ctx.Err())
		}
		i := slices.Index(p.Nodes, node)
		if err != nil {
			problems[i] = fmt.Errorf("%s on %s: %w", p.Params["name"], node, err)
		} else {
			lines[i] = node + ": " + line
		}
		return nil
	})
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" }), errors.Join(problems...)
}

func (c *customFaults) stateOf(key faultOnNode) *customState {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName[key] == nil {
		c.byName[key] = &customState{turn: make(chan struct{}, 1), steps: make(map[int]bool)}
	}
	return c.byName[key]
}
