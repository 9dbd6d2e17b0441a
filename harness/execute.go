package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/control"
)

// test runs clients and nemesis on a cluster that serves requests, heals all faults, and performs the final reads.
func (r *run) test(ctx context.Context, d *deployment) error {
	observer := newObserver(d)
	injector := nemesis.New(r.nemesisConfig(d, observer))
	observer.connect(ctx, d, injector.Observe)
	groups := r.prepareGroups(ctx, d)
	r.recorder.Begin()
	clients := newClientPool(d)
	clients.router.Leader, clients.awaitRelease = &observer.inferred, injector.AwaitRelease
	if err := injector.DelayLinks(ctx, r.plan.LinkDelay); err != nil {
		return fmt.Errorf("--link-delay: %w", err)
	}

	// The observer also records the recovery, after the clients have stopped.
	observeCtx, stopObserver := context.WithCancel(context.WithoutCancel(ctx))
	var observing sync.WaitGroup
	observing.Go(func() { observer.Run(observeCtx) })
	observing.Go(func() { d.watchCrashes(observeCtx) })
	defer func() {
		stopObserver()
		ending, cancel := r.phase(ctx, readDeadline, pollLimit)
		defer cancel()
		_, _ = await(ending, begin(func() error { observing.Wait(); return nil })) // a poll that hangs records nothing more
		observer.mu.Lock()
		defer observer.mu.Unlock()
		if observer.silence != nil {
			r.note("no node has reported its status: %s", shortText(observer.silence))
		}
	}()

	err := r.injectFaults(ctx, d, clients, injector, observer)
	if !errors.Is(err, errNotHealed) {
		err = errors.Join(err, r.recover(ctx, groups, clients, injector, observer))
	}
	return errors.Join(err, injector.Resolved().Save(r.dir.Resolved()))
}

// errNotHealed means that the nemesis did not return. The agents heal active faults when they exit.
var errNotHealed = errors.New("the nemesis did not heal its faults in time")

// injectFaults runs the clients and the nemesis. Both stop at the time limit, at an interruption, if one of them
// fails, or at an alarm of the live check.
func (r *run) injectFaults(
	ctx context.Context, d *deployment, clients *clientPool, injector *nemesis.Nemesis, observer *observer,
) error {
	timed, cancel := context.WithTimeout(ctx, r.plan.pace().End())
	defer cancel()
	nemesisCtx, stopNemesis := context.WithCancel(ctx) // outlasts the clients if the run pauses for inspection
	defer stopNemesis()
	go func() {
		select {
		case <-r.stopped:
			cancel()
		case <-timed.Done():
		}
	}()
	nodes := newNodeCheck(d)
	defer nodes.close()
	live := newLiveCheck(r.workload.Checkers(limitsOf(&r.plan, r.dir)), nodes)
	r.recorder.OnEvent(live.add)
	var others sync.WaitGroup
	others.Go(func() { r.showProgress(timed, clients, injector, observer) })
	others.Go(func() { r.stopAtAlarm(timed, live, injector, cancel) })
	others.Go(func() { nodes.run(timed, live.raise) })

	injecting := begin(func() error {
		err := injector.Run(nemesisCtx)
		if err != nil {
			cancel()
		}
		return err
	})
	err := r.runClients(ctx, timed, clients)
	cancel() // the generator may end before the time limit
	others.Wait()
	if r.facts.Alarm != nil {
		r.pauseForInspection(ctx, injector)
	}
	stopNemesis()
	healing, stopWaiting := r.phase(ctx, healDeadline, max(takeDownLimit, injector.HealLimit()))
	defer stopWaiting()
	ended, nemesisErr := await(healing, injecting)
	if !ended {
		nemesisErr = errors.Join(errNotHealed, ctx.Err())
	}
	r.recorder.OnEvent(nodes.add) // the description of a later exit needs the faults, too
	for _, skipped := range live.close() {
		r.progress.Say("not checked during the run: %s", skipped)
	}
	return errors.Join(err, withKind(rundir.NemesisFailed, "", nemesisErr))
}

