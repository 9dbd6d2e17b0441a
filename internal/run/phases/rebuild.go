package phases

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/stall"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// rebuild is the [procedure] that makes the source the only member, and lets the other nodes join it.
type rebuild struct{ *emergency }

func (rebuild) probes() (serves, kept string) { return histories.RebuildServes, histories.RebuildKept }

func (b rebuild) others(source string) []string {
	return schedule.Without(b.run.Nodes, []string{source})
}

func (b rebuild) saveSourceData(_ context.Context, source string) (lost []string, proof string, err error) {
	return b.others(source), "all other nodes were killed", nil
}

func (b rebuild) start(ctx context.Context, source string) (started []string, err error) {
	r := b.run
	can := r.Can.Rebuild
	b.continueRevisions(can.KeepsRevisions)
	b.nodes.Found(source)
	removals := lists.Map(b.others(source), func(node string) clusters.MemberChange {
		return clusters.MemberChange{Op: clusters.RemoveMember, Node: node}
	})
	r.requested.note(removals, nil, false)
	return []string{source}, b.act(ctx, func(ctx context.Context) error {
		if can.Prepare != nil {
			if err := can.Prepare(ctx, r.Hosts, source); err != nil {
				return fmt.Errorf("prepare the survivor %s: %w", source, err)
			}
		}
		if can.Process != nil {
			return b.startAs(ctx, source, can.Process(r.Hosts, source))
		}
		return b.nodes.Start(ctx, source)
	})
}

// complete lets one node after the other join.
func (b rebuild) complete(ctx context.Context, source string) (proof []string, err error) {
	others := b.others(source)
	if err := b.onEach(ctx, []string{source}, b.nodes.AwaitServing); err != nil {
		return nil, withPending(err, others)
	}
	proof = []string{source + ": restarted as the only member, and serves"}
	for i, node := range others {
		err := b.act(ctx, func(ctx context.Context) error {
			line, err := b.nodes.Join(ctx, node)
			proof = append(proof, line)
			return err
		})
		if err != nil {
			return nil, withPending(err, others[i:])
		}
	}
	return proof, nil
}

// withPending adds nodes that have not joined to an error of the system, so that their silence is no evidence.
func withPending(err error, nodes []string) error {
	pending, stalled := stall.Is(err)
	if !stalled {
		return err
	}
	return &stall.Error{Pending: slices.Concat(pending, nodes), Err: err}
}
