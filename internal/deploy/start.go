package deploy

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// askTimeout limits a request to an agent or a node whose answer only explains something.
const askTimeout = 5 * time.Second

// Start starts the system on every node, for a schedule without random parts, and waits until all serve requests.
func (d *Deployment) Start(ctx context.Context, complete nemesis.Schedule) error {
	d.schedule = complete
	d.plan.Disturbed = complete.HasFaults()
	if d.plan.Feed != nil && !d.plan.Disturbed {
		_, d.plan.Disturbed = d.plan.Feed.Next()
	}
	d.plan.Extension = d.plan.RecoveryLimit
	if err := d.allowMounts(ctx); err != nil {
		return err
	}
	if err := d.installReleases(ctx); err != nil {
		return err
	}
	if err := d.installTools(ctx, complete); err != nil {
		return err
	}
	d.Phases = d.newPhases()
	if err := d.startNodes(ctx); err != nil {
		return err
	}
	d.enter(serving)
	if d.schedule.Uses("failpoint") {
		return nemesis.CheckFailpoints(ctx, d.schedule, d.failpoints()(d.Cluster.Nodes()[0]))
	}
	return nil
}

// SayReady prints how long the start has taken, and where the nodes are if they have hosts of their own.
func (d *Deployment) SayReady() {
	d.progress.Say("%d nodes ready (%s cluster, started in %.1f s)",
		len(d.Cluster.Nodes()), d.Cluster.Kind(), time.Since(d.built).Seconds())
	if remote, ok := d.Cluster.(interface{ Describe(node string) string }); ok {
		for _, node := range d.Cluster.Nodes() {
			d.progress.Say("  %s: %s", node, remote.Describe(node))
		}
	}
}

func (d *Deployment) newPhases() *phases.Run {
	system := d.plan.System
	system.Adapter = d.System
	system.Can = d.Can
	system.Hosts = d.Cluster
	return phases.New(probe.Config{
		Plan: d.plan.Plan, System: system,
		Clock: d.interruption.Clock, Interruption: d.interruption, History: d.record.Recorder,
		Observer: observer.New(d.record.Recorder, system.Groups.Main),
		Say:      d.progress.Say, Note: d.record.Note, Output: d.output, AfterServing: d.watchServers,
		ReadFile: d.readFile, WriteFile: d.writeFile, EndTraces: d.endTraces, Upgrade: d.finalUpgrade(),
		WatchLoad:    watchLoad,
		AwaitRelease: func(ctx context.Context, node string) { d.injector.AwaitRelease(ctx, node) },
		AfterFinalReads: func(_ time.Duration, timedOut bool) {
			if timedOut {
				d.readsTimedOut.Store(true)
			}
		},
	}, phasesCluster{d})
}

// startNodes runs the phase of the start, which it ends early if a process exits or a host is lost.
func (d *Deployment) startNodes(ctx context.Context) error {
	starting, cancel := context.WithCancel(ctx)
	defer cancel()
	first := make(map[string]clusters.Process) // after a start, the templates give those of a restart
	for _, node := range d.Cluster.Nodes() {
		first[node] = d.System.Process(d.Cluster, node)
	}
	processOf := func(node string) clusters.Process { return first[node] }
	var err error
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		err = d.startCluster(starting)
	}()
	select {
	case <-returned:
		return d.Phases.Starter.WithCommandLine(err, processOf)
	case exit := <-d.died:
		alike := d.Phases.Starter.EarlyExits.AwaitAlike(ctx, d.interruption.Clock)
		d.record.Update(func(f *rundir.Facts) { f.SetupFailed = alike })
		cancel()
		<-returned
		isAtOnce := d.Can.StartAfter == "" && !d.schedule.DisturbsStart()
		if d.plan.Spec != nil && isAtOnce && exit.node != d.Cluster.Nodes()[0] && !alike {
			d.record.Note("all nodes were started at once; if %s needs a running cluster to join, add start-after: "+
				"serving to the system file", exit.node)
		}
		return d.Phases.Starter.WithCommandLine(d.explainExit(context.WithoutCancel(ctx), exit), processOf)
	case <-d.stopped:
		cancel()
		<-returned
		return errors.New("the cluster did not start: the harness lost a host or an agent")
	}
}

