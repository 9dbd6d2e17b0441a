package nemesis

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

// damageFiles kills processes, changes their data files, and restarts them.
type damageFiles struct{ catalog.DamageFiles }

func (damageFiles) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	var nearEnd atomic.Bool
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		if p.Params.Is("kind", catalog.SwapFiles) {
			if _, err := i.damage(ctx, node, p, damage.Keep); err != nil {
				return "", err
			}
			if !wait.Sleep(ctx, p.Params.Duration("age")) {
				return "", context.Cause(ctx)
			}
		}
		damage, err := i.restartDamaged(ctx, node, p, p.Params["kind"])
		if p.Params.Is("kind", faultspec.DamageFlip) && damage.Following < i.writeSize {
			nearEnd.Store(true)
		}
		return damage.What, err
	})
	proof.losesData = nearEnd.Load()
	return proof, err
}

// restartDamaged kills a node's process, damages its files, and restarts it.
func (i *Injector) restartDamaged(
	ctx context.Context, node string, p Planned, kind string,
) (damage agent.DamageReply, err error) {
	line, err := i.processes.End(ctx, node, p.ID, "kill")
	if err == nil {
		damage, err = i.damage(ctx, node, p, kind)
	}
	if err == nil {
		err = i.processes.Restart(ctx, node, p.ID)
	}
	if err != nil {
		return agent.DamageReply{}, err
	}
	damage.What = fmt.Sprintf("%s; %s; it was started with that", line, damage.What)
	return damage, nil
}

func (i *Injector) damage(ctx context.Context, node string, p Planned, kind string) (agent.DamageReply, error) {
	process := i.specs[node]
	if process.Data == "" {
		return agent.DamageReply{}, fmt.Errorf("%s: the data directory of its process is not known", node)
	}
	return control.Call(ctx, i.controller, node, agent.Damage{
		Process: process.Name, Dir: process.Data, Kind: kind, Mark: fmt.Sprint(p.ID), Files: p.Params["files"],
		Seed: lossSeed(p.ID, node), Bytes: p.Params.Size("bytes"), WAL: process.WAL,
	})
}

const exitPoll = 20 * time.Millisecond

// Sustain detects processes that exit because of their files.
func (damageFiles) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		for wait.Sleep(ctx, exitPoll) {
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
	if faultspec.MustRejoin(p.Params) {
		return i.restart(ctx, p)
	}
	var rolledBack atomic.Bool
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
		restored, err := i.damage(ctx, node, p, damage.Restore)
		if restored.RolledBack {
			rolledBack.Store(true)
		}
		return node + ": " + restored.What + "; its process " + recovery.String(), err
	})
	if err != nil {
		return proof, err
	}
	proof, err = i.restore(ctx, p, proof)
	proof.losesData = rolledBack.Load()
	return proof, err
}

// amnesia kills processes and restarts them without their data.
type amnesia struct {
	catalog.Amnesia
	damageFiles
}

func (amnesia) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		damage, err := i.restartDamaged(ctx, node, p, damage.Wipe)
		return damage.What, err
	})
}
