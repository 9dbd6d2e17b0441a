package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/clock"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

const maxClockLayers = 64

// Clock sets the changes of a process's clocks. It replaces the earlier Clock, so no layers heal them. A new layer
// jumps. Removing a layer takes back its jump of REALTIME; MONOTONIC keeps the jump, since it must never step back.
// Rates multiply.
type Clock struct {
	Process string                 `json:"process"`
	Layers  []faultspec.ClockLayer `json:"layers"`
}

// ClockReply answers Clock.
type ClockReply struct {
	Pid       int        `json:"pid"`
	How       string     `json:"how,omitempty"` // empty if the clocks were never changed
	Realtime  ClockShown `json:"realtime"`
	Monotonic ClockShown `json:"monotonic"`
	// Poking: the process is interrupted often, so that its sleeps end early while time runs fast.
	Poking bool `json:"poking,omitempty"`
}

// ClockShown is what the process reads from a class of clocks, as its memory shows.
type ClockShown struct {
	Before time.Duration `json:"before"` // how far it was ahead of the kernel before the request
	Offset time.Duration `json:"offset"` // how far it is ahead now
	Rate   float64       `json:"rate"`
}

func (c *Clock) validate() error {
	if err := validateName("process", c.Process); err != nil {
		return err
	}
	return validateLayers("clock", lists.Map(c.Layers, func(layer faultspec.ClockLayer) string { return layer.ID }))
}

func validateLayers(clock string, ids []string) error {
	if len(ids) > maxClockLayers {
		return fmt.Errorf("%s: %d layers, want at most %d", clock, len(ids), maxClockLayers)
	}
	for i, id := range ids {
		if err := validateName("layer", id); err != nil {
			return err
		}
		if slices.Contains(ids[:i], id) {
			return fmt.Errorf("%s: two layers with the ID %q", clock, id)
		}
	}
	return nil
}

// clockTool changes the clocks of the processes that the agent starts.
type clockTool struct {
	journal   *journal
	processes byProcess[clocked]
}

const (
	clockPeriod = 20 * time.Millisecond // between two searches for new descendants while a fault is active
	execTimeout = time.Second           // for a process to get its vDSO
)

// clocked is the clock of a process by name, with all its descendants and all its restarts.
type clocked struct {
	mu      sync.Mutex // held while the clock changes
	name    string
	program *tree.Program
	hooks   map[tree.Process]*hook // of the running program; empty until its clocks are changed
	want    []faultspec.ClockLayer
	follows *time.Timer // until the next search for new descendants; nil if no fault is active
}

// hook is the clock of one process of the operating system.
type hook struct {
	*clock.Clock
	applied map[string]faultspec.ClockLayer
}

var clocksSupported = rememberSuccess(clock.Supported)

func (t *clockTool) survey(context.Context) []faultspec.Ability {
	how, err := clocksSupported()
	if err != nil {
		return []faultspec.Ability{{Name: faultspec.Clocks, Why: err.Error()}}
	}
	return []faultspec.Ability{{Name: faultspec.Clocks, How: how}}
}

// started applies the layers to a process that was restarted.
func (t *clockTool) started(_ context.Context, spec clusters.Process, program *tree.Program) error {
	c := t.processes.add(spec.Name, &clocked{name: spec.Name, program: program, hooks: make(map[tree.Process]*hook)})
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.release() // of processes that have ended
	c.program = program
	if len(c.want) == 0 {
		return nil
	}
	err := t.begin(c)
	if err == nil {
		err = c.hookAll(c.want)
	}
	if err != nil {
		return fmt.Errorf("clock of %s: %w", spec.Name, err)
	}
	return nil
}

// set handles a request.
func (t *clockTool) set(r Clock) (ClockReply, error) {
	c := t.processes.get(r.Process)
	if c == nil {
		return ClockReply{}, fmt.Errorf("clock of %s: unknown process: it was never started", r.Process)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	main := c.program.Main()
	reply := ClockReply{Pid: main.Pid, Realtime: ClockShown{Rate: 1}, Monotonic: ClockShown{Rate: 1}}
	err := t.apply(c, r.Layers, func(member tree.Process, h *hook, before, after clock.Reading) {
		if member != main && reply.How != "" {
			return
		}
		reply.Pid, reply.How = member.Pid, h.How()
		reply.Realtime = ClockShown{before.Realtime.Offset(), after.Realtime.Offset(), after.Realtime.Rate}
		reply.Monotonic = ClockShown{before.Monotonic.Offset(), after.Monotonic.Offset(), after.Monotonic.Rate}
		reply.Poking, _ = h.Poking() // a failure shows in the duration of sleeps
	})
	if err != nil {
		return ClockReply{}, fmt.Errorf("clock of %s: %w", c.name, err)
	}
	return reply, nil
}

func clockKey(c *clocked) string { return "clock of " + c.name }

// begin records for the guardian that the clocks change, and makes the changes follow new descendants, which a start
// script may create at any time. The caller holds c.mu, as for the next three methods.
func (t *clockTool) begin(c *clocked) error {
	if c.follows == nil {
		c.follows = time.AfterFunc(clockPeriod, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.follows != nil {
				_ = c.hookAll(c.want) // the next request reports what still fails then
				c.follows.Reset(clockPeriod)
			}
		})
	}
	return t.journal.begin(clockKey(c), Undo{Clock: new(Life(c.program.Root))})
}

