// Package deploy runs a plan with real processes: on this machine, in containers, on SSH hosts or in pods.
//
// [Deployment.Install] creates the hosts and their agents, [Deployment.Start] starts the system, and [Deployment.Test]
// runs the phases of package phases on it, with the nemesis and the live check. [Deployment.TakeDown] collects the logs
// and removes everything, and must be called also after an error.
package deploy

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// Plan is the plan of a run, with what package harness has resolved from it.
type Plan struct {
	probe.Plan
	// System has the workload and the groups. The deployment adds the adapter and the hosts.
	System probe.System
	// MakeSystem returns the adapter, and MakeRelease that of another release. Both may build programs.
	MakeSystem  build.MakeSystem
	MakeRelease func(release string) build.MakeSystem
	// Agent and Pinned are shared with the other tests of a search, and are nil outside of one.
	Agent  *SharedAgent
	Pinned *build.Pinned
	Spec   *command.Spec // the system file; nil for any other system
	Module string        // the Go module under test; empty: that of the program
	// OrderedTraces is true if the times in the traces give the order of their events, as long as the nodes share a clock.
	OrderedTraces bool

	// Directory has the hosts of a local cluster. If it is empty, they are in the run directory.
	Directory string
	// Checkers are those of the workload. The ones that can do so check it during the run.
	Checkers []checkers.Checker
	// StopQuickly gives the nodes only a moment to stop, unless they must complete a trace.
	StopQuickly bool
	// Feed, if not nil, has further steps, which follow those of the schedule and need no other preparation.
	Feed *schedule.Feed
	// Limits are what earlier starts have shown that the nodes do not tolerate.
	Limits StartLimits
}

// Deployment is a system on a cluster, with an agent on every host.
type Deployment struct {
	// These are set by [Deployment.Install].
	Cluster    clusters.Cluster
	System     systems.System
	Can        systems.Capabilities // of the system
	Controller *control.Controller
	// Phases is set by [Deployment.Start].
	Phases *phases.Run

	plan         Plan
	record       *rundir.Active
	progress     Progress
	interruption *probe.Interruption
	clock        *clockWatch
	built        time.Time // when the programs of the deployment were ready

	files     []clusters.File  // for every host
	installer *build.Installer // of the files
	agentArgs []string
	private   *scratch.Dir // nil unless the hosts are outside the run directory
	survey    schedule.Survey

	schedule  nemesis.Schedule // complete, with its random steps
	releases  *releases        // nil: no step upgrades the nodes
	injector  *nemesis.Nemesis
	watchers  *clock.Group              // read the logs during the test
	nodeCheck atomic.Pointer[nodeCheck] // nil until the clients begin

	keyRequests sync.Map // the results of [Deployment.keyRequestOf], by node

	knownExits    knownExits
	unexcused     atomic.Bool   // a process has failed, and no fault excuses that
	readsTimedOut atomic.Bool   // a node did not answer all final reads
	died          chan nodeExit // unexpected exits while the nodes start
	stopped       chan struct{} // is closed when a failure of the harness ends the run

	mu    sync.Mutex
	stage stage
	exits int                      // unexpected exits of processes
	lost  map[string]time.Duration // by node: since when the harness has no connection to its host or agent
}

// stage decides what the exit of a process means.
type stage int

const (
	starting stage = iota // the cluster does not start
	serving               // the history gets the exit
	stopping              // the harness has asked for it
)

// New returns a deployment that has done nothing yet.
func New(plan Plan, record *rundir.Active, progress Progress, interruption *probe.Interruption) *Deployment {
	return &Deployment{
		plan: plan, record: record, progress: progress, interruption: interruption,
		clock: newClockWatch(machineClocks()), lost: make(map[string]time.Duration),
		died: make(chan nodeExit, len(plan.Nodes)), stopped: make(chan struct{}),
	}
}

func (d *Deployment) enter(next stage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stage = next
}

// addSystemNotes records what the adapter has noticed about the nodes.
func (d *Deployment) addSystemNotes() {
	if d.Can.Notes != nil {
		for _, note := range d.Can.Notes() {
			d.record.Note("%s", note)
		}
	}
}

// Process returns the process of a node.
func (d *Deployment) Process(node string) clusters.Process {
	return d.prepare(d.System.Process(d.Cluster, node))
}

// prepare adds the plan's environment variables and secrets to a process, and what the faults of the schedule need.
func (d *Deployment) prepare(process clusters.Process) clusters.Process {
	process = withAssertions(process)
	process = launch.Prepare(&d.plan.Plan, process, &d.Can, d.schedule.Steps)
	process.Clock = d.schedule.Needs(faultspec.Clocks)
	process.Disk = d.schedule.Needs(agent.Disks)
	process.MakesData = process.MakesData || d.plan.Limits.CreatesData
	process.Generation = d.generation()
	process.StrictNames = d.plan.StrictNames
	return d.withFsyncs(process)
}

// nodeClock returns a function that asks a node for its time; nil if the system does not report it.
func (d *Deployment) nodeClock() func(context.Context, string) (time.Time, error) {
	if d.Can.Clock == nil {
		return nil
	}
	return func(ctx context.Context, node string) (time.Time, error) { return d.Can.Clock(ctx, d.Cluster, node) }
}

// exited is called when a process exits that the nemesis did not kill.
func (d *Deployment) exited(node string, exit agent.Exited) {
	d.mu.Lock()
	stage := d.stage
	if stage != stopping {
		d.exits++
	}
	d.mu.Unlock()
	if stage == stopping {
		return
	}
	event := d.record.Recorder.Record(d.exitEvent(node, exit))
	if event.Exit.Excuse == launch.KnownExitExcuse {
		d.restartLater(node)
		return
	}
	if stage == serving {
		if event.Exit.Excuse == "" && exit.Code > 0 { // a signal may come from the machine
			d.unexcused.Store(true)
		}
		d.record.Note("%s", event.Error)
		return
	}
	cause, _ := crashes.Reason(exit.Tail)
	d.Phases.Starter.EarlyExits.Add(exit.Status, cause)
	select {
	case d.died <- nodeExit{node, exit}: // startNodes reports it
	default: // the channel has room for one exit of each node
	}
}

// crashed reports whether a process of a node has exited unexpectedly.
func (d *Deployment) crashed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.exits > 0
}

// everyNode calls do for all nodes concurrently, and returns the first error.
func (d *Deployment) everyNode(ctx context.Context, do func(ctx context.Context, node string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, node := range d.Cluster.Nodes() {
		group.Go(func() error { return do(ctx, node) })
	}
	return group.Wait()
}

// output runs a command on a node's host, in the directory of the node's process, and returns its output.
func (d *Deployment) output(ctx context.Context, node string, argv []string) (string, error) {
	reply, err := d.Controller.Run(ctx, node, d.Process(node).Name, argv)
	if err != nil {
		return "", err
	}
	if reply.Status != 0 {
		return "", fmt.Errorf("%s on %s: exit status %d: %s", argv[0], node, reply.Status, reply.Output)
	}
	return reply.Output, nil
}
