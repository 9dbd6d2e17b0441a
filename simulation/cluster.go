package simulation

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	runclock "github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/internal/simulation/network"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
)

// cluster has the nodes of one seed.
type cluster struct {
	plan     *Plan
	names    []string
	start    func(*Node) (Server, error)
	network  *network.Network
	hosts    map[string]*host
	logs     map[string]*nodeLog
	entries  *entries
	clock    runclock.Clock
	history  *simulated.History
	observer *observer.Observer
	nemesis  *simulated.Cluster
	clients  *clients
	phases   atomic.Pointer[phases.Run] // nil until the test begins
	closing  sync.WaitGroup             // Close of the processes that were killed

	mu       sync.Mutex       // guards the rest; never held while a goroutine waits for time
	nodes    map[string]*Node // the running ones
	all      []*Node
	problems []string
	// deadlocked is the first node with a deadlock, and deadlock has the stacks.
	deadlocked, deadlock string
}

// nodeLog is what the processes of a node have logged.
type nodeLog struct {
	*simulated.Log
	text strings.Builder
}

// newCluster returns a cluster whose history begins now, before its nodes start.
func newCluster(
	plan *Plan, seed uint64, directory func() (string, error), start func(*Node) (Server, error),
) *cluster {
	c := &cluster{
		plan: plan, names: plan.nodeNames(), start: start, network: network.New(seed), hosts: make(map[string]*host),
		clock: runclock.Goroutines{Origin: time.Now()}, logs: make(map[string]*nodeLog), nodes: make(map[string]*Node),
	}
	c.history = simulated.NewHistory(c.clock)
	c.history.BeginAt(0)
	c.observer = observer.New(c.history, plan.groups(seed).Main)
	c.nemesis = simulated.NewCluster(c.history, simulated.Controls{Pause: c.pause, Resume: c.resume})
	c.entries = &entries{record: c.observed, first: make(map[position]claim)}
	c.clients = newClients(c)
	for i, name := range c.names {
		c.hosts[name] = &host{name: name, root: directory, disk: crashfs.New(seed<<8 + uint64(i)), clock: newClock()}
		log := new(nodeLog)
		log.Log = simulated.NewLog(&log.text)
		c.logs[name] = log
	}
	return c
}

func (c *cluster) observed(e histories.Event) { observer.Record(c.history, e) }

// log adds a line to the log of a node, and lets the nemesis act on it before the node continues.
func (c *cluster) log(node string, level slog.Level, line string) {
	c.logs[node].Print(fmt.Sprintf("%12.6f %-5s %s", c.history.Elapsed().Seconds(), level, line))
	line = logfile.Plain(line)
	if run := c.phases.Load(); run != nil && c.plan.Rules { // a script looks for snapshots in the logs
		run.Logged(node, line, false, 0)
	}
	c.happened(schedule.Event{Node: node, Log: line})
}

func (c *cluster) happened(e schedule.Event) { c.nemesis.Happened(e) }

// boot starts a process on a node's host. It does not wait for it.
func (c *cluster) boot(name string) <-chan error {
	h := c.hosts[name]
	n := &Node{
		Name: name, ID: uint64(slices.Index(c.names, name) + 1), Peers: slices.Clone(c.names), cluster: c, host: h,
		process: c.network.Process(name), boot: h.boots(), life: hooks.NewProcess(name, nil),
	}
	n.followClock()
	n.Disk = disk{h.disk, n}
	n.Logger = slog.New(handler{node: n})
	_ = c.logs[name].Begin(clusters.Process{}) // only a rule can be invalid, and no checker reads these logs
	n.alive, n.end = context.WithCancel(context.Background())
	c.mu.Lock()
	c.nodes[name] = n
	c.all = append(c.all, n)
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
		if c.observer.WasUp(name) {
			c.observer.Report(name, histories.Status{})
		}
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
		c.deadlocked = n.Name
		c.deadlock = stacks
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
		Nodes: c.names, Leader: c.leads, Groups: &c.observer.Leaders, Cut: c.network.Cut, Shape: c.network.Shape,
		Reset: c.network.Reset, Kill: c.kill, Start: func(node string) { c.boot(node) },
		Pause: c.pause, Resume: c.resume,
		Rate: func(node string, rate float64) {
			c.hosts[node].clock.setRate(rate)
			if n := c.running(node); n != nil {
				n.followClock()
			}
		},
	}
	if _, can := c.server(c.names[0]).(Transferer); can && !c.plan.Rules {
		all.Transfer = func(to string) {
			name := c.leads()
			if leader, leads := c.server(name).(Transferer); leads {
				c.running(name).life.Go(func() { _ = leader.TransferTo(to) }) // the nemesis sees whether the node leads
			}
		}
	}
	return all
}

func (c *cluster) pause(node string)  { c.running(node).pausable().Pause() }
func (c *cluster) resume(node string) { c.running(node).pausable().Resume() }

func (c *cluster) leads() string {
	leader, _ := c.observer.Leader()
	return leader
}

// clientHost is where all clients run.
const clientHost = clusters.Client
