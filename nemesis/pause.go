package nemesis

import (
	"context"

	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// pause stops processes with SIGSTOP, and resumes them.
type pause struct{ catalog.Pause }

func (pause) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.onEachUp(p, func(node string) (string, error) { return i.processes.Pause(ctx, node, p.ID) })
}

func (pause) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.processes.Resume(ctx, node, p.ID) })
}
