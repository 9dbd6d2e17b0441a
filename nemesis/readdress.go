package nemesis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// readdress kills processes, gives their nodes other IP addresses, and restarts them.
type readdress struct{ catalog.Readdress }

func (readdress) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		end := i.processes.EndTogether
		if catalog.LosesVolume(p.Params) {
			end = i.processes.End // healing may restore the files, which no other step must have changed
		}
		ended, err := end(ctx, node, p.ID, "kill")
		if err != nil {
			return "", err
		}
		moved, err := i.move(ctx, node, p)
		if err != nil {
			return "", err
		}
		name, err := i.controller.AwaitName(ctx, node)
		return fmt.Sprintf("%s; %s; every node resolves %s to the new address", ended, moved, name), err
	})
}

// move changes the address of a node whose process is down, and gives its new agent the faults of the other steps.
func (i *Injector) move(ctx context.Context, node string, p Planned) (string, error) {
	process := i.processes.Lock(node)
	defer process.Unlock()
	if process.CheckUp() == nil {
		return "", fmt.Errorf("another step has restarted %s", node)
	}
	var from, to string
	probes, err := i.network.Move(ctx, node, func() (err error) {
		from, to, err = i.controller.Readdress(ctx, node, i.specs[node])
		return err
	})
	uncut := context.WithoutCancel(ctx) // each request has a limit
	err = errors.Join(err, i.clocks[node].resend(uncut), i.limits[node].resend(uncut), i.disks[node].resend(uncut))
	if err != nil {
		return "", err
	}
	lines := []string{fmt.Sprintf("moved from %s to %s", from, to), probes[0]}
	if catalog.LosesVolume(p.Params) {
		var wiped agent.DamageReply
		wiped, err = i.damage(ctx, node, p, damage.Wipe)
		lines = append(lines, wiped.What)
	}
	return strings.Join(lines, "; "), err
}

// resend sends the layers to an agent that is new. Its process is down, and gets them when it starts.
func (l *layers[V, R]) resend(ctx context.Context) error {
	l.Lock()
	defer l.Unlock()
	if len(l.steps) == 0 {
		return nil
	}
	if _, err := l.refresh(ctx); !errors.Is(err, faultspec.ErrEnded) {
		return err
	}
	return nil
}

func (readdress) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	err := wait.ForEach(p.Nodes, func(node string) error { return i.processes.Restart(ctx, node, p.ID) })
	if err != nil {
		return Proof{}, err
	}
	i.awaitCaches(ctx, p.Params.Duration("ttl"))
	if catalog.LosesVolume(p.Params) {
		return damageFiles{}.Heal(ctx, i, p)
	}
	return i.restart(ctx, p)
}

// awaitCaches waits until every running node serves, for ttl at most. A correct node may use a former address for that
// long, so the limits for its recovery must not begin before.
func (i *Injector) awaitCaches(ctx context.Context, ttl time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, ttl)
	defer cancel()
	_ = wait.ForEach(i.controller.Nodes(), func(node string) error { // the checkers judge a node that does not serve
		for {
			err := i.processes.AwaitServing(ctx, node)
			if err == nil || errors.Is(err, faultspec.ErrEnded) || !wait.Sleep(ctx, exitPoll) {
				return err
			}
		}
	})
}
