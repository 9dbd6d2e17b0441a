package simulation

import (
	"context"
	"errors"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// This file asks the servers for their statuses and their states.

// state asks the server of a node for its state.
func (c *cluster) state(ctx context.Context, _ clusters.Cluster, node string) (histories.State, error) {
	stater, runs := c.server(node).(Stater)
	if !runs {
		return histories.State{}, errors.New("it did not start again")
	}
	var state histories.State
	select {
	case <-c.running(node).call(func() { state = stater.State() }):
		return state, nil
	case <-ctx.Done():
		return histories.State{}, ctx.Err()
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
	for ; n.alive.Err() == nil; wait() {
		n.Pass()
		if status, isSteady := statusOf(server); isSteady && n.alive.Err() == nil {
			c.observer.Report(n.Name, status)
		}
	}
}

// statusOf asks a server twice, because role and term are of the same time only if both answers agree.
func statusOf(server Reporter) (status histories.Status, isSteady bool) {
	status, again := server.Status(), server.Status()
	status.Up, again.Up = true, true
	var between histories.StatusChanges
	between.Of(status)
	_, differs := between.Of(again)
	return status, !differs
}

// awaitTerm waits until the first node reports a term, because a script would conclude that the server has none.
func (c *cluster) awaitTerm() {
	ctx, cancel := context.WithTimeout(context.Background(), c.plan.RecoveryLimit)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(pollEvery) {
		if status, _ := c.status(ctx, nil, c.names[0]); status.Term > 0 { // after an error it has none
			return
		}
	}
}

// status asks the server of a node for its status, for a script.
func (c *cluster) status(ctx context.Context, _ clusters.Cluster, node string) (histories.Status, error) {
	n := c.running(node) // first, because a fault may kill it at any time
	reporter, runs := c.server(node).(Reporter)
	if n == nil || !runs {
		return histories.Status{}, errors.New("it does not run")
	}
	var status histories.Status
	ask := func() {
		asked, isSteady := statusOf(reporter)
		status = asked
		status.Loose = asked.Loose || !isSteady
	}
	select {
	case <-n.call(ask):
		return status, nil
	case <-ctx.Done():
		return histories.Status{}, ctx.Err()
	}
}
