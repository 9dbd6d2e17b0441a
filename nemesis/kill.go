package nemesis

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// kill ends processes with SIGKILL, and restarts them.
type kill struct{ catalog.Kill }

func (kill) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.end(ctx, p, "kill")
}

func (kill) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}

// end ends the processes of all targets by a signal.
func (i *Injector) end(ctx context.Context, p Planned, signal string) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.processes.EndTogether(ctx, node, p.ID, signal) })
}

// restart heals a fault that only ends processes. Other steps may have restarted all of them already.
func (i *Injector) restart(ctx context.Context, p Planned) (Proof, error) {
	proof, err := i.restore(ctx, p, Proof{})
	if err == nil && len(proof.Lines) == 0 {
		proof.Lines = []string{"all targets run and had answered"}
	}
	return proof, err
}

// term ends processes with SIGTERM, and restarts them.
type term struct{ catalog.Term }

func (term) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	ctx, cancel := context.WithTimeout(ctx, i.stopLimit(p))
	defer cancel()
	return i.end(ctx, p, "term")
}

// stopLimit returns how long the fault term waits for its processes to exit.
func (i *Injector) stopLimit(p Planned) time.Duration {
	var within time.Duration
	for _, node := range p.Nodes {
		within = max(within, i.specs[node].Stop.Within)
	}
	return p.Params.Duration("patience") + faultspec.ExtraPatience(within)
}

func (term) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}

// crashLoop kills processes again and again.
type crashLoop struct{ catalog.CrashLoop }

func (crashLoop) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.end(ctx, p, "kill")
}

// Sustain restarts and kills each target, independently of the others.
func (crashLoop) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		for kills := 1; ; kills++ {
			result := fmt.Sprintf("%s: killed %d times", node, kills)
			if !wait.Sleep(ctx, p.Params.Duration("down")) {
				return result, nil
			}
			// A command that has begun is completed, so that it is known whether the process runs.
			uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit+p.Params.Duration("up"))
			err := i.processes.Restart(uncut, node, p.ID)
			if err == nil && wait.Sleep(ctx, p.Params.Duration("up")) {
				_, err = i.processes.EndTogether(uncut, node, p.ID, "kill")
				cancel()
				if err != nil {
					return result, err
				}
				continue
			}
			cancel()
			return result, err
		}
	})
	return proof.Lines, err
}

func (crashLoop) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}

// rollingRestart restarts one target after the other.
type rollingRestart struct{ catalog.RollingRestart }

// Inject ends the first target.
func (rollingRestart) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	p.Nodes = p.Nodes[:1]
	return i.end(ctx, p, p.Params["signal"])
}

// Sustain restarts one target after the other. It has no effect if other steps keep each of them down at its turn.
func (rollingRestart) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	restarts := 0
	hasEndedAny := false
	result := func() []string { return []string{fmt.Sprintf("%d restarts, one after the other", restarts)} }
	for turn := 0; ; turn++ {
		node := p.Nodes[turn%len(p.Nodes)]
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit+p.Params.Duration("down")+i.readyLimit)
		var err error
		if turn > 0 {
			_, err = i.processes.EndTogether(uncut, node, p.ID, p.Params["signal"])
		}
		hasEndedAny = hasEndedAny || i.processes.DownBy(node) == p.ID
		if err == nil && wait.Sleep(ctx, p.Params.Duration("down")) {
			err = i.processes.Restart(uncut, node, p.ID)
			if err == nil && i.processes.DownBy(node) == 0 {
				restarts++
				// This waits until the node serves, or another step such as a crash loop ends it.
				_, err = i.processes.Restore(uncut, node, p.ID)
			}
		}
		cancel()
		switch {
		case err == nil && ctx.Err() == nil:
		case err == nil && restarts == 0 && !hasEndedAny:
			return nil, fmt.Errorf("%w: each target whose turn came was down already", errNoEffect)
		default:
			return result(), err
		}
	}
}

func (rollingRestart) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}

// RestartAfterKnownExit starts the process of a node for which [Config].HasKnownExit is true, unless a step keeps it
// down. It may be called at any time.
func (n *Nemesis) RestartAfterKnownExit(ctx context.Context, node string) error {
	return n.injector.processes.RestartAfterKnownExit(ctx, node)
}
