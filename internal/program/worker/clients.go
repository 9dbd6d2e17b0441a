//go:build linux

package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/answers"
	"github.com/capsize-raft/capsize/internal/clientloop"
	"github.com/capsize-raft/capsize/internal/wait"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

const (
	pollEvery   = 100 * time.Millisecond // as in real runs
	answerLimit = 2 * time.Second        // for a request that is no operation of the workload
)

// serves waits until a node has served a write and a read, or has answered with an error after another node has, as
// followers do. served is shared by the nodes.
func (t *test) serves(ctx context.Context, node string, served *bool) error {
	const key = "capsize-ready" // no workload uses it
	client, err := t.system.Open(t, node)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // nothing is lost with a connection
	var last error
	for more := true; more; more = wait.Sleep(ctx, pollEvery/2) {
		try, cancel := context.WithTimeout(ctx, answerLimit)
		if _, err = client.Put(try, key, 1); err == nil {
			_, err = client.Get(try, key)
		}
		cancel()
		_, refuses := errors.AsType[*histories.NotLeader](err)
		if _, answered := errors.AsType[answers.Error](err); err == nil || *served && (refuses || answered) {
			*served = true
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
	}
	return &nodeError{node, fmt.Errorf("the cluster did not serve requests within %s of virtual time: %s: %w%s",
		t.ReadyLimit, node, last, t.nodes[node].lastLines())}
}

// clients perform the operations of the workload.
type clients struct {
	*test
	loop *clientloop.Loop
}

func (t *test) newClients() clients {
	return clients{t, &clientloop.Loop{
		Generator: t.Pace.Of(t.workload.NewGenerator(t.Pace.Seed, t.Clients)), Nodes: t.Nodes(), Threads: t.Clients,
		Record: t.record, OpTimeout: t.OpTimeout, MinFinalTimeout: time.Second, Backoff: clientloop.DefaultBackoff,
		GroupOf: t.Load.Placement.GroupOf,
	}}
}

func (c clients) work() {
	ctx, cancel := context.WithTimeout(context.Background(), c.Pace.TimeLimit)
	defer cancel()
	_ = c.loop.Run(ctx, clientloop.GoClock{Start: c.began}, c.open) // these clients are always ready
}

// readFinal performs the final reads, and reports whether they ended before their limit.
func (c clients) readFinal() (answered bool) {
	read := func() {
		began := time.Now()
		_ = c.loop.ReadFinal(context.Background(), clientloop.GoClock{Start: c.began}, c.open, c.RecoveryLimit) // likewise
		answered = time.Since(began) < c.RecoveryLimit
	}
	if read(); c.Convergence > 0 {
		time.Sleep(c.Convergence)
		read()
	}
	return answered
}

func (c clients) open(home string, pinned bool) clientloop.Client {
	return &client{test: c.test, home: home, pinned: pinned, open: make(map[string]systems.KV)}
}

// client is the [clientloop.Client] of one process.
type client struct {
	test   *test
	home   string
	pinned bool
	open   map[string]systems.KV // by node
}

func (c *client) Ready(string) error { return nil }

func (c *client) Perform(ctx context.Context, op workloads.Op) (answer clientloop.Answer) {
	t, others := c.test, c.test.Nodes()
	if op.Node != "" {
		others = nil
	}
	answer.Node, answer.Err = systems.AskLeader(ctx, others, cmp.Or(op.Node, c.home), op.Stale || c.pinned,
		func(node string) (err error) {
			if c.open[node] == nil {
				c.open[node], _ = t.system.Open(t, node) // only a client program can fail here
			}
			answer.Reply, err = workloads.PerformWith(ctx, t.workload, c.open[node], op)
			return err
		})
	return answer
}

func (c *client) Close() (err error) {
	for _, connection := range c.open {
		err = errors.Join(err, connection.Close())
	}
	clear(c.open)
	return err
}

// writeToGroups demands a write of each Raft group, until one does not accept it.
func (t *test) writeToGroups() {
	if t.Load.Placement == nil {
		return
	}
	keys, nodes := t.Load.Placement.Keys, t.Nodes()
	for _, group := range slices.SortedFunc(maps.Keys(keys), histories.CompareGroups) {
		since, end := time.Since(t.began), time.Now().Add(t.RecoveryLimit)
		err := t.put(nodes[0], keys[group])
		for try, late := 1, 0; err != nil && late < len(nodes); try++ { // each node has a try after the limit
			if time.Sleep(pollEvery); time.Now().After(end) {
				late++
			}
			err = t.put(nodes[try%len(nodes)], keys[group])
		}
		e := histories.Event{F: histories.Probed, Key: histories.WriteHealed, Group: group, Since: since}
		if err != nil {
			e.Error = fmt.Sprintf("%.200s", err)
		}
		if t.observed(e); err != nil {
			return
		}
	}
}

func (t *test) put(node, key string) error {
	client, _ := t.system.Open(t, node)   // only a client program can fail here
	defer func() { _ = client.Close() }() // nothing is lost with a connection
	ctx, cancel := context.WithTimeout(context.Background(), answerLimit)
	defer cancel()
	_, err := client.Put(ctx, key, 1)
	return err
}

// observe records the changes of a node's status, and tells the nemesis who leads.
func (t *test) observe(ctx context.Context, node string) {
	var changes histories.StatusChanges
	for more := t.can.Status != nil; more; more = wait.Sleep(ctx, pollEvery) {
		status, err := t.can.Status(ctx, t, node)
		if ctx.Err() != nil {
			return
		}
		status.Up, status.AppliedTerm = err == nil, err == nil && t.spec.Status.AppliedTerm
		status, changed := changes.Of(status)
		if !changed {
			continue
		}
		t.observed(histories.Event{F: "status", Node: node, Status: &status})
		for _, e := range t.leaders.Observe(node, status) {
			t.happened(e)
		}
	}
}

// recordStates records the states of the nodes once all have applied the same changes, or at the end of the limit.
func (t *test) recordStates() {
	if t.can.State == nil {
		return
	}
	for end := time.Now().Add(t.RecoveryLimit); ; time.Sleep(pollEvery) {
		var events []histories.Event
		var states []histories.State
		for _, node := range t.Nodes() {
			ctx, cancel := context.WithTimeout(context.Background(), answerLimit)
			state, err := t.can.State(ctx, t, node)
			cancel()
			e := histories.Event{F: "state", Node: node, State: &state}
			if err != nil {
				e.State, e.Error = nil, err.Error()
			} else {
				states = append(states, state)
			}
			events = append(events, e)
		}
		if len(states) == len(events) && histories.SameChange(states) || time.Now().After(end) {
			for _, e := range events {
				t.observed(e)
			}
			return
		}
	}
}
