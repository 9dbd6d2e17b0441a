package nemesis

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/internal/catalog"
)

// damageFiles kills processes, changes their data files, and restarts them.
type damageFiles struct{ catalog.DamageFiles }

func (damageFiles) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		if p.Params.Is("kind", catalog.SwapFiles) {
			if _, err := i.damage(ctx, node, p, agent.DamageKeep); err != nil {
				return "", err
			}
			if !control.Sleep(ctx, p.Params.Duration("age")) {
				return "", context.Cause(ctx)
			}
		}
		return i.restartDamaged(ctx, node, p, p.Params["kind"])
	})
}

// restartDamaged kills a node's process, damages its files, and restarts it.
func (i *Injector) restartDamaged(ctx context.Context, node string, p Planned, kind string) (string, error) {
	line, err := i.processes.End(ctx, node, p.ID, "kill")
	if err != nil {
		return "", err
	}
	what, err := i.damage(ctx, node, p, kind)
	if err != nil {
		return "", err
	}
	if err := i.processes.Restart(ctx, node, p.ID); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s; %s; it was started with that", line, what), nil
}

func (i *Injector) damage(ctx context.Context, node string, p Planned, kind string) (string, error) {
	process := i.specs[node]
	if process.Data == "" {
		return "", fmt.Errorf("%s: the data directory of its process is not known", node)
	}
	reply, err := control.Call(ctx, i.controller, node, agent.Damage{
		Process: process.Name, Dir: process.Data, Kind: kind, Mark: fmt.Sprint(p.ID), Files: p.Params["files"],
		Seed: lossSeed(p.ID, node), Bytes: p.Params.Size("bytes"),
	})
	return reply.What, err
}

const exitPoll = 20 * time.Millisecond

// Sustain detects processes that exit because of their files.
func (damageFiles) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		for control.Sleep(ctx, exitPoll) {
			if i.processes.AdoptExit(ctx, node, p.ID) {
				return node + ": its process exited because of these files", nil
			}
		}
		return "", nil
	})
	return proof.Lines, err
}

// Heal restores the files of a process that does not run, also if another step has ended it. A process that runs has
// taken over the damaged files, and keeps them.
func (damageFiles) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		recovery, err := i.processes.AwaitExitOrServing(ctx, node, p.ID)
		if err != nil || i.processes.DownBy(node) == 0 {
			return node + ": keeps running; its process " + recovery.String(), err
		}
		process := i.processes.Lock(node)
		err = process.ConfirmEnded(ctx)
		process.Unlock()
		if err != nil {
			return "", err
		}
		what, err := i.damage(ctx, node, p, agent.DamageRestore)
		return node + ": " + what + "; its process " + recovery.String(), err
	})
	if err != nil {
		return proof, err
	}
	return i.restore(ctx, p, proof)
}

// amnesia kills processes and restarts them without their data.
type amnesia struct {
	catalog.Amnesia
	damageFiles
}

func (amnesia) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.restartDamaged(ctx, node, p, agent.DamageWipe) })
}
