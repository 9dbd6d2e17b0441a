package simulation

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/hooks"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
	"github.com/capsize-raft/capsize/simulation/faults"
	"github.com/capsize-raft/capsize/simulation/network"
)

// cluster has the nodes of one seed.
type cluster struct {
	plan    *Plan
	names   []string
	start   func(*Node) (Server, error)
	network *network.Network
	hosts   map[string]*host
	entries *entries
	began   time.Time
	clients *clients
	closing sync.WaitGroup // Close of the processes that were killed
	// events are those that a step of the schedule waits for. The nemesis answers each by closing its channel.
	events chan happening
	healed chan struct{} // closed when the nemesis takes no more events

	mu        sync.Mutex // guards the rest; never held while a goroutine waits for time
	triggers  []schedule.Trigger
	history   []histories.Event
	logs      map[string][]string
	nodes     map[string]*Node // the running ones
	all       []*Node
	reporters map[string]bool // the nodes that have reported a status
	leaders   schedule.Leadership
	problems  []string
	// deadlocked is the first node with a deadlock, and deadlock has the stacks.
	deadlocked, deadlock string
}

type happening struct {
	schedule.Event
	handled chan struct{}
}

func newCluster(
	plan *Plan, seed uint64, directory func() (string, error), start func(*Node) (Server, error),
) *cluster {
	c := &cluster{
		plan: plan, names: plan.nodeNames(), start: start, network: network.New(seed), hosts: make(map[string]*host),
		began: time.Now(), events: make(chan happening), healed: make(chan struct{}), logs: make(map[string][]string),
		nodes: make(map[string]*Node), reporters: make(map[string]bool),
	}
	// Growing the history would copy it several times.
	c.history = make([]histories.Event, 0, int(min(2.1*plan.Rate*plan.TimeLimit.Seconds(), 1<<15)))
	c.entries = &entries{record: c.observed, first: make(map[position]claim)}
	for i, name := range c.names {
		c.hosts[name] = &host{name: name, root: directory, disk: crashfs.New(seed<<8 + uint64(i)), clock: newClock()}
	}
	return c
}

// record adds an event to the history, with the next index and the time.
func (c *cluster) record(e histories.Event) histories.Event {
	defer hooks.Leave().Enter()
	c.mu.Lock()
	defer c.mu.Unlock()
	e.Index, e.Time = len(c.history), time.Since(c.began)
	c.history = append(c.history, e)
	return e
}

// observed adds an event of the observer.
func (c *cluster) observed(e histories.Event) {
	e.Process, e.Type = histories.Observer, histories.Info
	c.record(e)
}

func (c *cluster) log(node string, level slog.Level, line string) {
	defer hooks.Leave().Enter()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logs[node] = append(c.logs[node], fmt.Sprintf("%12.6f %-5s %s", time.Since(c.began).Seconds(), level, line))
}

// boot starts a process on a node's host. It does not wait for it.
func (c *cluster) boot(name string) <-chan error {
	h := c.hosts[name]
	n := &Node{
		Name: name, ID: uint64(slices.Index(c.names, name) + 1), Peers: slices.Clone(c.names), cluster: c, host: h,
		process: c.network.Process(name), boot: h.boots(), life: hooks.NewProcess(name, nil),
	}
	n.followClock()
	n.Disk, n.Logger = disk{h.disk, n}, slog.New(handler{node: n})
	n.alive, n.end = context.WithCancel(context.Background())
	c.mu.Lock()
	c.nodes[name], c.all = n, append(c.all, n)
	c.mu.Unlock()
	done := make(chan error, 1)
	n.life.Go(func() { done <- c.run(n) })
	return done
}

// run starts the system on a node and lets it serve. The history has an exit of the process if that fails.
func (c *cluster) run(n *Node) error {
	server, err := c.start(n)
	c.mu.Lock()
	killed := n.alive.Err() != nil
	if err == nil {
		n.server = server
	}
	c.mu.Unlock()
	switch {
	case killed && err == nil:
		c.close(n)
	case killed:
	case err != nil:
		err = fmt.Errorf("%s does not start: %w", n.Name, err)
		c.observed(histories.Event{F: "exit", Node: n.Name, Error: err.Error()})
	default:
		err = n.serve(server)
	}
	return err
}

// kill ends the process of a node, as the operating system or a power failure does. lost is empty unless the power
// fails.
func (c *cluster) kill(name, lost string) {
	n := c.running(name)
	if n != nil {
		c.findDeadlock(n)
		n.halt()
		c.mu.Lock()
		delete(c.nodes, name)
		c.mu.Unlock()
		if lost == "" {
			n.process.Kill()
		} else {
			n.process.PowerOff()
		}
		c.report(name, histories.Status{})
	}
	if !hooks.Installed() && c.hosts[name].isUsed() {
		synctest.Wait() // no write is under way
	}
	if err := c.hosts[name].keep(lost); err != nil {
		c.problem("copy the files of %s: %v", name, err)
	}
	if n != nil {
		n.process.Resume()
		c.close(n)
	}
}

// haltAll halts every process that was started.
func (c *cluster) haltAll() {
	for _, n := range c.all {
		n.over.Store(true)
		n.halt()
	}
}

