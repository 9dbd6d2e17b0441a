package nemesis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// watcher waits for the event of a trigger.
type watcher struct {
	step    Step
	trigger *schedule.Trigger
	seen    chan schedule.Event // has room for the first one
}

// Observe begins and ends the steps that wait for an event. It can be called concurrently.
func (n *Nemesis) Observe(e schedule.Event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for w := range n.watchers {
		if w.step.Awaits(w.trigger, e) {
			w.seen <- e
			delete(n.watchers, w)
		}
	}
}

// watch returns a channel with the first event of a step's trigger from now on. cancel ends that.
func (n *Nemesis) watch(step Step, trigger *schedule.Trigger) (seen <-chan schedule.Event, cancel func()) {
	w := &watcher{step, trigger, make(chan schedule.Event, 1)}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watchers[w] = struct{}{}
	return w.seen, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.watchers, w)
	}
}

// awaitEvent waits for the event at which a step begins, if it begins at one, and returns the node of the event.
func (n *Nemesis) awaitEvent(ctx context.Context, step Step) (origin string, err error) {
	if step.When == nil {
		return "", nil
	}
	seen, cancel := n.watch(step, step.When)
	defer cancel()
	select {
	case e := <-seen:
		if !control.Sleep(ctx, step.Delay) {
			return "", errLate
		}
		return e.Node, nil
	case <-n.kept:
	case <-ctx.Done():
	}
	if step.IsRandom() {
		return "", fmt.Errorf("%w %w: %s", errNoEvent, errClientsEnded, step.When)
	}
	return "", fmt.Errorf("%w: %s", errNoEvent, step.When)
}

// errNoEvent: the step was to begin at an event.
var errNoEvent = errors.New("the event did not happen")

// errUntil: the event happened at which a step ends.
var errUntil = errors.New("healed at the event")

// endAtEvent ends a step at the event of its schedule, if it has one. The caller calls stop when the step has ended,
// once or more.
func (n *Nemesis) endAtEvent(ctx context.Context, step Step, end context.CancelCauseFunc) (stop func()) {
	step.Until = step.End()
	if step.Until == nil {
		return func() {}
	}
	seen, cancel := n.watch(step, step.Until)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-seen:
			if !n.isKept() {
				end(fmt.Errorf("%w: %s", errUntil, step.Until))
			}
		case <-ctx.Done():
		}
	}()
	return func() {
		cancel()
		end(nil)
		<-ended
	}
}

// logPoll is how often the logs are read while a schedule has steps that wait for a line.
const logPoll = 50 * time.Millisecond

// watchLogs passes the lines that the processes log to Observe, until ctx ends.
func (n *Nemesis) watchLogs(ctx context.Context) {
	_ = control.Parallel(n.config.Nodes, func(node string) error {
		for next := int64(-1); control.Sleep(ctx, logPoll); {
			reply, err := control.Call(ctx, n.config.Controller, node, agent.Lines{
				Process: n.config.Processes[node].Name, From: next,
			})
			if err != nil {
				continue // the agent may be lost, which the controller reports
			}
			next = reply.Next
			for _, line := range reply.Lines {
				n.Observe(schedule.Event{Node: node, Log: line})
			}
		}
		return nil
	})
}
