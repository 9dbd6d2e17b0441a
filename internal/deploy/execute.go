package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Test runs clients and nemesis on a cluster that serves requests, heals all faults, and records the recovery.
func (d *Deployment) Test(ctx context.Context) error {
	defer d.addSystemNotes()
	d.record.Update(func(f *rundir.Facts) { f.SharedClock = d.sharesClock() })
	config := d.nemesisConfig()
	config.Feed = d.plan.Feed
	d.injector = nemesis.New(config)
	d.knownExits.injector.Store(d.injector)
	d.watchers = clock.NewGroup(context.WithoutCancel(ctx), d.interruption.Clock)
	defer d.stopWatching(ctx)
	err := d.Phases.Test(ctx)
	saveErr := d.injector.Resolved().Save(d.record.Dir.Resolved())
	if d.plan.Feed != nil { // Begin has not seen its steps
		d.noteUnknownLeader(d.injector.Known())
	}
	return errors.Join(err, saveErr)
}

func (d *Deployment) noteUnknownLeader(faults nemesis.Schedule) {
	if d.Phases.Env.Observer.IsBlind() && faults.NeedingLeader() > 0 && len(d.Cluster.Nodes()) > 1 {
		d.record.Note("no status, log line or answer has revealed the leader, so faults take each node for it in turn")
	}
}

func (d *Deployment) stopWatching(ctx context.Context) {
	d.watchers.Stop()
	ending, cancel := d.interruption.Phase(ctx, probe.ReadDeadline, probe.ReturnLimit)
	defer cancel()
	_, _ = d.watchers.Await(ending) // a read that hangs records nothing more
}

// phasesCluster is the [phases.Cluster] of a deployment.
type phasesCluster struct{ *Deployment }

func (d phasesCluster) Begin(ctx context.Context) error {
	d.watchers.Do(d.followLogs(ctx))
	d.noteUnknownLeader(d.schedule)
	if err := d.injector.DelayLinks(ctx, d.plan.LinkDelay); err != nil {
		return fmt.Errorf("--link-delay: %w", err)
	}
	d.record.Recorder.Begin()
	d.watchers.Do(d.watchCrashes)
	return nil
}

func (d phasesCluster) Observe(e schedule.Event) { d.injector.Observe(e) }

func (d phasesCluster) SetPaused(ctx context.Context, node string, paused bool) error {
	return d.injector.SetPaused(ctx, node, paused)
}

func (d phasesCluster) SetKilled(ctx context.Context, node string, killed bool) error {
	return d.injector.SetKilled(ctx, node, killed)
}

func (d phasesCluster) SetCuts(ctx context.Context, pairs []faultspec.Pair) error {
	return d.injector.SetCuts(ctx, pairs)
}

func (d phasesCluster) IsLost(node string) bool { return d.isLost(node) }

// Inject starts the nemesis and the live check. The work of the clients ends at the time limit, at an interruption, if
// the nemesis fails, or at an alarm of the live check.
func (d phasesCluster) Inject(ctx context.Context) (working context.Context, stop func() error) {
	working, cancel := clock.WithEnd(ctx, d.plan.End+d.plan.Extension)
	go func() {
		select {
		case <-d.stopped:
			cancel()
		case <-working.Done():
		}
	}()
	nodes := newNodeCheck(d.Deployment)
	judges := d.plan.Checkers
	if d.plan.Known.HasAnomalies() { // only the check of the complete history can tell them from new ones
		judges = nil
	}
	live := newLiveCheck(judges, nodes)
	d.record.Recorder.OnEvent(live.add)
	var others sync.WaitGroup
	others.Go(func() { d.showProgress(working) })
	others.Go(func() { d.stopAtAlarm(working, live, cancel) })
	others.Go(func() { nodes.run(working, live.raise) })

	// The nemesis outlasts the clients if the run pauses for inspection.
	injecting := clock.Start(ctx, d.interruption.Clock, func(ctx context.Context) error {
		err := d.injector.Run(ctx)
		if err != nil {
			cancel()
		}
		return err
	})
	return working, func() error {
		defer nodes.close()
		cancel() // the generator may end before the time limit
		others.Wait()
		if d.record.Facts().Alarm != nil {
			d.pauseForInspection(ctx)
		}
		nemesisErr := d.stopNemesis(ctx, injecting)
		d.record.Recorder.OnEvent(nodes.add) // the description of a later exit needs the faults, too
		for _, skipped := range live.close() {
			d.progress.Say("not checked during the run: %s", skipped)
		}
		return rundir.WithKind(rundir.NemesisFailed, nemesisErr)
	}
}

// stopNemesis waits until the nemesis has returned. If it does not, the agents heal its faults when they exit.
func (d *Deployment) stopNemesis(ctx context.Context, injecting *clock.Group) error {
	injecting.Stop()
	healing, cancel := d.interruption.Phase(ctx, probe.HealDeadline, max(takeDownLimit, d.injector.HealLimit()))
	defer cancel()
	returned, err := injecting.Await(healing)
	if !returned {
		return errors.Join(phases.ErrNotHealed, ctx.Err())
	}
	return err
}

