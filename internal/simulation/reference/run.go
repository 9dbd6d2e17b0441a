package reference

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/workloads"
)

// Options describe a simulation.
type Options struct {
	Seed      uint64
	Nodes     []string
	Workload  workloads.Workload
	Generator workloads.Generator // of the workload, at the rate that the clients need
	Clients   int
	ValueSize int64         // of the largest value of the workload, in bytes
	TimeLimit time.Duration // how long the clients run
	Overtime  time.Duration // how long they may continue after that, unless Generator ends
	OpTimeout time.Duration
	// RecoveryLimit is the maximum time until every node has answered the final reads.
	RecoveryLimit time.Duration
	// Trace returns the file for the protocol trace of a node; nil: no traces.
	Trace func(node string) io.WriteCloser
	// Schedule has the faults, without random parts: [Works] reports which exist.
	Schedule schedule.Schedule
	Groups   Groups
	// ProbeFaults are the faults with which the healed cluster is probed. They change no earlier event, except
	// that the nodes may keep fewer sessions for the probe of limits.
	ProbeFaults []string
	// ExtraClients adds clients that go on while the others wait. Workload must be a register workload.
	ExtraClients bool
}

// Works reports whether a fault with these parameters can be simulated with a single Raft group.
func Works(fault schedule.Fault, params schedule.Params) bool { return Groups{}.Works(fault, params) }

// Result is what happened in a simulation.
type Result struct {
	Events []histories.Event
	// Broken describes a panic or an error of a node that no fault explains. The simulation ended with it.
	Broken string
	// Invariants is the judgement of Raft's invariants, with the order of events on all nodes.
	Invariants invariants.Report
	Keys       *follow.Record // where the keys of a script were stored; nil without one
	Traced     uint64         // number of protocol events
	Lasted     time.Duration  // from the start of the clients
}

// settle is the time before the clients start, in which the nodes elect a leader.
const settle = 3 * time.Second

// disturbance is how long leader churn disturbs a cluster before that. An entry that is replaced
// and put back needs leaders that replicate nothing else: before the clients start these are common.
const disturbance = 10 * time.Second

// stateInterval is the time between two requests for the state of a node.
const stateInterval = 100 * time.Millisecond

// Run simulates a cluster.
func Run(ctx context.Context, o Options) Result {
	c := newCluster(o)
	defer c.stop()
	c.interrupted = ctx
	c.warmUp()
	return c.test(c.phases())
}

// warmUp runs the nodes until the phases of the run begin.
func (c *cluster) warmUp() {
	c.poll()
	if c.options.Groups.several() {
		c.runUntil(-settle/2, c.isInterrupted) // their first writes must end before the clients start
	}
}

func (c *cluster) test(config probe.Config) Result {
	simulated, cancel := timelineClock{c}.WithCancel(context.Background())
	defer cancel()
	run := phases.New(config, phasesCluster{c})
	_ = run.Test(simulated) // neither these clients nor this cluster can fail
	for _, h := range c.hosts {
		h.disk.keys = nil // a walk writes no key of a script
	}
	if script := c.options.Schedule.Script; script != nil && script.Rule == rules.Walk.Name {
		c.walk()
	}
	return Result{
		Events: c.history.Events(), Broken: c.broken, Invariants: c.invariants.Finish(), Traced: c.traced,
		Lasted: max(c.now, 0), Keys: run.Followed(),
	}
}

func (c *cluster) isInterrupted() bool { return c.interrupted.Err() != nil }

// succeed lets another node lead, in some simulations. After that clients only read: the new leader gets no entry from
// them that could commit those of earlier terms.
func (c *cluster) succeed(ended func() bool) {
	if next := c.anyHost().name; c.chance(2) && c.broken == "" {
		c.transfer(next)
		c.runUntil(c.now+electionTicks*tick, func() bool { return ended() || c.leader() == next })
	}
}

// stop ends the coroutines that still wait, and closes the traces.
func (c *cluster) stop() {
	for _, t := range c.threads {
		t.stop()
	}
	for _, h := range c.hosts {
		if h.log.file != nil {
			_ = h.log.file.Close() // each event has been written at once
		}
	}
}

// poll passes the status of each node to the observer, as often as a real run asks for it.
func (c *cluster) poll() {
	if c.walking {
		return
	}
	for _, h := range c.hosts {
		h.status = histories.Status{}
		if p := h.process; p != nil && !h.paused {
			h.status = p.status()
		}
		switch {
		case c.now < 0:
			c.statuses.Leaders.Observe(h.name, h.status)
		case h.status.Up || c.statuses.WasUp(h.name): // a node that is down from the start has no event
			c.statuses.Report(h.name, h.status)
		}
	}
	c.after(stateInterval, c.poll)
}

func (c *cluster) nameOf(id uint64) string {
	if h := c.byMember[id]; h != nil {
		return h.name
	}
	return ""
}

// stateOf returns what a replica has applied.
func stateOf(r *replica.Replica) histories.State {
	view := r.View()
	var members []string
	for _, m := range r.Members() {
		role := "learner"
		if m.Voter {
			role = "voter"
		}
		members = append(members, identity(m.ID, m.Name)+" "+role)
	}
	return histories.State{At: view.Applied(), Parts: map[string]string{
		"log": fmt.Sprintf("%016x", r.Chain()), "digest of changes": fmt.Sprintf("%016x", r.Digest()),
		"content": fmt.Sprintf("%016x", view.Checksum()), "members": strings.Join(members, ", "),
	}}
}
