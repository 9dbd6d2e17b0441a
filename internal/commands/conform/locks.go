package conform

import (
	"context"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/locks"
)

// contendForLock lets two clients use one lock, because a single one is never refused and never has an old token.
func (b *bench) contendForLock(ctx context.Context, w workloads.Workload) (Outcome, string) {
	var clients [2]*leaderClient
	for i := range clients {
		c, err := b.open(b.Cluster.Nodes()[0])
		if err != nil {
			return result(Broken, "%v", err)
		}
		defer c.close()
		clients[i] = c.leaderClient
	}
	return retry(ctx, func() (Outcome, string, error) {
		for _, step := range lockSteps(b.key()) {
			limited, cancel := context.WithTimeout(ctx, operationLimit)
			_, err := clients[step.client].ask(limited, func(kv systems.KV) (histories.Reply, error) {
				return workloads.PerformWith(limited, w, kv, step.op)
			})
			cancel()
			isRefusal := errors.As(err, new(*histories.Refusal))
			switch {
			case step.mustFail && err == nil:
				return Broken, step.what + " succeeded", nil
			case step.mustFail && step.op.F == locks.Acquire && !isRefusal:
				return "", "", fmt.Errorf("%s was not refused: %w", step.what, err)
			case err != nil && (!step.mustFail || histories.Outcome(err) != histories.Fail):
				return "", "", fmt.Errorf("%s: %w", step.what, err)
			}
		}
		return Kept, "", nil
	})
}

// lockStep is an operation of one of two clients.
type lockStep struct {
	what     string
	client   int
	op       workloads.Op
	mustFail bool
}

func lockSteps(name string) []lockStep {
	const first, second = 0, 1
	onLock := func(f string) workloads.Op { return workloads.Op{F: f, Key: "lock-" + name} }
	write := workloads.Op{F: locks.Write, Key: "locked-" + name, Value: histories.Int(1)}
	swap := workloads.Op{F: locks.CAS, Key: write.Key, Value: histories.Ints(2, 3)}
	return []lockStep{
		{"the acquire of a free lock", first, onLock(locks.Acquire), false},
		{"a write of the owner", first, write, false},
		{"the acquire of a lock that another client owns", second, onLock(locks.Acquire), true},
		{"the steal of that lock", second, onLock(locks.Steal), false},
		{"a write with the token of the former owner", first, write, true},
		{"a cas of the owner, which must compare only the token and not the value", second, swap, false},
		{"the release by the owner", second, onLock(locks.Release), false},
		{"the acquire of a released lock", first, onLock(locks.Acquire), false},
	}
}
