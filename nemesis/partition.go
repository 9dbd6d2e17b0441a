package nemesis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// partition cuts directed pairs of nodes, and of nodes and clients.
type partition struct{ catalog.Partition }

func (partition) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	took, lines, err := i.network.Cut(ctx, p.ID, p.Pairs)
	return Proof{Took: took, Lines: lines}, err
}

// Sustain lets the partition flap. It is cut already.
func (partition) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	period := p.Params.Duration("period")
	if period == 0 {
		return nil, nil
	}
	began, opened, closed := time.Now(), 0, 0
	for next := began.Add(period / 2); wait.Sleep(ctx, time.Until(next)); {
		open := opened == closed
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
		err := i.network.Flap(uncut, p.ID, p.Pairs, open)
		cancel()
		if err != nil {
			return nil, err
		}
		if open {
			opened++
		} else {
			closed++
		}
		if next = next.Add(period / 2); next.Before(time.Now()) {
			next = time.Now() // verification took longer: the next change is late, not skipped
		}
	}
	return []string{
		fmt.Sprintf("flapped every %s: opened %d times and cut again %d times, each verified by probes", period, opened,
			closed),
	}, nil
}

func (partition) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	var proof []string
	var resetErr error
	if p.Params.Is("connections", "reset") {
		var line string
		line, resetErr = i.network.Reset(ctx, p.Pairs)
		proof = append(proof, line)
	}
	took, lines, err := i.network.Restore(ctx, p.ID, p.Pairs) // also after an error, so that no cut is left
	return Proof{Took: took, Lines: append(lines, proof...)}, errors.Join(resetErr, err)
}
