package deploy

import (
	"cmp"
	"context"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

// deposit is the [disturb.Deposit] of real hosts. It outlasts ctx, because a fault that was healed at the last
// moment must be withdrawn too.
func (d *Deployment) deposit(ctx context.Context, node, fault string, actions []clusters.Action) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTimeout)
	defer cancel()
	_, err := control.Call(ctx, d.Controller, node, agent.Deposit{
		Process: d.Process(node).Name, Fault: fault, Actions: actions, Limit: cmp.Or(d.Can.AdminTimeout, agent.MaxRun),
	})
	return err
}

// beforeStop returns how a node is asked to exit now; nil if its process says that.
func (d *Deployment) beforeStop(ctx context.Context, node string) *clusters.Stop {
	if d.Can.Stopping == nil {
		return nil
	}
	d.mu.Lock()
	isTesting := d.stage == serving
	d.mu.Unlock()
	if isTesting {
		return new(d.Phases.Stop(ctx, node))
	}
	stop, _ := d.Can.Stopping(ctx, d.Cluster, node) // a step may well fail while all nodes stop
	return &stop
}
