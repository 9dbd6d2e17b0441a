package main

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/histories"
)

const (
	clients    = 20
	perKey     = 120 // operations
	nodes      = 5
	faultEvery = 5 * time.Second
	faultLasts = 2 * time.Second
	eventEvery = 42 * time.Microsecond // with the faults, that gives about 10,000 operations a second
)

// generate generates the history of a run with faults that ends with a stale read.
func generate(operations int, sink func(*histories.Event)) {
	g := benchmark.NewGenerator(1, sink)
	c := &cluster{Generator: g, values: make(map[string]int64)}
	c.elect(0)
	g.Run(c, clients, operations)
	for len(c.pending) > 0 && c.faulty {
		g.Now = max(g.Now, c.pending[0].Time)
		c.emitDue()
	}
	first, second := histories.Int(1), histories.Int(2)
	g.Complete(histories.Event{F: "write", Key: "stale", Node: "n1", Value: first}, first)
	g.Complete(histories.Event{F: "write", Key: "stale", Node: "n1", Value: second}, second)
	g.Complete(histories.Event{F: "read", Key: "stale", Node: "n1"}, first)
}

// cluster is a store of registers that is slower, and fails some operations, while a fault is active.
type cluster struct {
	*benchmark.Generator
	values        map[string]int64  // 0 means that the register was never written
	pending       []histories.Event // of the nemesis and the observer, by time
	invoked, term int
	faulty        bool
}

func (c *cluster) Next() histories.Event {
	if len(c.pending) == 0 {
		c.planFault(c.Now.Truncate(faultEvery) + faultEvery)
	}
	c.emitDue()
	c.invoked++
	op := histories.Event{
		F: "read", Key: fmt.Sprint("k", c.invoked/perKey/5*5+c.Random.IntN(5)), Node: fmt.Sprint("n", 1+c.Random.IntN(nodes)),
	}
	switch c.Random.IntN(5) {
	case 0, 1:
		op.F, op.Value = "write", histories.Int(int64(c.invoked))
	case 2:
		op.F, op.Value = "cas", histories.Ints(c.values[op.Key], int64(c.invoked))
	}
	return op
}

func (c *cluster) Apply(op *histories.Event) {
	held, found := c.values[op.Key], histories.Nil
	if held != 0 {
		found = histories.Int(held)
	}
	pair, _ := op.Value.Ints()
	switch n := c.Random.IntN(1000); {
	case c.faulty && n < 1:
		op.Type, op.Error = histories.Info, "no answer in time"
	case c.faulty && n < 50:
		op.Type, op.Error = histories.Fail, "connection refused"
	case op.F == "read":
		op.Value = found
	case op.F == "write":
		c.values[op.Key], _ = op.Value.Int()
	case held != 0 && pair[0] == held:
		c.values[op.Key] = pair[1]
	default:
		op.Type, op.Refused, op.Value, op.Error = histories.Fail, true, found, "refused"
	}
}

// emitDue adds the pending events whose time has come, and sets the pace of the clients.
func (c *cluster) emitDue() {
	for ; len(c.pending) > 0 && c.pending[0].Time <= c.Now; c.pending = c.pending[1:] {
		c.Emit(c.pending[0])
		if fault := c.pending[0].Fault; fault != nil {
			c.faulty = fault.Phase != histories.Healed
		}
	}
	if c.Step = eventEvery; c.faulty {
		c.Step += eventEvery / 2
	}
}

// planFault plans a fault of the leader, and the election that follows it.
func (c *cluster) planFault(at time.Duration) {
	name, leader := []string{"partition", "pause", "kill"}[c.Random.IntN(3)], c.leader()
	plan := func(phase histories.Phase, after time.Duration) {
		c.pending = append(c.pending, histories.Event{
			Time: at + after, Process: histories.Nemesis, Type: histories.Info, F: name, Fault: &histories.Fault{
				ID: int(at / faultEvery), Name: name, Target: "leader", Nodes: []string{leader}, Phase: phase,
				Proof: []string{"it was seen"},
			},
		})
	}
	plan(histories.Inject, 0)
	plan(histories.TookEffect, 5*time.Millisecond)
	c.elect(at + 200*time.Millisecond)
	plan(histories.Heal, faultLasts-50*time.Millisecond)
	plan(histories.Healed, faultLasts)
}

func (c *cluster) leader() string { return fmt.Sprint("n", (c.term-1)%nodes+1) }

// elect plans the status of each node after the next node has become the leader of the next term.
func (c *cluster) elect(at time.Duration) {
	c.term++
	for i := 1; i <= nodes; i++ {
		node := fmt.Sprint("n", i)
		status := &histories.Status{Up: true, Term: uint64(c.term), Role: "follower", Leader: c.leader()}
		if node == status.Leader {
			status.Role = "leader"
		}
		c.pending = append(c.pending, histories.Event{
			Time: at, Process: histories.Observer, Type: histories.Info, F: "status", Node: node, Status: status,
		})
	}
}
