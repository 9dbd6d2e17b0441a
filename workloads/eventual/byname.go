package eventual

import (
	"context"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// ClientOf returns a [Set], so that the final reads wait for the copies.
func (w *Workload) ClientOf(client workloads.ByName) any { return namedCopy{client, w.name} }

// ClientOf returns a [Counter], so that the final reads wait for the copies.
func (w *Counters) ClientOf(client workloads.ByName) any { return namedCopy{client, w.name} }

// namedCopy is a [Set] and a [Counter].
type namedCopy struct {
	client   workloads.ByName
	workload string
}

func (n namedCopy) AddToCopy(ctx context.Context, element int64) (histories.Reply, error) {
	return n.client.PerformByName(ctx, n.workload, Add, "", histories.Int(element))
}

func (n namedCopy) ReadCopy(ctx context.Context) (histories.Reply, error) {
	return n.client.PerformByName(ctx, n.workload, Read, "", histories.Nil)
}

func (n namedCopy) AddToTotal(ctx context.Context, delta int64) (histories.Reply, error) {
	return n.AddToCopy(ctx, delta)
}

func (n namedCopy) ReadTotal(ctx context.Context) (histories.Reply, error) { return n.ReadCopy(ctx) }
