//go:build linux

package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/run/checks/machines"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/internal/simulation/network"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/internal/virtual/observed"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// test is a job that runs.
type test struct {
	protocol.Job
	variables int
	main      func()

	// inherited is the part of this process's environment that the nodes get.
	inherited []string

	described *protocol.System
	decoder   machines.Decoder
	system    probe.System
	hosts     *hosts
	links     *network.Network
	network   *kernel.Network

	// These exist only in the bubble.
	history   *simulated.History
	nemesis   *simulated.Cluster
	phases    *phases.Run
	recording *observed.Recording // nil if the Raft libraries are not observed
	machines  *machines.Recording
	watchdog  *hooks.Watchdog
	abort     context.CancelCauseFunc // ends the start of the cluster
	processes *processes
	members   *membership.Members
	inClients func(func())  // starts a goroutine in the process of the clients, which alone can send requests
	tested    chan struct{} // is closed when the phases have ended
	origin    time.Time     // of the clock of the phases

	mu         sync.Mutex // guards the rest; never held while time passes
	result     protocol.Result
	lastChange *histories.Event // the last one of a step that changes the members
	stuck      bool             // such a step could not be healed
	abandoned  error            // why the nodes stay down after a restore or rebuild, through no fault of the system
}

// prepare does what needs no virtual time.
func (t *test) prepare() error {
	if err := t.loadSystem(); err != nil {
		return err
	}
	t.links = network.New(t.Seed)
	if t.Faults.Script != nil { // its moves must fit between the messages of an election
		t.links.ResumePromptly()
	}
	t.network = kernel.NewNetwork(t.links, append(slices.Clip(t.Nodes), clusters.Client))
	t.hosts = newHosts(t.Nodes, t.system.Adapter.Ports(), t.network)
	t.hosts.byName = t.system.Can.PeersByName
	t.hosts.helpers.programs = maps.Clone(linkedHelpers)
	t.hosts.helpers.programs[filepath.Base(t.described.Program)] = goProgram{variables: t.variables, main: t.main}
	t.processes = newProcesses(t)
	t.hosts.isOperated = t.processes.isHeld
	t.system.Hosts = t.hosts
	data := ""
	needsData := func(step schedule.Step) bool {
		about := step.About()
		mayRejoin := about.Effect.Rejoins || about.ChangesMembers() // a script may add a node in order to promote it
		return faults.NeedsData(step.Fault, step.Params) || mayRejoin || step.IsEmergency()
	}
	if slices.ContainsFunc(t.Faults.PossibleSteps(), needsData) {
		data = cmp.Or(t.described.Data, ".")
	}
	for _, name := range t.Nodes {
		if err := t.addNode(name, data); err != nil {
			return fmt.Errorf("create the host of %s: %w", name, err)
		}
	}
	t.hosts.findFixedPorts(t.system.Adapter)
	return t.install()
}

// loadSystem makes the adapter and the workload.
func (t *test) loadSystem() (err error) {
	if err := t.resolveSecrets(); err != nil {
		return err
	}
	t.described, err = t.describe()
	if err != nil {
		return err
	}
	t.inherited = mask.Inheritable()
	groups := t.described.Groups
	t.WorkloadOptions.Placement = load.NewPlacement(groups, t.Seed, t.Workload, t.Keys)
	workload, err := load.Workloads[t.Workload](t.WorkloadOptions)
	if err != nil {
		return err
	}
	t.system = probe.System{
		Adapter: t.described.Adapter, Can: t.described.Can, Groups: probe.GroupsOf(groups, t.WorkloadOptions.Placement),
		Workload: workload, Generator: load.Paced(&t.Plan.Plan, workload.NewGenerator(t.Seed, t.Concurrency)),
	}
	return nil
}