// startCluster runs the phase of the start, with a nemesis if the schedule has steps for it.
func (d *Deployment) startCluster(ctx context.Context) error {
	if !d.schedule.DisturbsStart() {
		return d.Phases.Starter.Start(ctx, launcher{d})
	}
	config := d.nemesisConfig()
	config.Schedule = d.schedule.Only(schedule.StartSteps)
	config.Ready = nil
	injector := nemesis.New(config)
	d.knownExits.injector.Store(injector)
	d.record.Recorder.Begin()
	err := d.Phases.FirstStart.Start(ctx, launcher{d}, d.schedule.Steps, injector)
	if len(injector.Active()) > 0 && ctx.Err() == nil {
		return rundir.WithKind(rundir.NemesisFailed, phases.ErrNotHealed)
	}
	return err
}

// launcher is the [launch.Launcher] of a deployment.
type launcher struct{ *Deployment }

func (l launcher) Launch(ctx context.Context, node string) error {
	return l.Controller.Start(ctx, node, l.Process(node))
}

func (l launcher) LastLines(ctx context.Context, node string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	local, err := l.fetchLog(ctx, node)
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(local)
	text := strings.TrimSpace(string(data[max(0, len(data)-4096):]))
	if err != nil || text == "" {
		return nil, err
	}
	return strings.Split(text, "\n"), nil
}

// nodeExit is an unexpected exit of a node's process.
type nodeExit struct {
	node string
	exit agent.Exited
}

// explainExit describes an exit before the cluster served requests. It reads the whole log: the last lines may be only
// the end of a stack trace, or of a list of flags.
func (d *Deployment) explainExit(ctx context.Context, e nodeExit) error {
	cause, crash := crashes.Reason(e.exit.Tail)
	if d.plan.Spec != nil && d.Can.Ready == nil && crash && d.Phases.Starter.WasReached(e.node) {
		d.record.Note("%s", launch.ReadyAdvice)
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if !crash {
		if whole, err := d.findCause(ctx, e.node); err == nil {
			cause = whole
		}
	}
	return launch.ExitedAtStart(e.node, e.exit.Status, cause, e.exit.Tail)
}

// findCause searches the log of a node for the cause of its exit.
func (d *Deployment) findCause(ctx context.Context, node string) (string, error) {
	local, err := d.fetchLog(ctx, node)
	if err != nil {
		return "", err
	}
	return processes.CauseIn(ctx, local)
}

// watchServers tells the agent of a node that serves which ports it has. The agent then reports the exit of a server
// even if a start script hides it. It must not look earlier, because a script may set up the data with a temporary
// server.
func (d *Deployment) watchServers(ctx context.Context, node string) {
	request := agent.Serving{Process: d.Process(node).Name}
	for _, port := range d.System.Ports() {
		_, text, _ := net.SplitHostPort(d.Cluster.Listen(node, port.Name))
		if number, err := strconv.Atoi(text); err == nil {
			request.Ports = append(request.Ports, number)
		}
	}
	_, _ = control.Call(ctx, d.Controller, node, request) // the loss of an agent is reported elsewhere
}

// watchLoad implements [probe.Hooks].WatchLoad.
func watchLoad() (end func() (wasOverloaded bool)) {
	if guest.IsSupervised() {
		return func() bool { return false } // Virtual time is never late.
	}
	stalls := &clock.StallMeter{Clock: clock.Goroutines{Origin: time.Now()}}
	stop := stalls.Start()
	wasOverloaded := stalls.Watch()
	return func() bool {
		defer stop()
		return wasOverloaded()
	}
}
