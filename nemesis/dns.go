package nemesis

import (
	"context"

	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// hideNames keeps nodes from resolving the names of the others.
type hideNames struct{ catalog.HideNames }

func (hideNames) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		i.names[node].Lock()
		defer i.names[node].Unlock()
		return i.names[node].set(ctx, p.ID, struct{}{})
	})
}

func (hideNames) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		i.names[node].Lock()
		defer i.names[node].Unlock()
		return i.names[node].remove(ctx, p.ID)
	})
}
