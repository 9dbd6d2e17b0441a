package faults

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/scheduler"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Procedures are the faults that a cluster performs with the blocking code of real runs. The nemesis starts their
// functions, and polls until they have returned.
type Procedures struct {
	ByFault map[string]schedule.Procedure
	// Go calls f on a new goroutine, which can send requests to the nodes.
	Go func(f func())
	// Limit is how long the injection or one attempt of the healing may take.
	Limit time.Duration
	// IsDown reports whether a procedure keeps the process of a node down.
	IsDown func(node string) bool
	// KeepDown gets the first of the other steps that keep the process of a node down, or 0, whenever that changes.
	KeepDown func(node string, step int)
}

// retryPause is the time between two attempts to heal a procedure.
const retryPause = time.Second

// running is the state of a step that has a procedure.
type running struct {
	schedule.Procedure
	result   <-chan result // of the function that runs; nil if none does
	stop     func()        // ends its context
	sustains bool          // that function is Sustain
	lines    []string      // what Sustain has done
	isLast   bool          // the present attempt to heal has begun after the clients had ended
}

type result struct {
	lines []string
	err   error
}

// start calls a function of a step's procedure. A limit of 0 means none.
func (n *Nemesis) start(s *step, limit time.Duration, f func(context.Context, schedule.Planned) ([]string, error)) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan result, 1)
	planned := s.Planned
	s.running.result = done
	s.running.stop = cancel
	s.Next = n.now + poll
	n.cluster.Procedures.Go(func() {
		defer cancel()
		limited := ctx
		if limit > 0 {
			var stop context.CancelFunc
			limited, stop = context.WithTimeout(ctx, limit)
			defer stop()
		}
		lines, err := f(limited, planned)
		done <- result{lines, err}
	})
}

// collect returns the result of the step's function, and whether it has returned. If it has not, the step is due again
// soon.
func (n *Nemesis) collect(s *step) (result, bool) {
	select {
	case r := <-s.running.result:
		s.running.result = nil
		return r, true
	default:
		s.Next = n.now + poll
		return result{}, false
	}
}

// awaitProcedure makes a step active when its injection has succeeded.
func (n *Nemesis) awaitProcedure(s *step) {
	r, returned := n.collect(s)
	switch {
	case !returned:
	case r.err != nil:
		if n.ending && s.IsRandom() {
			r.err = fmt.Errorf("%w, %w", r.err, scheduler.ErrEnded)
		}
		n.recordMiss(s, r.err)
		n.scheduler.Heal(n.now, &s.Step) // a part of it may be active
	case n.ending:
		n.activate(s, r.lines)
		n.scheduler.Heal(n.now, &s.Step)
	default:
		n.activate(s, r.lines)
		if s.running.Sustain != nil {
			s.running.sustains = true
			n.start(s, 0, s.running.Sustain)
			s.Next = s.Since + s.Duration
		}
	}
}

// healProcedure waits for the end of Sustain, and then repeats Heal until it succeeds. It gives up after one attempt
// for which all other faults have been healed.
func (n *Nemesis) healProcedure(s *step) {
	run := s.running
	if run.result == nil {
		run.isLast = n.ending
		n.start(s, max(n.cluster.Procedures.Limit, run.Limit), run.Heal)
		return
	}
	if run.sustains {
		run.stop()
	}
	r, returned := n.collect(s)
	switch {
	case !returned:
	case run.sustains:
		run.sustains = false
		run.lines = r.lines
		if r.err != nil {
			n.recordMiss(s, fmt.Errorf("it took effect, but did not continue: %w", r.err))
		}
		n.healProcedure(s)
	case r.err == nil:
		n.healed(s, append(run.lines, r.lines...))
	case run.isLast:
		n.end(s)
		event := n.scheduler.Event(s.Planned, histories.Stuck, r.err)
		event.Fault.Pending, event.Fault.Stalled = faultspec.IsStall(r.err)
		n.record(event)
	default:
		s.Next = n.now + retryPause
	}
}

// tellProcedures lets the procedures know which step keeps a node down from now on.
func (n *Nemesis) tellProcedures(node string, want state) {
	first := func(steps []int) int {
		if len(steps) == 0 {
			return 0
		}
		return steps[0]
	}
	by := first(want.killedBy[node])
	if n.cluster.Procedures.KeepDown != nil && by != first(n.state.killedBy[node]) {
		n.cluster.Procedures.KeepDown(node, by)
	}
}
