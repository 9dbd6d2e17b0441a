package simulation

import (
	"cmp"
	"context"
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
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/generators"
)

// outcome is what came of a seed. Everything is judged from it.
type outcome struct {
	Seed     uint64
	Nodes    []string
	Schedule schedule.Schedule
	History  []histories.Event
	Logs     map[string][]string // by node
	Reports  bool                // the nodes report their roles
	Virtual  time.Duration       // until the nodes are asked to stop
	Blocked  string              // the stacks of a deadlock, or else those of all nodes if one did not recover
	Problems []string            // of the simulation: then there is no verdict
	// LastOutput is empty unless a node has ended the process. It has the cause, and then the lines before it.
	LastOutput string
	// IsInterrupted is true if the simulator was ended before the seed had a history.
	IsInterrupted bool
	rundir.GoTest
	abilities
}

// abilities are what the servers have shown by their methods.
type abilities struct {
	// Survey has the faults that the cluster supports. It is nil unless the nodes have started.
	Survey schedule.Survey
	// HasStatus is true if the servers implement [Reporter].
	HasStatus bool
	// Swapless is true if they have no compare-and-swap, so that the workload has none.
	Swapless bool
	// Unfit is empty unless they lack a method that the workload needs.
	Unfit string
}

// play runs a seed of a plan in a bubble. The schedule of the plan has no random parts. Without a time limit, play only
// starts the nodes.
func play(t *testing.T, plan *Plan, seed uint64, start func(*Node) (Server, error)) (result *outcome) {
	plan = new(*plan) // the servers can change its workload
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
	one := &attempt{plan: plan, Seed: seed, Nodes: plan.nodeNames(), StopTimeout: stopLimit}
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

// attempt is a seed that runs.
type attempt struct {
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
	mathrand.Seed(int64(seed)) //nolint:staticcheck // no other function seeds what a library draws
}

const (
	startLimit = time.Minute // virtual time for a node to start
	stopLimit  = time.Minute // and to stop
	endLimit   = time.Minute // for its goroutines to end after that
)

// run runs the seed in the bubble.
func (o *attempt) run() {
	c, p := o.cluster, o.plan
	defer c.haltAll()
	defer o.collect()
	if !o.start() || p.TimeLimit == 0 {
		return
	}
	if o.HasStatus && p.Rules {
		c.awaitTerm()
	}
	o.Schedule = p.faults()
	o.Schedule.Seed = cmp.Or(o.Schedule.Seed, o.Seed)
	c.nemesis.Use(faults.New(o.Schedule, c.forFaults(), c.nemesis.RecordFault))
	run := phases.New(o.phases(), c.nemesis)
	c.phases.Store(run)
	if err := run.Test(context.Background()); err != nil {
		c.problem("%v", err)
	}
	o.Virtual = c.history.Elapsed()
	o.stop()
}

// phases returns the run of a cluster whose nodes have started. The clients do not wait until the nodes serve, so that
// the first election is tested too.
func (o *attempt) phases() probe.Config {
	c, p := o.cluster, o.plan
	every := time.Duration(float64(time.Second) / p.Rate)
	paced := generators.Stagger(every, p.Workload.NewGenerator(o.Seed, p.Concurrency))
	config := probe.Config{
		Nodes: c.names, Concurrency: p.Concurrency, End: c.history.Elapsed() + p.TimeLimit,
		Disturbed: o.Schedule.HasFaults(), Backoff: clientloop.Backoff{Min: retryAfter, Max: retryAfter},
		OpTimeout: p.OpTimeout, AnswerTimeout: p.OpTimeout,
		ReadyLimit: p.RecoveryLimit, RecoveryLimit: p.RecoveryLimit, Seed: o.Seed,
		ServeWithin: max(0, p.ServeWithin),
		Adapter:     simulated.Adapter(c.clients.openProbe), Groups: p.groups(o.Seed), Client: c.clients.connect,
		Workload: p.Workload, Generator: generators.Idle(o.Seed, p.idle, paced), ProbeRepeatsUpdate: true,
		AfterFinalReads: func(took time.Duration, _ bool) {
			if took > p.RecoveryLimit/2 {
				o.Blocked = hooks.Stacks()
			}
		},
		Clock: c.clock, History: c.history, Observer: c.observer,
	}
	if _, reports := c.server(c.names[0]).(Stater); reports {
		config.Can.State = c.state
	}
	if p.Rules {
		config.Can.StatusAdvice = statusAdvice
		if o.HasStatus {
			config.Can.Status = c.status
		}
	}
	return config
}

// groups returns the Raft groups of a seed.
func (p *Plan) groups(seed uint64) probe.Groups {
	return probe.GroupsOf(p.Groups, load.NewPlacement(p.Groups, seed, p.Workload.Name(), 0))
}

// collect takes the records of the cluster.
func (o *attempt) collect() {
	c := o.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	o.History = c.history.Events()
	o.Problems = c.problems
	o.Reports = slices.ContainsFunc(c.names, c.observer.WasUp)
	o.Logs = make(map[string][]string)
	for name, log := range c.logs {
		log.Finish()
		if text := log.text.String(); text != "" {
			o.Logs[name] = strings.Split(strings.TrimSuffix(text, "\n"), "\n")
		}
	}
	if c.deadlocked != "" {
		o.Deadlocked = c.deadlocked
		o.Blocked = c.deadlock
	}
}

// start starts all nodes, and reports whether the clients can begin.
func (o *attempt) start() bool {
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
	server := c.server(c.names[0])
	_, o.HasStatus = server.(Reporter)
	o.Survey = c.forFaults().Survey()
	if lacksOnlySwaps(server) {
		o.Swapless = o.plan.omitSwaps()
	}
	if err := workloads.Fits(o.plan.Workload, server); err != nil {
		o.Unfit = err.Error()
		c.problem("%v", err)
		return false
	}
	return true
}

// stop stops all nodes in an orderly way, and then ends what remains of them.
func (o *attempt) stop() {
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
		o.Goroutines = excerpt(hooks.Stacks())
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