// runClients runs the clients until timed ends, and then waits for their last operations.
func (r *run) runClients(ctx, timed context.Context, clients *clientPool) error {
	running := begin(func() error { return clients.Run(timed) })
	if ended, err := await(timed, running); ended {
		return err
	}
	ending, cancel := r.phase(ctx, clientsDeadline, r.plan.OpTimeout+closeLimit)
	defer cancel()
	ended, err := await(ending, running)
	if !ended {
		r.note("some clients did not return within %s of their last operation's timeout", closeLimit)
	}
	return err
}

// stopAtAlarm stops the clients at an alarm of the live check, if the plan says so.
func (r *run) stopAtAlarm(ctx context.Context, live *liveCheck, injector *nemesis.Nemesis, stop context.CancelFunc) {
	alarm, raised := live.await(ctx)
	if !raised {
		return
	}
	delay := max(time.Millisecond, (r.recorder.Elapsed() - alarm.At).Round(time.Millisecond))
	r.progress.Say("violation detected after %s: %s", delay, alarm.Why)
	if !r.plan.StopOnViolation {
		return
	}
	r.note("stopped at the first violation, at %s; it was detected within %s", checkers.Clock(alarm.At), delay)
	r.update(func(f *Facts) { f.Alarm = &alarm })
	if r.plan.Hold > 0 {
		injector.KeepActive()
	}
	stop()
}

// pauseForInspection keeps the cluster and its active faults for the time of --hold.
func (r *run) pauseForInspection(ctx context.Context, injector *nemesis.Nemesis) {
	if r.plan.Hold == 0 {
		return
	}
	active := cmp.Or(strings.Join(injector.Active(), ", "), "none")
	r.progress.Say("holding the cluster for %s (active faults: %s); press Ctrl-C to continue", r.plan.Hold, active)
	control.Sleep(ctx, r.plan.Hold)
}

// recover heals all faults and performs the final reads on every node, also after an interruption.
func (r *run) recover(
	ctx context.Context, groups *groupProber, clients *clientPool, injector *nemesis.Nemesis, observer *observer,
) error {
	d := groups.deployment
	limit := max(takeDownLimit, injector.HealLimit())
	if r.isLost("") {
		limit = lostHealLimit
	}
	healCtx, cancel := r.phase(ctx, healDeadline, limit)
	defer cancel()
	healed := "all faults healed; "
	if err := injector.HealAll(healCtx); err != nil {
		if _, stalled := control.Stalled(err); !stalled && !d.crashed() && !r.isLost("") {
			return withKind(rundir.NemesisFailed, "", err)
		}
		// A node that does not start or serve again is no failure of the harness: the final reads are the evidence. The
		// other nodes can still answer, also if a host is lost.
		healed = ""
		r.note("some faults could not be healed: %v", err)
	}
	if err := r.recorder.Err(); err != nil {
		return err
	}
	asking, stopAsking := r.phase(ctx, healDeadline, pollLimit)
	defer stopAsking()
	if linked, err := d.controller.Linked(asking); err != nil && !r.isLost("") {
		return fmt.Errorf("ask the agents whether nodes use their links: %w", err)
	} else if err == nil && !linked {
		r.update(func(f *Facts) { f.LinksUnused = true })
	}
	r.progress.Say("%sfinal reads on every node", healed)
	limit = r.plan.RecoveryLimit
	if d.isBroken() {
		limit = min(limit, diedReadLimit)
	}
	allowed := 2 * (limit + r.plan.OpTimeout + closeLimit)
	if r.plan.promisesEventual() {
		allowed += consistency.Convergence + limit + r.plan.OpTimeout
	}
	reading, cancel := r.phase(ctx, readDeadline, allowed)
	defer cancel()
	ended, err := await(reading, begin(func() error { return clients.readFinal(reading, limit) }))
	probes := func() bool { return ended && err == nil && ctx.Err() == nil && r.facts.Alarm == nil && !r.isLost("") }
	if probes() { // before the states, because the followers of an idle group may lag until it is written to
		groups.demand(ctx, r.plan.probeLimit())
		groups.demandLeaders(ctx, observer, r.plan.probeLimit())
	}
	if ended && err == nil {
		if r.readsTimedOut.Load() || r.facts.Alarm != nil { // the verdict does not depend on a node that lags
			limit = min(limit, stateTimeout)
		}
		comparing, cancel := r.phase(ctx, readDeadline, limit+closeLimit)
		defer cancel()
		ended, _ = await(comparing, begin(func() error { d.recordStates(comparing, r.recorder, limit); return nil }))
	}
	if !ended {
		r.note("the final reads were canceled: some clients did not return")
	} else if probes() {
		prober{deployment: d, injector: injector, observer: observer}.probe(ctx, healed != "", !r.readsTimedOut.Load())
	}
	return err
}