// apply changes the clocks of all descendants, and calls changed for each of them.
func (t *clockTool) apply(
	c *clocked, layers []faultspec.ClockLayer, changed func(member tree.Process, h *hook, before, after clock.Reading),
) error {
	earlier := c.want
	c.want = layers
	if len(layers) == 0 && c.follows == nil {
		return nil // its clocks are unchanged
	}
	if err := t.begin(c); err != nil {
		return err
	}
	// Healing skips what cannot be hooked, because its clocks were never changed.
	if err := c.hookAll(earlier); err != nil && len(layers) > 0 {
		c.want = earlier
		return err
	}
	var problem error
	for member, h := range c.hooks {
		before, err := h.Read()
		err = errors.Join(err, h.apply(layers))
		if after, failed := h.Read(); err == nil && failed == nil {
			changed(member, h, before, after)
		}
		problem = errors.Join(problem, unlessGone(member, err))
	}
	if problem == nil && len(c.hooks) == 0 && len(c.program.Root.Members()) == 0 {
		problem = fmt.Errorf("%w: %w", errGone, clock.ErrGone)
	}
	if len(layers) == 0 && (problem == nil || errors.Is(problem, errGone)) {
		t.journal.end(clockKey(c))
		return errors.Join(problem, c.release())
	}
	return problem
}

// hookAll hooks the descendants that are new, or have called exec, and applies the layers to them. MONOTONIC begins
// anew with each process, so only its rate is applied.
func (c *clocked) hookAll(layers []faultspec.ClockLayer) (problem error) {
	for member, h := range c.hooks {
		if _, err := h.Read(); err != nil {
			_ = h.Close() // its memory is gone
			delete(c.hooks, member)
		}
	}
	layers = slices.Clone(layers)
	for i := range layers {
		layers[i].Monotonic.Jump = 0
	}
	for _, member := range c.program.Root.Members() {
		if c.hooks[member] != nil {
			continue
		}
		attached, err := attach(member)
		if err == nil {
			h := &hook{Clock: attached}
			c.hooks[member] = h
			if len(layers) > 0 { // the child of a fork has inherited the jumps, and must not get them twice
				err = errors.Join(h.Reset(), h.apply(layers))
			}
		}
		problem = errors.Join(problem, unlessGone(member, err))
	}
	return problem
}

// attach hooks a process. It tries again for a while if there is no vDSO, because a process in exec has none yet.
func attach(member tree.Process) (*clock.Clock, error) {
	for end := time.Now().Add(execTimeout); ; time.Sleep(time.Millisecond) {
		attached, err := clock.Attach(member.Pid)
		if !errors.Is(err, clock.ErrNoVDSO) || !member.Runs() || time.Now().After(end) {
			return attached, err
		}
	}
}

// release closes all hooks, which keep their changes.
func (c *clocked) release() (err error) {
	if c.follows != nil {
		c.follows.Stop()
		c.follows = nil
	}
	for member, h := range c.hooks {
		err = errors.Join(err, h.Close())
		delete(c.hooks, member)
	}
	return err
}

// unlessGone drops the error of a process that has ended or called exec meanwhile.
func unlessGone(member tree.Process, err error) error {
	if errors.Is(err, clock.ErrGone) || !member.Runs() {
		return nil
	}
	return err
}

// apply replaces the layers of one process.
func (h *hook) apply(layers []faultspec.ClockLayer) (err error) {
	if len(layers) == 0 {
		err = h.Reset()
	} else {
		err = h.Set(h.change(layers))
	}
	if err != nil {
		return err
	}
	h.applied = make(map[string]faultspec.ClockLayer)
	for _, layer := range layers {
		h.applied[layer.ID] = layer
	}
	return nil
}

// change returns the difference between these layers and the applied ones.
func (h *hook) change(layers []faultspec.ClockLayer) clock.Change {
	realtime, monotonic := 1.0, 1.0
	var change clock.Change
	gone := maps.Clone(h.applied)
	for _, layer := range layers {
		realtime *= layer.Realtime.Rate
		monotonic *= layer.Monotonic.Rate
		if _, known := gone[layer.ID]; known {
			delete(gone, layer.ID)
			continue
		}
		change.Realtime.Jump += layer.Realtime.Jump
		change.Monotonic.Jump += layer.Monotonic.Jump
	}
	for _, layer := range gone {
		change.Realtime.Jump -= layer.Realtime.Jump
	}
	change.Realtime.Rate, change.Monotonic.Rate = &realtime, &monotonic
	return change
}

func (t *clockTool) heal(context.Context) error {
	var problems []error
	for _, c := range t.processes.all() {
		c.mu.Lock()
		if c.follows != nil {
			if err := t.apply(c, nil, func(tree.Process, *hook, clock.Reading, clock.Reading) {}); !errors.Is(err, errGone) {
				problems = append(problems, err)
			}
		}
		problems = append(problems, c.release())
		c.mu.Unlock()
	}
	return errors.Join(problems...)
}
