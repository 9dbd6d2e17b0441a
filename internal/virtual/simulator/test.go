//go:build linux

package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/hooks"
	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/simulation/network"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/command"
	"github.com/capsize-raft/capsize/workloads"
)

// test is a job that runs. It has the phases of a real run.
type test struct {
	virtual.Job
	clusters.Cluster // only the methods of test are called
	variables        int
	main             func()

	spec       *command.Spec
	system     systems.System
	can        systems.Capabilities
	ports      []clusters.Port
	fixedPorts map[string]int
	workload   workloads.Workload
	schedule   schedule.Schedule
	links      *network.Network
	network    *kernel.Network
	nodes      map[string]*node
	leaders    schedule.Leadership
	inferred   leaders.Inferred // the leader, if the nodes have no status
	router     leaders.Router

	abort  context.CancelCauseFunc // ends the start of the cluster
	events chan happening          // that a step of the schedule waits for
	healed chan struct{}           // closed when the nemesis takes no more events

	mu          sync.Mutex // guards the rest; never held while time passes
	began       time.Time  // when the clients did; zero before
	firstServer string
	history     []histories.Event
	result      virtual.Result
}

// prepare does what needs no virtual time.
func (t *test) prepare() (err error) {
	if t.spec, err = command.Load(t.System); err != nil {
		return err
	}
	t.spec.Install = nil // it builds the real program
	if err := t.spec.Set(t.Settings); err != nil {
		return err
	}
	if t.system, err = command.New(context.Background(), t.spec); err != nil {
		return err
	}
	t.Load.Placement = load.NewPlacement(t.spec.Layout(), t.Pace.Seed, t.Workload, t.Load.Keys)
	if t.Load.Placement != nil {
		t.leaders.Main = t.Load.Placement.Main
	}
	if t.workload, err = load.Workloads[t.Workload](t.Load); err != nil {
		return err
	}
	if t.schedule, err = schedule.Load(t.Schedule); err != nil {
		return err
	}
	t.can, t.ports, t.fixedPorts = systems.CapabilitiesOf(t.system), t.system.Ports(), make(map[string]int)
	t.links, t.nodes = network.New(t.Pace.Seed), make(map[string]*node)
	t.network = kernel.NewNetwork(t.links, append(slices.Clip(t.Nodes()), clusters.Client))
	t.router.Nodes, t.router.Leader = t.Nodes(), &t.inferred
	t.inferred.Groups, t.inferred.Event = &t.leaders, t.inferredEvent
	data := ""
	if t.schedule.Uses("power-failure") {
		data = cmp.Or(t.spec.Data, ".")
	}
	for _, name := range t.Nodes() {
		if err := t.addNode(name, data); err != nil {
			return err
		}
	}
	t.findFixedPorts()
	return t.install()
}

// run runs the test in a bubble. The clients are a process too, so that their sockets are simulated.
func (t *test) run() error {
	start := time.Now()
	t.events, t.healed = make(chan happening), make(chan struct{})
	host, err := t.network.NewHost(clusters.Client, filepath.Join(t.Scratch, clusters.Client), "", t.Pace.Seed)
	if err != nil {
		return err
	}
	var output strings.Builder
	done := make(chan int, 1)
	host.Start(kernel.Command{
		Args: []string{clusters.Client}, Variables: t.variables, Main: func() { err = t.drive() },
		Output: func(line string) { fmt.Fprintln(&output, line) }, Exited: func(code int, _ string) { done <- code },
	})
	if <-done != 0 {
		err = fmt.Errorf("the clients failed: %s", &output)
	}
	t.result.Virtual = time.Since(start)
	for _, name := range t.Nodes() {
		n := t.nodes[name]
		err = errors.Join(err, n.host.Close())
		t.result.Limits = append(t.result.Limits, n.host.Limits()...)
	}
	slices.Sort(t.result.Limits)
	t.result.Limits = slices.Compact(t.result.Limits)
	return errors.Join(err, host.Close())
}

