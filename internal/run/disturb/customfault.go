package disturb

// This file injects and heals the faults that a system's own file describes.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// CustomFault is the name of the fault in a schedule.
const CustomFault = "custom"

// Deposit gives a node's host the actions that heal a fault in case the host loses contact with the checker. They
// replace the earlier actions for that fault, so an empty list withdraws them.
type Deposit func(ctx context.Context, node, fault string, actions []clusters.Action) error

// healPause is the time between two attempts to heal.
const healPause = 200 * time.Millisecond

// injector knows which faults are active. Steps that overlap on a node share one injection, which the last of them
// heals.
type injector struct {
	*probe.Env
	deposit Deposit

	// injections holds an *injection for each faultOnNode.
	injections sync.Map
}

type faultOnNode struct{ fault, node string }

// injection is the state of one fault on one node.
type injection struct {
	// turn holds a token while a step uses the other fields. Unlike a mutex, it lets a step stop waiting.
	turn chan struct{}

	steps map[int]bool
	// heal is nil while the fault is not active.
	heal func(context.Context) error
	// unsure is true if the injection has failed, but may have taken effect or may still do so.
	unsure bool
}

// CustomProcedure returns the procedure of the fault.
func CustomProcedure(env *probe.Env, deposit Deposit) schedule.Procedure {
	c := &injector{Env: env, deposit: deposit}
	// A node that another step has ended must start again before it can be healed.
	limit := env.ReadyLimit + 2*max(env.Can.AdminTimeout, probe.ActionGrace)
	return schedule.Procedure{Inject: c.inject, Heal: c.heal, Limit: limit}
}

// inject succeeds if at least one node has the fault, and all others certainly do not have it, for example because they
// are down.
func (c *injector) inject(ctx context.Context, p schedule.Planned) ([]string, error) {
	name := p.Params["name"]
	fault := c.Can.Faults[name]
	if fault == nil {
		return nil, fmt.Errorf("the system has no fault %q", name)
	}
	refusals := make([]error, len(p.Nodes))
	lines, err := c.onEach(ctx, p, func(node string, s *injection) (line string, err error) {
		if s.heal != nil && !s.unsure {
			s.steps[p.ID] = true
			return "has " + name + " already, by another step", nil
		}
		if s.heal != nil {
			return "", errors.New("an earlier injection is not healed yet")
		}
		s.heal, err = fault(ctx, c.Hosts, node, func(actions []clusters.Action) error {
			return c.deposit(ctx, node, name, actions)
		})
		if s.heal == nil {
			refusals[slices.Index(p.Nodes, node)] = fmt.Errorf("%s on %s: %w", name, node, err)
			return "was left out: " + probe.ShortText(err), c.deposit(ctx, node, name, nil)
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

func (c *injector) heal(ctx context.Context, p schedule.Planned) ([]string, error) {
	name := p.Params["name"]
	return c.onEach(ctx, p, func(node string, s *injection) (string, error) {
		switch {
		case !s.steps[p.ID]:
			return "nothing to heal", nil
		case len(s.steps) > 1:
			delete(s.steps, p.ID)
			return "keeps " + name + ", by another step", nil
		}
		err := c.repeat(ctx, s.heal)
		// A node that was paused finds both requests in its queue, and may have handled the injection last.
		if err == nil && s.unsure && c.Sleep(ctx, healPause) {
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

// repeat calls heal until it succeeds or ctx ends.
func (c *injector) repeat(ctx context.Context, heal func(context.Context) error) error {
	return probe.Retry(ctx, func() error { return heal(ctx) }, func() bool { return c.Sleep(ctx, healPause) })
}

// onEach calls do for all nodes of a step at the same time, and returns the lines of the calls that succeed. An error
// does not cancel the other calls.
func (c *injector) onEach(
	ctx context.Context, p schedule.Planned, do func(node string, s *injection) (string, error),
) ([]string, error) {
	lines := make([]string, len(p.Nodes))
	problems := clock.Map(ctx, c.Clock, p.Nodes, func(ctx context.Context, node string) error {
		s := c.injectionOf(faultOnNode{p.Params["name"], node})
		var line string
		var err error
		select {
		case s.turn <- struct{}{}:
			line, err = do(node, s)
			<-s.turn
		case <-ctx.Done():
			err = fmt.Errorf("another step is busy with it: %w", ctx.Err())
		}
		if err != nil {
			return fmt.Errorf("%s on %s: %w", p.Params["name"], node, err)
		}
		lines[slices.Index(p.Nodes, node)] = node + ": " + line
		return nil
	})
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" }), errors.Join(problems...)
}

func (c *injector) injectionOf(key faultOnNode) *injection {
	state, _ := c.injections.LoadOrStore(key, &injection{turn: make(chan struct{}, 1), steps: make(map[int]bool)})
	return state.(*injection)
}
