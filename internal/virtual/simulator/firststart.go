//go:build linux

package simulator

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// startCluster runs the phase of the start, with a nemesis if the schedule has steps for it.
func (t *test) startCluster(ctx context.Context) error {
	if !t.Faults.DisturbsStart() {
		return t.phases.Starter.Start(ctx, t)
	}
	if err := t.nemesis.Begin(ctx); err != nil {
		return err
	}
	cluster := t.forFaults()
	cluster.Wall = nil    // it needs a process
	cluster.Storage = nil // a node may have stored nothing yet
	return t.phases.FirstStart.Start(ctx, t, t.Faults.Steps, startNemesis{
		t: t, faults: faults.New(t.Faults.Only(schedule.StartSteps), cluster, t.recordFault),
		started: make(chan schedule.Event, len(t.Nodes)),
	})
}

// laterSteps returns the schedule for the nemesis of the clients' time, whose times are those of the history.
func (t *test) laterSteps() schedule.Schedule {
	later := t.Faults.Only(schedule.LaterSteps)
	if !later.DisturbsStart() {
		return later
	}
	later.Steps = slices.Clone(later.Steps)
	for i := range later.Steps {
		later.Steps[i].At += t.history.Elapsed()
	}
	return later
}

// startNemesis is the [checks.StartNemesis] of a test.
type startNemesis struct {
	t       *test
	faults  *faults.Nemesis
	started chan schedule.Event // has room for the event of each node
}

func (s startNemesis) Observe(e schedule.Event) { s.started <- e }

// Run ignores its context, because the remaining steps take only virtual time.
func (s startNemesis) Run(context.Context) error {
	defer hooks.Leave().Enter()
	for at, more := s.faults.Next(); more; at, more = s.faults.Next() {
		select {
		case <-time.After(at - s.t.history.Elapsed()):
			s.faults.Run(s.t.history.Elapsed())
		case e := <-s.started:
			s.faults.Observe(s.t.history.Elapsed(), e)
		}
	}
	return nil
}
