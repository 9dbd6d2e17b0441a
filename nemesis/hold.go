package nemesis

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/nemesis/network"
)

// hold keeps messages and client requests back, and releases them together. Messages are held by the longest delay,
// because whatever is delayed arrives at once when a delay ends.
type hold struct{ catalog.Hold }

// clientLead is the time for released requests to reach their node before the messages do.
const clientLead = 10 * time.Millisecond

func holding(p Planned, pairs []faultspec.Pair) network.Degradation {
	return network.Degradation{
		Kind: p.Fault, Pairs: pairs, Shape: p.Shape, Share: 1, Hits: func(c faultspec.Count) uint64 { return c.Delayed },
	}
}

func (hold) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	received := lists.Filter(p.Shaped, func(pair faultspec.Pair) bool { return slices.Contains(p.Nodes, pair.To) })
	if stagger := p.Params.Duration("stagger"); stagger > 0 && len(received) > 0 && len(received) < len(p.Shaped) {
		later := time.Now().Add(stagger)
		if _, _, err := i.network.Degrade(ctx, p.ID, holding(p, received)); err != nil {
			return Proof{}, err
		}
		defer i.heldClients.hold(p) // until then they make the target send messages
		wait.Sleep(ctx, time.Until(later))
	} else {
		i.heldClients.hold(p)
	}
	took, lines, err := i.network.Degrade(ctx, p.ID, holding(p, p.Shaped))
	return Proof{Took: took, Lines: lines}, err
}

func (hold) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	wait.Sleep(ctx, p.Params.Duration("after"))
	if i.heldClients.release(p.ID) {
		wait.Sleep(ctx, clientLead)
	}
	took, lines, err := i.network.Repair(ctx, p.ID, holding(p, p.Shaped))
	return Proof{Took: took, Lines: lines}, err
}

// heldClients has a *clientHold for each step that holds the clients of its nodes.
type heldClients struct{ steps sync.Map }

type clientHold struct {
	nodes    []string
	released chan struct{}
}

func (h *heldClients) hold(p Planned) {
	if p.Params.Is("clients", catalog.HoldName) {
		h.steps.Store(p.ID, &clientHold{p.Nodes, make(chan struct{})})
	}
}

func (h *heldClients) release(step int) (held bool) {
	value, held := h.steps.LoadAndDelete(step)
	if held {
		close(value.(*clientHold).released)
	}
	return held
}

// AwaitRelease waits while the fault hold keeps back the requests to a node, or until ctx ends. Clients call it before
// they invoke an operation.
func (n *Nemesis) AwaitRelease(ctx context.Context, node string) {
	for _, value := range n.injector.heldClients.steps.Range {
		if held := value.(*clientHold); slices.Contains(held.nodes, node) {
			select {
			case <-held.released:
			case <-ctx.Done():
			}
		}
	}
}
