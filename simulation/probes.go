package simulation

import (
	"context"
	"errors"
	"net"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// update is an operation of the workload that changes the store.
type update struct {
	workloads.Op
	rank int // how well it shows that the store accepts writes; 0: there is no update
}

// noteUpdate keeps the operation that is repeated after healing. That is the latest update, and if possible one that
// has succeeded and has no condition.
func (c *clients) noteUpdate(op workloads.Op, succeeded bool) {
	if !histories.IsUpdate(op.F, op.Value) {
		return
	}
	candidate := update{Op: op, rank: rankOf(op, succeeded)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if candidate.rank >= c.update.rank {
		c.update = candidate
	}
}

// rankOf says how well an update is suited to be repeated, from 1 for the worst. Success counts for more than the lack
// of a condition.
func rankOf(op workloads.Op, succeeded bool) int {
	hasCondition := op.F == "cas"
	switch {
	case succeeded && !hasCondition:
		return 4
	case succeeded:
		return 3
	case !hasCondition:
		return 2
	}
	return 1
}

// probeClient is the client of one node for the requests outside of the workload.
type probeClient struct{ *processClient }

func (c *clients) openProbe(node string) systems.KV {
	return probeClient{&processClient{clients: c, home: node, open: make(map[string]net.Conn)}}
}

// Capabilities implements [systems.CapableClient].
func (p probeClient) Capabilities() systems.ClientCapabilities {
	return systems.ClientCapabilities{Probe: p.repeatUpdate}
}

// unscriptedKey has the form of the keys of a script, which begin with k1. A script can demand a write before it reads
// its keys, and the history does not have that write, so it must go to another key.
const unscriptedKey = "k0"

// repeatUpdate is the write after healing. A server has only the operations of its workload, and perhaps only its keys,
// so the write is one of these. A refusal counts, because the condition of an update need not hold twice.
func (p probeClient) repeatUpdate(ctx context.Context) error {
	p.clients.mu.Lock()
	last := p.update
	p.clients.mu.Unlock()
	if last.rank == 0 {
		return errors.ErrUnsupported
	}
	if p.plan.Rules {
		last.Key = unscriptedKey
	}
	_, err := p.send(ctx, p.home, p.perform(last.Op))
	if _, refused := errors.AsType[*histories.Refusal](err); refused {
		return nil
	}
	return err
}

func (p probeClient) Get(ctx context.Context, key string) (histories.Reply, error) {
	return p.sendToStore(ctx, func(ctx context.Context, store readWriter) (histories.Reply, error) {
		return store.Get(ctx, key)
	})
}

func (p probeClient) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return p.sendToStore(ctx, func(ctx context.Context, store readWriter) (histories.Reply, error) {
		return store.Put(ctx, key, value)
	})
}

func (p probeClient) CompareAndSwap(context.Context, string, int64, int64) (histories.Reply, error) {
	return histories.Reply{}, errors.ErrUnsupported // no phase needs it
}

// sendToStore sends a request that needs the methods of the register workload.
func (p probeClient) sendToStore(
	ctx context.Context, do func(context.Context, readWriter) (histories.Reply, error),
) (histories.Reply, error) {
	return p.send(ctx, p.home, func(ctx context.Context, server Server) (histories.Reply, error) {
		store, isStore := server.(readWriter)
		if !isStore {
			return histories.Reply{}, errors.ErrUnsupported
		}
		return do(ctx, store)
	})
}
