package nemesis

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/internal/catalog"
)

// maintain runs the nodes' own maintenance. It is no fault by itself; but a node that is killed meanwhile must not be
// left with half of it.
type maintain struct{ catalog.Maintain }

// Inject maintains each node once, except for those that are down.
func (maintain) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if i.maintain == nil {
		return Proof{}, errors.New("the system has no interface to maintain a node")
	}
	var done atomic.Bool
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		err := i.maintain(ctx, node)
		if err != nil && i.processes.DownBy(node) != 0 {
			return node + ": is down", nil
		}
		if err != nil {
			return "", err
		}
		done.Store(true)
		return node + ": maintained", nil
	})
	if err == nil && !done.Load() {
		err = errors.New("all targets are down")
	}
	return proof, err
}

// Sustain maintains one target after the other. A node that is killed meanwhile, or does not answer, has its turn
// again.
func (maintain) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	times, failed := 0, 0
	for next := 0; control.Sleep(ctx, p.Params.Duration("pause")); next++ {
		once, cancel := context.WithTimeout(ctx, maintainLimit)
		if i.maintain(once, p.Nodes[next%len(p.Nodes)]) == nil {
			times++
		} else {
			failed++
		}
		cancel()
	}
	return []string{fmt.Sprintf("repeated %d times, %d failed", times+failed, failed)}, nil
}

const maintainLimit = 5 * time.Second

func (maintain) Heal(context.Context, *Injector, Planned) (Proof, error) {
	return Proof{Lines: []string{"nothing to undo: maintenance changes nothing that clients can see"}}, nil
}