// outside calls a function of the simulation from the clients' process.
func outside(f func()) {
	defer hooks.Leave().Enter()
	f()
}

// drive is the main function of the clients' process.
func (t *test) drive() error {
	if err := t.deploy(); err != nil {
		return err
	}
	if t.router.Refuse {
		t.inferred.Answered(t.firstToServe(), time.Now())
	}
	t.mu.Lock()
	t.began = time.Now().Round(0)
	t.mu.Unlock()
	observing, stopObserving := context.WithCancel(context.Background())
	defer stopObserving()
	for _, name := range t.Nodes() {
		go t.observe(observing, name)
	}
	injecting, heal := context.WithCancel(context.Background())
	defer heal()
	outside(func() { go t.inject(injecting) })
	clients := t.newClients()
	clients.work()
	heal()
	<-t.healed
	read := clients.readFinal()
	if !read {
		outside(func() { t.result.Stacks = strings.ReplaceAll(hooks.Stacks(), rewrite.Prefix, "") })
	}
	written := t.writeToGroups() // before the states, because the followers of an idle group may lag until then
	t.recordStates()
	if read && written && (len(t.schedule.Steps) > 0 || t.ProbeEachNode) {
		t.probe()
	}
	return nil
}

// record adds an event to the history.
func (t *test) record(e histories.Event) histories.Event {
	defer hooks.Leave().Enter()
	t.mu.Lock()
	defer t.mu.Unlock()
	e.Index, e.Time = len(t.history), time.Since(t.began)
	t.history = append(t.history, e)
	return e
}

func (t *test) observed(e histories.Event) {
	e.Process, e.Type = histories.Observer, histories.Info
	t.record(e)
}

func (t *test) hasBegun() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.began.IsZero()
}

// exited handles a process that has ended by itself. If it has tried something that cannot be simulated, that may be
// the cause, so the exit is no evidence against the program.
func (t *test) exited(n *node, code int, refused string) {
	exit := n.exit(code)
	switch {
	case !t.hasBegun():
		if refused != "" {
			refused += "; "
		}
		t.abort(&nodeError{n.name, fmt.Errorf("the cluster did not start: %s%s%s", refused, exit.Error, n.lastLines())})
		return
	case refused != "":
		t.observed(histories.Event{F: histories.Lost, Node: n.name, Error: "its process: " + refused})
	}
	t.observed(exit)
}

// nodeError is a node that did not start or serve.
type nodeError struct {
	node string
	error
}

// deploy starts the nodes, and waits until they serve.
func (t *test) deploy() (err error) {
	ctx, abort := context.WithCancelCause(context.Background())
	defer abort(nil)
	t.abort = abort
	limited, cancel := context.WithTimeout(ctx, t.ReadyLimit)
	defer cancel()
	defer func() {
		err = cmp.Or(context.Cause(ctx), err)
		if failed, ofNode := errors.AsType[*nodeError](err); ofNode {
			t.result.Node = failed.node
		}
	}()
	outside(func() { t.shape(nil) })
	for i, name := range t.Nodes() {
		if pause, _ := time.ParseDuration(t.can.StartAfter); i > 0 { // it is 0 unless that is a duration
			time.Sleep(pause)
		}
		outside(func() { t.start(name) })
		if t.can.StartAfter == systems.Serving {
			if err := t.serves(limited, name); err != nil {
				return err
			}
		}
	}
	if t.can.Form != nil {
		if err := t.can.Form(limited, t, nil); err != nil { // the harness has rejected commands
			return &nodeError{t.Nodes()[0], fmt.Errorf("%w%s", err, t.nodes[t.Nodes()[0]].lastLines())}
		}
	}
	failures := make(chan error, len(t.nodes))
	for _, name := range t.Nodes() {
		go func() { failures <- t.serves(limited, name) }()
	}
	for range t.nodes {
		err = cmp.Or(err, <-failures)
	}
	return err
}
