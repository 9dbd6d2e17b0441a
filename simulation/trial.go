package simulation

import (
	"context"
	"maps"
	mathrand "math/rand"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/hooks"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/generators"
)

// outcome is what came of a seed. Everything is judged from it.
type outcome struct {
	Seed       uint64
	Nodes      []string
	Schedule   schedule.Schedule
	History    []histories.Event
	Logs       map[string][]string // by node
	Reports    bool                // the nodes report their roles
	Virtual    time.Duration       // until the nodes are asked to stop
	Stuck      []string            // nodes whose Close does not return
	Remain     string              // the stacks of the nodes at that time
	Deadlocked string              // the first node whose goroutines waited for each other's locks
	Blocked    string              // their stacks, or else those of all nodes if one did not recover
	Problems   []string            // of the simulation: then there is no verdict
}

// play runs a seed in a bubble.
func play(t *testing.T, plan *Plan, seed uint64, start func(*Node) (Server, error)) (result *outcome) {
	plan = plan.of(seed)
	var dir string
	directory := sync.OnceValues(func() (_ string, err error) {
		dir, err = os.MkdirTemp(os.Getenv(filesVariable), "capsize-simulation-*")
		return dir, err
	})
	defer func() { _ = os.RemoveAll(dir) }() // it is in a temporary directory
	seedRandom(t, seed)
	if hooks.Installed() {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	hooks.Reset()
	hooks.Seed(seed)
	beat, stop := watch()
	defer stop()
	one := &trial{plan: plan, outcome: outcome{Seed: seed, Nodes: plan.nodeNames()}}
	result = &one.outcome
	defer func() {
		if cause := recover(); cause != nil && !hooks.GoroutinesRemain(cause) {
			panic(cause)
		}
	}()
	synctest.Test(t, func(*testing.T) {
		hooks.Heartbeat(beat)
		one.cluster = newCluster(plan, seed, directory, start)
		one.run()
	})
	return result
}

// trial is a seed that runs.
type trial struct {
	outcome
	plan    *Plan
	cluster *cluster
}

// seedRandom seeds the sources from which libraries draw their time-outs: crypto/rand for etcd-raft, and the functions
// of math/rand for hashicorp/raft.
func seedRandom(t *testing.T, seed uint64) {
	cryptotest.SetGlobalRandom(t, seed)
	const allowed = ",randseednop=0" // or Seed has no effect
	if settings := os.Getenv("GODEBUG"); !strings.Contains(settings, allowed) {
		t.Setenv("GODEBUG", settings+allowed)
	}
	mathrand.Seed(int64(seed)) //lint:ignore SA1019 no other function seeds what a library draws
}

const (
	startLimit = time.Minute // virtual time for a node to start
	stopLimit  = time.Minute // and to stop
	endLimit   = time.Minute // for its goroutines to end after that
)

// run runs the seed in the bubble.
func (o *trial) run() {
	c, p := o.cluster, o.plan
	every := time.Duration(float64(time.Second) / p.Rate)
	paced := generators.Stagger(every, p.Workload.NewGenerator(o.Seed, p.Concurrency))
	c.clients = newClients(c, generators.Idle(o.Seed, p.idle, paced))
	defer c.haltAll()
	defer o.collect()
	if !o.start() {
		return
	}
	if !p.injects(c.forFaults()) {
		c.problem("this cluster supports none of the faults that the plan chooses from")
		return
	}
	_, reports := c.server(c.names[0]).(Reporter)
	o.Schedule = p.expanded(o.Seed, c.forFaults(), !reports)
	if p.planned != nil {
		p.planned(o.Schedule.Steps)
	}
	injecting, heal := context.WithCancel(context.Background())
	go c.inject(injecting, o.Schedule)

	working, cancel := context.WithTimeout(context.Background(), p.TimeLimit)
	defer cancel()
	clock := clientloop.GoClock{Start: c.began}
	_ = c.clients.loop.Run(working, clock, c.clients.connect) // these clients are always ready, so there is no error
	heal()
	<-c.healed
	healed := time.Now()
	_ = c.clients.loop.ReadFinal(context.Background(), clock, c.clients.connect, p.RecoveryLimit) // likewise
	if time.Since(healed) > p.RecoveryLimit/2 {
		o.Blocked = hooks.Stacks()
	}
	o.compareStates()
	o.Virtual = time.Since(c.began)
	o.stop()
}

// operations returns how many operations the clients have begun, without the final ones.
func (o *outcome) operations() (begun int) {
	for _, e := range o.History {
		if e.Type == histories.Invoke && !e.Final {
			begun++
		}
	}
	return begun
}

// collect takes the records of the cluster.
func (o *trial) collect() {
	c := o.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	o.History, o.Logs, o.Problems, o.Reports = c.history, c.logs, c.problems, len(c.reporters) > 0
	if c.deadlocked != "" {
		o.Deadlocked, o.Blocked = c.deadlocked, c.deadlock
	}
}

// start starts all nodes, and reports whether the clients can begin.
func (o *trial) start() bool {
	c := o.cluster
	var starting []<-chan error
	for _, name := range c.names {
		starting = append(starting, c.boot(name))
	}
	limit := time.After(startLimit)
	for i, started := range starting {
		select {
		case err := <-started:
			if err != nil {
				c.problem("%v", err)
				return false
			}
		case <-limit:
			c.problem("%s did not start within %s", c.names[i], startLimit)
			return false
		}
	}
	if err := workloads.Fits(o.plan.Workload, c.server(c.names[0])); err != nil {
		c.problem("%v", err)
		return false
	}
	return true
}

// compareStates records the states of the nodes when all have applied the same changes, or at the end of the limit.
func (o *trial) compareStates() {
	c := o.cluster
	for end := time.Now().Add(o.plan.RecoveryLimit); ; time.Sleep(retryAfter) {
		states := make(map[string]histories.State)
		for _, name := range c.names {
			stater, reports := c.server(name).(Stater)
			if !reports {
				return // or it did not start again, which the checkers know
			}
			var state histories.State
			select {
			case <-c.running(name).call(func() { state = stater.State() }):
			case <-time.After(o.plan.RecoveryLimit):
				return // it is blocked, like its clients
			}
			states[name] = state
		}
		if !histories.SameChange(slices.Collect(maps.Values(states))) && time.Now().Before(end) {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(states)) {
			state := states[name]
			c.observed(histories.Event{F: "state", Node: name, State: &state})
		}
		return
	}
}

// stop stops all nodes in an orderly way, and then ends what remains of them.
func (o *trial) stop() {
	c := o.cluster
	stopping := make(map[string]chan struct{})
	for _, name := range c.names {
		n, done := c.running(name), make(chan struct{})
		stopping[name] = done
		c.findDeadlock(n)
		n.dead.Store(true) // what it logs and reports from now on is not compared
		go func() {
			defer close(done)
			if server := c.server(name); server != nil {
				<-n.call(func() { _ = server.Close() }) // the history is complete
			}
			n.halt()
			n.process.Kill()
		}()
	}
	limit := time.After(stopLimit)
	for _, name := range c.names {
		select {
		case <-stopping[name]:
		case <-limit:
			limit = time.After(0)
			o.Stuck = append(o.Stuck, name)
		}
	}
	if len(o.Stuck) > 0 {
		o.Remain = hooks.Stacks()
	}
	closed := make(chan struct{})
	go func() { c.closing.Wait(); close(closed) }()
	select {
	case <-closed:
	case <-time.After(stopLimit):
	}
	c.clients.process.Kill()
	c.haltAll()
	for _, n := range c.all {
		n.process.Kill()
		n.process.Resume()
	}
	time.Sleep(endLimit)
}
