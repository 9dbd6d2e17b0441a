package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/disk"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

// failPower kills processes and undoes what they had not synced.
type failPower struct{ catalog.FailPower }

func (failPower) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		line, err := i.processes.EndTogether(ctx, node, p.ID, "kill")
		if err != nil {
			return "", err
		}
		reply, err := control.Call(ctx, i.controller, node, agent.PowerFail{
			Process: i.specs[node].Name, Mode: p.Params[catalog.LostWrites], Seed: lossSeed(p.ID, node),
		})
		if err != nil {
			return "", err
		}
		return line + describeLoss(reply.Loss), nil
	})
}

func (failPower) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}

// lossSeed is the seed for what one step loses or damages on one node.
func lossSeed(id int, node string) uint64 {
	sum := fnv.New64a()
	_, _ = fmt.Fprintf(sum, "%d/%s", id, node) // writing to a hash never fails
	return sum.Sum64()
}

func describeLoss(loss disk.Loss) string {
	if loss == (disk.Loss{}) {
		return ", and its disk kept everything that it had written"
	}
	files := cmp.Or(loss.Where, fmt.Sprintf("%d files", loss.Files)) // Removed files have no names.
	result := fmt.Sprintf(", lost %d bytes in %s", loss.Bytes, files)
	if loss.Names > 0 {
		result += fmt.Sprintf(" and %d changes of names", loss.Names)
	}
	if loss.Kept > 0 {
		result += fmt.Sprintf(" (%d changes could not be undone)", loss.Kept)
	}
	if loss.SyncsUnseen {
		result += " (sync and syncfs save nothing on this host, because seccomp cannot report them)"
	}
	return result
}

// killAtWrite kills processes at a certain fsync or write.
type killAtWrite struct{ catalog.KillAtWrite }

func (killAtWrite) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		process := i.processes.Lock(node) // until it is dead, or too much time has passed
		defer process.Unlock()
		if err := process.CheckUp(); err != nil {
			return "", err
		}
		if process.IsPaused() {
			return "", fmt.Errorf("%s is paused, so its process writes nothing", node)
		}
		reply, err := i.killAt(ctx, node, p)
		if errors.Is(err, context.DeadlineExceeded) {
			// The agent may still be killing the process, because some end only when their stopped disk continues.
			// Healing must restart the process then, or its system would be blamed.
			process.MarkEnded(p.ID, true)
			return "", err
		}
		if err != nil {
			if runs, unknown := i.processes.Runs(ctx, node); !runs {
				process.MarkEnded(p.ID, unknown != nil)
			}
			return "", err
		}
		process.MarkEnded(p.ID, false)
		line := fmt.Sprintf("%s: pid %d %s at that point, %s after the step began", node, reply.Pid, reply.State,
			reply.After.Round(time.Millisecond))
		if reply.Loss != nil {
			line += describeLoss(*reply.Loss)
		}
		return line, nil
	})
}

func (i *Injector) killAt(ctx context.Context, node string, p Planned) (agent.KillAtReply, error) {
	request := agent.KillAt{
		Process: i.specs[node].Name, Fsyncs: p.Params.Count("fsyncs"), Bytes: p.Params.Size("bytes"),
		Writes: p.Params.Count("writes"), Limit: p.Params.Duration("patience"), Seed: lossSeed(p.ID, node),
	}
	if mode := p.Params[catalog.LostWrites]; mode != catalog.NoneLost {
		request.Mode = mode
	}
	return control.Call(ctx, i.controller, node, request)
}

func (killAtWrite) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}