// diedReadLimit is how long the final reads, or a restart, may take in a broken cluster.
const diedReadLimit = time.Second

// isBroken reports whether a node has died, and that or another violation stops the run. The verdict is known then, and
// the other nodes may never serve again.
func (d *deployment) isBroken() bool {
	d.run.mu.Lock()
	stopped := d.run.facts.Alarm != nil
	d.run.mu.Unlock()
	return stopped && d.crashed() || d.run.plan.StopOnViolation && d.unexcused.Load()
}

// unlessBroken returns a function like wait that gives up soon after the cluster is broken.
func (d *deployment) unlessBroken(wait func(context.Context, string) error) func(context.Context, string) error {
	return func(ctx context.Context, node string) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		go func() {
			for control.Sleep(ctx, diedReadLimit) {
				if d.isBroken() {
					cancel()
				}
			}
		}()
		return wait(ctx, node)
	}
}

// nemesisConfig returns what the nemesis needs to run the schedule.
func (r *run) nemesisConfig(d *deployment, observer *observer) nemesis.Config {
	processes := make(map[string]clusters.Process)
	for _, node := range d.cluster.Nodes() {
		processes[node] = d.process(node)
	}
	return nemesis.Config{
		Controller: d.controller,
		Schedule:   d.schedule,
		Seed:       r.plan.Seed,
		Nodes:      d.cluster.Nodes(),
		Processes:  processes,
		Process:    d.process,
		Leader: func(context.Context) (string, bool) {
			node, _, ok := observer.Leader()
			return node, ok
		},
		Groups:    &observer.leaders,
		InTurn:    observer.isBlind,
		WriteSize: 4<<10 + int64(r.plan.Concurrency)*(512+2*int64(r.plan.ValueSize)), // a record for each client
		Clock:     d.clock(),
		Ready:     d.unlessBroken(d.serves), ReadyLimit: r.plan.ReadyLimit, CatchUp: d.catchUp,
		Members: d.members(), Maintain: d.maintain(), Releases: d.releases.forNemesis(), Failpoints: d.failpoints(),
		Log: r.recorder,
		Say: r.progress.Say,
	}
}

// showProgress prints the state of the run until ctx ends.
func (r *run) showProgress(ctx context.Context, clients *clientPool, injector *nemesis.Nemesis, observer *observer) {
	started := time.Now()
	var before int64
	beforeAt := started
	for control.Sleep(ctx, r.progress.interval()) {
		now := snapshot{
			elapsed: time.Since(started), limit: r.plan.TimeLimit,
			ok: clients.tally.ok.Load(), fail: clients.tally.fail.Load(), info: clients.tally.info.Load(),
			refused: clients.tally.refused.Load(),
			faults:  injector.Active(), leaderUnreported: observer.isBlind(),
		}
		now.leader, now.term, _ = observer.Leader()
		now.perSecond = float64(now.ok-before) / time.Since(beforeAt).Seconds()
		before, beforeAt = now.ok, time.Now()
		r.progress.Show(now)
	}
}
