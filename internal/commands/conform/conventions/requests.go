package conventions

import (
	"context"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/register"
)

// request sends one kind of request. It returns no result, because a survey gets the whole answer through the context.
type request func(ctx context.Context, client systems.KV, key string, value int64)

// requestsOf returns the requests of a system. The changes are in an order in which they can succeed for a new key.
func requestsOf(m marks.Marks, own []declared.Request) (changes, reads []request) {
	if m.InRegisters() {
		changes = append(changes, swap, remove)
	}
	if m.Workload() != declared.Application {
		changes = append(changes, func(ctx context.Context, client systems.KV, key string, value int64) {
			_, _ = m.Write(ctx, client, m.Key(key), value)
		})
		reads = append(reads, func(ctx context.Context, client systems.KV, key string, _ int64) {
			_, _ = m.Read(ctx, client, m.Key(key))
		})
	}
	for _, r := range own {
		send := func(ctx context.Context, client systems.KV, key string, value int64) {
			_, _ = client.(declared.Client).Send(ctx, r.Name, key, value)
		}
		if r.IsRead {
			reads = append(reads, send)
		}
		if !r.IsRead || len(r.Keeps) > 0 {
			changes = append(changes, send)
		}
	}
	return changes, reads
}

// swap writes the expected value first, so that the survey sees a success.
func swap(ctx context.Context, client systems.KV, key string, value int64) {
	_, _ = client.Put(ctx, key, value)
	_, _ = client.CompareAndSwap(ctx, key, value, value)
}

func remove(ctx context.Context, client systems.KV, key string, _ int64) {
	if deleter, is := client.(register.Deleter); is {
		_, _ = deleter.Delete(ctx, key)
	}
}
