package nemesis

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// damageFiles kills processes, changes their data files, and restarts them.
type damageFiles struct{}

// swapFiles is the kind that restores older files.
const swapFiles = agent.DamageSwap

func (damageFiles) About() About {
	return About{
		Name: "file", Group: disks, Effect: killed,
		Meaning: "kills the process, changes its files, and restarts it: bit rot, or a backup that was restored. " +
			"A process that refuses to run gets its files back at the end, and is restarted",
		Params: []Param{
			{
				Name: "kind", Default: agent.DamageFlip, Allowed: []string{agent.DamageFlip, agent.DamageTruncate, swapFiles},
				Meaning: "flip: one bit of one file changes, anywhere in its data; truncate: the end of one file is lost; swap: " +
					"all files are as they were some time ago",
			},
			{Name: "bytes", Kind: Size, Default: "512", Least: "1", Most: "1024GiB", Meaning: "for truncate: how many are lost"},
			{
				Name: "age", Kind: Duration, Default: "1s", Least: "1ms", Most: "9s",
				Meaning: "for swap: how much older the files are",
			},
			{
				Name: "files", Kind: Text, Default: "",
				Meaning: "names of files, or paths below the data directory, with * and ?; default: all",
			},
		},
		Target: schedule.Always(One), Needs: schedule.Always([]string{agent.DataFiles}),
		MayEnd: schedule.Always(true),
		Beyond: func(p Params) Beyond {
			// An older state is consistent. Of a damaged file, anything may be read.
			return Beyond{
				Why:      "what was made durable stays durable (Raft paper, figure 2: persistent state)",
				Corrupts: !p.Is("kind", swapFiles),
			}
		},
	}
}

func (damageFiles) Plan(scene Scene) (Planned, error) {
	planned, err := planDown(scene)
	planned.Detail = scene.Params["kind"] + " at " + strings.Join(scene.Targets, " ")
	return planned, err
}

func (damageFiles) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		if p.Params.Is("kind", swapFiles) {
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
type amnesia struct{ damageFiles }

func (amnesia) About() About {
	return About{
		Name: "amnesia", Group: "kill", Effect: killed,
		Meaning: "kills the process and restarts it with an empty disk, under its old name: a machine that was replaced " +
			"without a change of the members. " +
			"A process that refuses to run gets its files back at the end, and is restarted",
		Target: schedule.Always(One), Needs: schedule.Always([]string{agent.DataFiles}),
		MayEnd: schedule.Always(true),
		Beyond: schedule.Always(Beyond{Why: "a node that comes back under its old name remembers its votes and its log " +
			"(Raft paper, figure 2: persistent state); " +
			"replacing a node takes a change of the members"}),
	}
}

func (amnesia) Plan(scene Scene) (Planned, error) { return planDown(scene) }

func (amnesia) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.restartDamaged(ctx, node, p, agent.DamageWipe) })
}