// resolveSecrets reads the secrets of the plan. Those of a system file are read with it.
func (t *test) resolveSecrets() error {
	secrets.ForgetKept() // of the test before; after thousands of tests they would slow down each line of a log
	secrets.UseFiles(t.SecretFiles)
	secrets.UseAdopted(t.AdoptedSecrets)
	mask.LearnEnvironment()
	return secrets.Resolve("", []any{t.SystemOptions, t.LogPattern, t.LogIgnore, t.Known})
}

// describe returns the system of the job's file, or else that of the linked adapter.
func (t *test) describe() (*protocol.System, error) {
	if t.SystemFile == "" {
		return protocol.NewSystem(linkedAdapter, protocol.SetupOf(&t.Plan.Plan), t.Nodes)
	}
	spec, err := command.Load(t.SystemFile)
	if err != nil {
		return nil, err
	}
	if err := secrets.Resolve(spec.Directory, spec); err != nil {
		return nil, err
	}
	secrets.Preserve(secrets.ReaderOf(spec.Expected))
	if err := spec.SetTested(t.Settings); err != nil {
		return nil, err
	}
	t.decoder.Method = spec.Traits.SnapshotDecoder
	if t.decoder.Message, err = spec.SnapshotAsJSON(); err != nil {
		return nil, err
	}
	return protocol.NewSystemOfFile(context.Background(), spec, t.Nodes)
}

// run runs the test in a bubble. The clients are a process too, so that their sockets are simulated.
func (t *test) run() error {
	t.origin = time.Now().Round(0) // each process has a monotonic clock of its own
	t.phases = t.newPhases()
	t.observeLibraries()
	t.observeMessages()
	t.machines = machines.Begin(uint64(t.LibrarySnapshots), t.history.HasBegun, t.decoder)
	host, err := t.network.NewHost(clusters.Client, filepath.Join(t.Scratch, clusters.Client), "", t.Seed)
	if err != nil {
		return err
	}
	t.hosts.helpers.clients = host
	var output strings.Builder
	done := make(chan int, 1)
	host.Start(kernel.Command{
		Args: []string{clusters.Client}, Variables: t.variables, Main: func() { err = t.drive() },
		Output: func(line string) { fmt.Fprintln(&output, line) }, Exited: func(code int, _ string) { done <- code },
	})
	if code := <-done; code != 0 {
		err = fmt.Errorf("the clients failed: %s", &output)
	}
	t.result.Virtual = time.Since(t.origin)
	problems := []error{err, t.hosts.helpers.close()}
	for _, name := range t.Nodes {
		n := t.hosts.nodes[name]
		n.cancelRestart()
		problems = append(problems, n.host.Close())
		t.result.Limits = append(t.result.Limits, n.host.Limits()...)
	}
	t.recordMachines()
	t.result.Limits = append(t.result.Limits, host.Limits()...)
	slices.Sort(t.result.Limits)
	t.result.Limits = kernel.Condensed(slices.Compact(t.result.Limits))
	problems = append(problems, host.Close())
	return errors.Join(problems...)
}

func (t *test) newPhases() *phases.Run {
	now := clock.Goroutines{Origin: t.origin}
	t.history = simulated.NewHistory(now)
	t.nemesis = simulated.NewCluster(t.history, simulated.Controls{
		Pause: t.pause, Resume: t.resume, Kill: func(node string) { t.kill(node, "") }, Start: t.processes.start,
		Cut: t.links.Cut,
	})
	return phases.New(probe.Config{
		Plan: t.Plan, System: t.system, Clock: now, History: t.history,
		Observer: observer.New(t.history, t.system.Groups.Main),
		Note:     t.note, AfterFinalReads: t.afterFinalReads, AfterUnmetDemand: t.keepStacks, AwaitRelease: t.awaitRelease,
		Output: t.hosts.output, ReadFile: t.readFile, WriteFile: t.writeFile, EndTraces: t.endTraces,
	}, operated{t.nemesis, t})
}

func (t *test) note(format string, args ...any) {
	defer hooks.Leave().Enter()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.result.Notes = append(t.result.Notes, secrets.Hide(fmt.Sprintf(format, args...)))
}