// stopAtAlarm stops the clients at an alarm of the live check, if the plan says so.
func (d *Deployment) stopAtAlarm(ctx context.Context, live *liveCheck, stop context.CancelFunc) {
	alarm, raised := live.await(ctx)
	if !raised {
		return
	}
	d.progress.Say("violation at %s: %s", checkers.Clock(alarm.At), alarm.Why)
	if !d.plan.StopOnViolation {
		return
	}
	d.record.Update(func(f *rundir.Facts) {
		f.Alarm = &alarm
		// The note is not printed now, because the verdict shows it.
		f.Notes = append(f.Notes, fmt.Sprintf("stopped early because of a violation at %s", checkers.Clock(alarm.At)))
	})
	if d.plan.Hold > 0 {
		d.injector.KeepActive()
	}
	stop()
}

// pauseForInspection keeps the cluster and its active faults for the time of --hold.
func (d *Deployment) pauseForInspection(ctx context.Context) {
	if d.plan.Hold == 0 {
		return
	}
	active := cmp.Or(strings.Join(d.injector.Active(), ", "), "none")
	d.progress.Say("holding the cluster for %s (active faults: %s); press Ctrl-C to continue", d.plan.Hold, active)
	wait.Sleep(ctx, d.plan.Hold)
}

// Heal heals all faults, also after an interruption.
func (d phasesCluster) Heal(ctx context.Context) (healed bool, err error) {
	limit := max(takeDownLimit, d.injector.HealLimit())
	if d.isLost("") {
		limit = lostHealLimit
	}
	healing, cancel := d.interruption.Phase(ctx, probe.HealDeadline, limit)
	defer cancel()
	healErr := d.injector.HealAll(healing)
	if healErr != nil {
		_, stalled := faultspec.IsStall(healErr)
		if !stalled && !d.crashed() && !d.isLost("") && !d.Phases.KnownLogs.HasEndedTest() {
			return false, rundir.WithKind(rundir.NemesisFailed, healErr)
		}
		// A node that does not start or serve again is no failure of the harness: the final reads are the evidence. The
		// other nodes can still answer, also if a host is lost.
		switch {
		case d.Controller.HasLostAgent():
			d.record.Note("the healing of faults is not verified, but an agent that loses the checker undoes its own")
		case d.condition() != probe.Broken:
			d.record.Note("some faults could not be healed: %v", healErr)
		}
	}
	if err := d.record.Recorder.Err(); err != nil {
		return false, err
	}
	return healErr == nil, d.recordUseOfLinks(ctx)
}

// recordUseOfLinks records if the nodes bypass the links on which the faults of the network act.
func (d *Deployment) recordUseOfLinks(ctx context.Context) error {
	asking, cancel := d.interruption.Phase(ctx, probe.HealDeadline, askTimeout)
	defer cancel()
	linked, err := d.Controller.Linked(asking)
	if err != nil && !d.isLost("") {
		return fmt.Errorf("ask the agents whether nodes use their links: %w", err)
	}
	if err == nil && !linked {
		d.record.Update(func(f *rundir.Facts) { f.LinksUnused = true })
	}
	return nil
}

func (d phasesCluster) Condition() probe.Condition { return d.condition() }

func (d *Deployment) condition() probe.Condition {
	alarmed := d.record.Facts().Alarm != nil
	switch {
	case alarmed && d.crashed(), d.plan.StopOnViolation && d.unexcused.Load():
		return probe.Broken
	case d.Phases != nil && d.Phases.KnownLogs.HasEndedTest():
		return probe.Broken
	case alarmed:
		return probe.Violated
	}
	return probe.NoViolationYet
}

// unlessBroken returns a function like await that gives up soon after the cluster is broken.
func (d *Deployment) unlessBroken(await func(context.Context, string) error) func(context.Context, string) error {
	return func(ctx context.Context, node string) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		go func() {
			for wait.Sleep(ctx, phases.BrokenLimit) {
				if d.condition() == probe.Broken {
					cancel()
				}
			}
		}()
		err := await(ctx, node)
		if err != nil && ctx.Err() != nil && d.condition() == probe.Broken {
			return faultspec.ErrStopped
		}
		return err
	}
}

// nemesisConfig returns what the nemesis needs to run the schedule.
func (d *Deployment) nemesisConfig() nemesis.Config {
	observer := d.Phases.Env.Observer
	processes := make(map[string]clusters.Process)
	for _, node := range d.Cluster.Nodes() {
		processes[node] = d.Process(node)
	}
	return nemesis.Config{
		Controller: d.Controller,
		Schedule:   d.schedule.Only(schedule.LaterSteps),
		Seed:       d.plan.Seed,
		Nodes:      d.Cluster.Nodes(),
		Processes:  processes,
		Process:    d.nextProcess,
		Leader: func(context.Context) (string, bool) {
			node, _ := observer.Leader()
			return node, node != ""
		},
		Groups:    &observer.Leaders,
		InTurn:    observer.IsBlind,
		WriteSize: phases.WriteSize(d.plan.Concurrency, int64(d.plan.ValueSize)),
		Clock:     d.nodeClock(),
		Ready:     d.unlessBroken(d.Phases.Starter.Serves), ReadyLimit: d.plan.ReadyLimit,
		CatchUp: d.Phases.Env.Progress.CatchUp, DiskErrorsNeedRestart: d.Phases.Env.Traits.DiskErrorsNeedRestart,
		Members: d.members(), Maintenance: d.Phases.Env.Maintenance(), Releases: d.releases.forNemesis(),
		Failpoints: d.failpoints(), Emergencies: d.Phases.Emergency.Procedures, HasKnownExit: d.hasKnownExit(),
		AdminTimeout: d.Can.AdminTimeout, Procedures: d.Phases.Procedures(d.deposit),
		Log: observer,
		Say: d.progress.Say, IsBroken: func() bool { return d.condition() == probe.Broken },
	}
}
