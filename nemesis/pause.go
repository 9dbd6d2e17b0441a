package nemesis

import (
	"context"
	"errors"

	"github.com/capsize-raft/capsize/nemesis/internal/catalog"
)

// pause stops processes with SIGSTOP, and resumes them.
type pause struct{ catalog.Pause }

func (pause) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.onEachUp(p, func(node string) (string, error) { return i.processes.Pause(ctx, node, p.ID) })
}

func (pause) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.processes.Resume(ctx, node, p.ID) })
}

// WhilePaused calls do while the process of a node is paused. It is for a cluster whose faults are all healed, and
// records nothing.
func (n *Nemesis) WhilePaused(ctx context.Context, node string, do func()) error {
	const noStep = -1
	command := func(change func(context.Context, string, int) (string, error)) error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
		defer cancel()
		_, err := change(ctx, node, noStep)
		return err
	}
	err := command(n.injector.processes.Pause)
	if err == nil {
		do()
	}
	return errors.Join(err, command(n.injector.processes.Resume))
}
