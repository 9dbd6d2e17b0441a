package nemesis

import (
	"context"
	"sync"

	"github.com/capsize-raft/capsize/histories"
)

// scripted has the steps that a script has added. The lock of the nemesis guards it.
type scripted struct {
	steps     []Step
	listeners []func(histories.Event) // one for each step
	ends      []context.CancelFunc    // likewise
	over      bool                    // no further step may begin
	running   sync.WaitGroup
}

// Perform begins a valid step for the script of the schedule, and returns a function that ends it early. Neither waits:
// listen gets each event of the step, and must not block. Perform does nothing if the schedule has no script, or after
// the context of [Nemesis.Run] has ended.
func (n *Nemesis) Perform(step Step, listen func(histories.Event)) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	n.mu.Lock()
	defer n.mu.Unlock()
	s := &n.scripted
	if s.over || n.config.Schedule.Script == nil {
		return cancel
	}
	s.steps = append(s.steps, step)
	s.listeners = append(s.listeners, listen)
	s.ends = append(s.ends, cancel)
	id := len(s.steps)
	s.running.Go(func() { n.runStep(ctx, id, step) })
	return cancel
}

// endScript heals the steps that the script has left active.
func (n *Nemesis) endScript() {
	n.mu.Lock()
	n.scripted.over = true
	n.mu.Unlock()
	for _, end := range n.scripted.ends {
		end()
	}
	n.scripted.running.Wait()
}

// currentSchedule returns the schedule with the steps that its script has added so far.
func (n *Nemesis) currentSchedule() Schedule {
	current := n.config.Schedule
	if current.Script != nil {
		n.mu.Lock()
		defer n.mu.Unlock()
		current.Steps = n.scripted.steps
	}
	return current
}

// tellScript passes an event to the script, if there is one.
func (n *Nemesis) tellScript(e histories.Event) {
	if n.config.Schedule.Script == nil {
		return
	}
	n.mu.Lock()
	listen := n.scripted.listeners[e.Fault.ID-1]
	n.mu.Unlock()
	listen(e)
}
