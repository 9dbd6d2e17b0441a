package nemesis

import (
	"context"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// probeStep stands for the step of the faults with which the harness probes a cluster whose other faults are all
// healed. Nothing is recorded of them.
const probeStep = -1

// commandContext returns the context of a command that is completed once it has begun, so that its result is known.
func commandContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
}

// SetPaused pauses or resumes the process of a node. It is for a cluster whose faults are all healed, and records
// nothing.
func (n *Nemesis) SetPaused(ctx context.Context, node string, paused bool) error {
	ctx, cancel := commandContext(ctx)
	defer cancel()
	change := n.injector.processes.Resume
	if paused {
		change = n.injector.processes.Pause
	}
	_, err := change(ctx, node, probeStep)
	return err
}

// SetKilled is like [Nemesis.SetPaused], but kills or starts the process. It does not wait until the node serves.
func (n *Nemesis) SetKilled(ctx context.Context, node string, killed bool) error {
	ctx, cancel := commandContext(ctx)
	defer cancel()
	if !killed {
		return n.injector.processes.Restart(ctx, node, probeStep)
	}
	_, err := n.injector.processes.End(ctx, node, probeStep, "kill")
	return err
}

// SetCuts is like [Nemesis.SetPaused], but cuts exactly these pairs.
func (n *Nemesis) SetCuts(ctx context.Context, pairs []faultspec.Pair) (err error) {
	ctx, cancel := commandContext(ctx)
	defer cancel()
	if len(pairs) == 0 {
		_, _, err = n.injector.network.Restore(ctx, probeStep, nil)
	} else {
		_, _, err = n.injector.network.Cut(ctx, probeStep, pairs)
	}
	return err
}