func (t *test) afterFinalReads(_ time.Duration, timedOut bool) {
	if timedOut {
		t.keepStacks()
	}
}

// keepStacks keeps the stacks of the nodes when they are first found to be stuck.
func (t *test) keepStacks() {
	defer hooks.Leave().Enter()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.result.Stacks == "" {
		t.result.Stacks = strings.ReplaceAll(hooks.Stacks(), protocol.CopyPrefix, "")
	}
}

// outside calls a function of the simulation from the clients' process.
func outside(f func()) {
	defer hooks.Leave().Enter()
	f()
}

// drive is the main function of the clients' process.
func (t *test) drive() error {
	t.tested = make(chan struct{})
	defer close(t.tested)
	if err := t.startNodes(); err != nil {
		if failed, ofNode := errors.AsType[*launch.NodeError](err); ofNode {
			t.result.Node = cmp.Or(failed.Node, t.Nodes[0])
			t.result.Leaderless = failed.Leaderless
			t.result.BriefLeaders = failed.BriefLeaders
		}
		return err
	}
	for _, name := range t.Nodes {
		outside(t.hosts.nodes[name].host.NoteServing)
	}
	t.nemesis.Use(faults.New(t.laterSteps(), t.forFaults(), t.recordFault))
	return t.phases.Test(context.Background())
}

// startNodes starts the nodes, and waits until they serve.
func (t *test) startNodes() error {
	ctx, abort := context.WithCancelCause(context.Background())
	defer abort(nil)
	t.abort = abort
	outside(func() { t.shape(nil) })
	err := t.startCluster(ctx)
	if exit := context.Cause(ctx); exit != nil {
		t.result.SetupFailed = t.phases.Starter.EarlyExits.AwaitAlike(context.Background(), t.phases.Env.Clock)
		err = exit
	}
	return t.phases.Starter.WithCommandLine(err, func(node string) clusters.Process { return t.hosts.nodes[node].process })
}

// Launch implements [launch.Launcher].
func (t *test) Launch(_ context.Context, node string) error {
	outside(func() { t.start(node, t.system.Adapter.Process(t.hosts, node)) })
	return nil
}

// LastLines implements [launch.Launcher].
func (t *test) LastLines(_ context.Context, node string) ([]string, error) {
	const maxLines = 200
	lines := t.hosts.nodes[node].lastLines()
	return lines[max(0, len(lines)-maxLines):], nil
}

// exited handles a process that has ended by itself. If it has tried something that cannot be simulated, that may be
// the cause, so the exit is no evidence against the program.
func (t *test) exited(n *node, code int, refused string) {
	if n.wasAskedToStop() && refused == "" {
		return
	}
	exit, cause := n.exit(code)
	if refused == "" && launch.IsKnownExit(t.Known, exit) {
		t.restartLater(n, exit, cause)
		return
	}
	if !t.history.HasBegun() {
		if !t.phases.Starter.EarlyExits.Add(exit.String(), cause) {
			return
		}
		if _, crash := crashes.Reason(exit.Tail); crash && refused == "" && t.SystemFile != "" && t.system.Can.Ready == nil {
			t.note("%s", launch.ReadyAdvice)
		}
		status := exit.String()
		if refused != "" {
			status += " (" + refused + ")"
		}
		t.abort(launch.ExitedAtStart(n.name, status, cause, exit.Tail))
		return
	}
	if refused != "" {
		why := "its process: " + refused + ", and the process then ended with " + exit.String()
		if cause != "" {
			why += ": " + cause
		}
		t.observed(histories.Event{F: histories.Lost, Node: n.name, Error: why})
	}
	text := launch.DescribeExit(n.name, "", exit.String(), cause)
	t.observed(histories.Event{F: histories.Exited, Node: n.name, Error: text, Exit: exit})
}

func (t *test) observed(e histories.Event) { observer.Record(t.history, e) }