// findDeadlock is called before a process ends, since a restart would hide its deadlock from the clients.
func (c *cluster) findDeadlock(n *Node) {
	stacks := n.life.Deadlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if stacks != "" && c.deadlocked == "" {
		c.deadlocked, c.deadlock = n.Name, stacks
	}
}

// close closes the server of a killed process in the background, if it has started and still runs.
func (c *cluster) close(n *Node) {
	c.mu.Lock()
	server := n.server
	n.server = nil
	c.mu.Unlock()
	if server != nil && !hooks.Installed() {
		c.closing.Go(func() { _ = server.Close() }) // an error of a killed process has no meaning
	}
}

// problem adds a failure of the simulation.
func (c *cluster) problem(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problems = append(c.problems, fmt.Sprintf(format, args...))
}

func (c *cluster) running(name string) *Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[name]
}

// server returns that of a running node; nil: it has not started.
func (c *cluster) server(name string) Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodes[name]; n != nil {
		return n.server
	}
	return nil
}

// forFaults returns the cluster as the nemesis sees it.
func (c *cluster) forFaults() faults.Cluster {
	all := faults.Cluster{
		Nodes: c.names, Leader: c.leads, Groups: &c.leaders, Cut: c.network.Cut, Shape: c.network.Shape,
		Kill: c.kill, Start: func(node string) { c.boot(node) },
		Pause:  func(node string) { c.running(node).pausable().Pause() },
		Resume: func(node string) { c.running(node).pausable().Resume() },
		Rate: func(node string, rate float64) {
			c.hosts[node].clock.setRate(rate)
			if n := c.running(node); n != nil {
				n.followClock()
			}
		},
	}
	if _, can := c.server(c.names[0]).(Transferer); can {
		all.Transfer = func(to string) {
			name := c.leads()
			if leader, leads := c.server(name).(Transferer); leads {
				c.running(name).life.Go(func() { _ = leader.TransferTo(to) }) // the nemesis sees whether the node leads
			}
		}
	}
	return all
}

// inject runs the schedule until ctx ends, and then heals everything.
func (c *cluster) inject(ctx context.Context, s schedule.Schedule) {
	defer close(c.healed)
	c.mu.Lock()
	for _, step := range s.Steps {
		for _, trigger := range []*schedule.Trigger{step.When, step.Until} {
			if trigger != nil {
				c.triggers = append(c.triggers, *trigger)
			}
		}
	}
	c.mu.Unlock()
	nemesis := faults.New(s, c.forFaults(), func(e histories.Event) {
		if e.Fault.Phase == histories.Landed || e.Fault.Phase == histories.Healed {
			e.Fault.Proof = []string{"the simulation did it"}
		}
		c.record(e)
	})
	for {
		due := make(<-chan time.Time)
		if at, more := nemesis.Next(); more {
			timer := time.NewTimer(at - time.Since(c.began))
			defer timer.Stop()
			due = timer.C
		}
		select {
		case <-ctx.Done():
			nemesis.HealAll(time.Since(c.began))
			return
		case <-due:
			nemesis.Run(time.Since(c.began))
		case e := <-c.events:
			nemesis.Observe(time.Since(c.began), e.Event)
			close(e.handled)
		}
	}
}

// happened lets the nemesis act on an event before its node continues.
func (c *cluster) happened(e schedule.Event) {
	c.mu.Lock()
	triggers := c.triggers
	c.mu.Unlock()
	if !slices.ContainsFunc(triggers, func(t schedule.Trigger) bool { return t.Matches(e) }) {
		return
	}
	h := happening{e, make(chan struct{})}
	select {
	case c.events <- h:
		<-h.handled
	case <-c.healed:
	}
}

// pollEvery is how often a node is asked for its status.
const pollEvery = 10 * time.Millisecond

// observe asks a node for its status until it ends.
func (c *cluster) observe(n *Node, server Reporter) {
	wait := func() {
		defer hooks.Leave().Enter() // the clock of the node can stand still
		time.Sleep(pollEvery)
	}
	for changes := new(histories.StatusChanges); n.alive.Err() == nil; wait() {
		// Role and term are of the same time if both are the same in two answers.
		n.Pass()
		status, again := server.Status(), server.Status()
		status.Up, again.Up = true, true
		var between histories.StatusChanges
		between.Of(status)
		if _, differs := between.Of(again); differs {
			continue
		}
		if status, changed := changes.Of(status); changed && n.alive.Err() == nil {
			c.report(n.Name, status)
		}
	}
}

// report records the status of a node that has changed, and passes the events that follow to the nemesis.
func (c *cluster) report(name string, status histories.Status) {
	c.mu.Lock()
	reports := c.reporters[name] || status.Up
	if reports {
		c.reporters[name] = true
	}
	c.mu.Unlock()
	if !reports {
		return
	}
	c.observed(histories.Event{F: "status", Node: name, Status: &status})
	for _, e := range c.leaders.Observe(name, status) {
		if status.Up {
			c.happened(e)
		} else { // the nemesis does that itself, and takes no event meanwhile
			go c.happened(e)
		}
	}
}

func (c *cluster) leads() string {
	leader, _ := c.leaders.Leader("")
	return leader
}

// clientHost is where all clients run.
const clientHost = clusters.Client
